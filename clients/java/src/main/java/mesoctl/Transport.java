package mesoctl;

import java.io.IOException;
import java.net.ConnectException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** Sends single HTTP requests with the current credentials. */
final class Transport {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);
    private static final Pattern TOKEN = Pattern.compile("[!-~]+");
    /** Runs the requests. {@code sendAsync} would complete on the common pool, which the application may occupy. */
    private static final ExecutorService SENDERS = Executors.newCachedThreadPool(task -> {
        var thread = new Thread(task, "mesoctl-request");
        thread.setDaemon(true);
        return thread;
    });

    private final Settings settings;
    private final Supplier<String> ca;
    private HttpClient http;
    private String trustedPem;
    private volatile boolean isClosed;

    /** A request, which can be sent to any server. */
    record Message(String method, String target, Object body, Map<String, String> headers, BodyHandler<byte[]> reader) {
        Message(String method, String target, Object body, Map<String, String> headers) {
            this(method, target, body, headers, BodyHandlers.ofByteArray());
        }
    }

    Transport(Settings settings) {
        this.settings = settings;
        ca = settings.caFile() == null ? () -> null : Settings.contentsOf(settings.caFile());
        if (settings.caFile() == null
                && (settings.token() != null || settings.masters().contains("https://"))) {
            throw MesoctlException.of(
                    "TLS_REQUIRED",
                    "a token or an https address needs the cluster's CA: set caFile or MESOCTL_CA_FILE");
        }
    }

    /** Returns whether the server may have received the request that failed. */
    static boolean mayHaveArrived(IOException e) {
        return !(e instanceof ConnectException
                || e instanceof HttpConnectTimeoutException
                || e instanceof UnknownHostException
                || isUntrusted(e));
    }

    static boolean isUntrusted(Throwable e) {
        return e != null && (e instanceof CertificateException || isUntrusted(e.getCause()));
    }

    /** Sends a request. While the response is outstanding, {@code isReplaced} is polled and can abandon it. */
    HttpResponse<byte[]> send(Address server, Message message, Duration timeout, BooleanSupplier isReplaced)
            throws IOException {
        if (Thread.interrupted()) throw MesoctlException.interrupted(new InterruptedException());
        var client = currentClient();
        var deadline = Deadline.after(timeout);
        IOException failure = null;
        // HttpClient keeps the configured TLS server name only if the URL has an IP address.
        for (var ip : InetAddress.getAllByName(server.host())) {
            try {
                var request = toRequest(ip, server.port(), message);
                return await(SENDERS.submit(() -> client.send(request, message.reader())), deadline, isReplaced);
            } catch (ConnectException | HttpConnectTimeoutException e) {
                failure = e;
            }
        }
        throw failure;
    }

    void requireWritable(String operation) {
        if (settings.isReadOnly()) {
            throw MesoctlException.of("NOT_ALLOWED", operation + ": the context is read-only. Use another context");
        }
    }

    void requireOpen() {
        if (isClosed) throw new IllegalStateException("the client is closed");
    }

    /** Releases the HTTP client, which in Java 17 closes its idle connections once it is garbage collected. */
    synchronized void close() {
        isClosed = true;
        http = null;
    }

    /** Waits for the whole response. The timeout of HttpRequest would cover only the headers. */
    private <T> T await(Future<T> response, Deadline deadline, BooleanSupplier isReplaced) throws IOException {
        try {
            while (true) {
                try {
                    return response.get(deadline.remaining(Deadline.TICK).toNanos(), TimeUnit.NANOSECONDS);
                } catch (TimeoutException e) {
                    requireOpen();
                    if (deadline.hasPassed()) throw new HttpTimeoutException("the response timed out");
                    if (isReplaced.getAsBoolean() && !response.isDone()) {
                        throw new IOException("another server has taken over");
                    }
                }
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
        } catch (InterruptedException e) {
            throw MesoctlException.interrupted(e);
        } finally {
            if (!response.isDone()) response.cancel(true);
        }
    }

    private HttpRequest toRequest(InetAddress ip, int port, Message message) {
        var scheme = settings.caFile() == null ? "http://" : "https://";
        var host = ip instanceof Inet6Address ? "[" + ip.getHostAddress() + "]" : ip.getHostAddress();
        var body = message.body() == null
                ? BodyPublishers.noBody()
                : BodyPublishers.ofString(Json.toNode(message.body()).toString());
        var request = HttpRequest.newBuilder(URI.create(scheme + host + ":" + port + message.target()))
                .method(message.method(), body)
                .headers("Accept", "application/json", "Content-Type", "application/json");
        message.headers().forEach(request::header);
        if (settings.token() != null) {
            var token = settings.token().get().strip();
            // The JDK's own error would quote the token.
            if (!TOKEN.matcher(token).matches()) {
                throw MesoctlException.of("BAD_INPUT", "invalid token: expected one word of printable ASCII");
            }
            request.header("Authorization", "Bearer " + token);
        }
        return request.build();
    }

    /** Replaces the client when the CA file changes, so that no connection or TLS session outlives its trust. */
    private synchronized HttpClient currentClient() {
        requireOpen();
        var pem = ca.get();
        if (http != null && Objects.equals(pem, trustedPem)) return http;
        var builder = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .proxy(HttpClient.Builder.NO_PROXY)
                .connectTimeout(CONNECT_TIMEOUT);
        try {
            if (pem != null) MasterTrust.configure(builder, pem);
        } catch (GeneralSecurityException e) {
            throw MesoctlException.of("BAD_INPUT", settings.caFile() + " has no valid CA certificate in PEM", e);
        }
        trustedPem = pem;
        http = builder.build();
        return http;
    }
}
