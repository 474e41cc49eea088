package mesoctl;

import java.io.IOException;
import java.net.ConnectException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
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
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLHandshakeException;

/**
 * Sends single HTTP requests with the current credentials. A configured master relays the requests to an address that
 * has never been reached directly.
 */
final class Transport {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);
    /** After this time without a connection, a master is asked to relay. */
    private static final int DIRECT_MILLIS = 1000;

    private static final Pattern TOKEN = Pattern.compile("[!-~]+");
    /** Runs the requests. {@code sendAsync} would complete on the common pool, which the application may occupy. */
    private static final ExecutorService SENDERS = Executors.newCachedThreadPool(task -> {
        var thread = new Thread(task, "mesoctl-request");
        thread.setDaemon(true);
        return thread;
    });

    private final Settings settings;
    private final Supplier<String> ca;
    private final Map<Address, Boolean> isRelayed = new ConcurrentHashMap<>();
    private volatile Address gateway;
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
        var master = gateway;
        if (master == null || Boolean.FALSE.equals(isRelayed.get(server))) {
            return sendDirectly(server, message, timeout, isReplaced);
        }
        if (!isRelayed.containsKey(server) && acceptsConnections(server)) {
            try {
                return sendDirectly(server, message, timeout, isReplaced);
            } catch (IOException e) {
                // On the client's own network, a private address may belong to another server.
                if (!(e instanceof SSLHandshakeException) && mayHaveArrived(e)) throw e;
            }
        }
        var response = relay(master, server, message, timeout, isReplaced);
        return response == null ? sendDirectly(server, message, timeout, isReplaced) : response;
    }

    /** Makes a configured master that has just responded the one that relays, unless it is relayed itself. */
    void offerGateway(Address master) {
        if (Boolean.FALSE.equals(isRelayed.get(master))) gateway = master;
    }

    /** HttpClient has one connect timeout for all requests, which is too long for this check. */
    private static boolean acceptsConnections(Address server) {
        try (var socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(new InetSocketAddress(server.host(), server.port()), DIRECT_MILLIS);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns null if the master is too old, or does not relay to the server. */
    private HttpResponse<byte[]> relay(
            Address master, Address server, Message message, Duration timeout, BooleanSupplier isReplaced)
            throws IOException {
        var headers = new HashMap<>(message.headers());
        headers.put("Mesoctl-Relay-To", server + message.target());
        var relayed = new Message(message.method(), "/relay", message.body(), headers, message.reader());
        boolean works = false;
        try {
            var response = sendDirectly(master, relayed, timeout, isReplaced);
            var outcome = response.headers().firstValue("Mesoctl-Relay").orElse("");
            int status = response.statusCode();
            works = outcome.equals("forwarded") || status == 401 || status == 429;
            if (works) return response;
            if (status == 403 || status == 404) return null;
            var reason = MesoctlException.fromResponse("the relay at " + master, response)
                    .getMessage();
            // A proxy in front of the master may have passed the request on.
            throw outcome.isEmpty() ? new IOException(reason) : new ConnectException(reason);
        } finally {
            if (works) {
                isRelayed.put(server, true);
            } else {
                isRelayed.remove(server, true);
            }
        }
    }

    private HttpResponse<byte[]> sendDirectly(
            Address server, Message message, Duration timeout, BooleanSupplier isReplaced) throws IOException {
        if (Thread.interrupted()) throw MesoctlException.interrupted(new InterruptedException());
        var client = currentClient();
        var deadline = Deadline.after(timeout);
        IOException failure = null;
        // HttpClient keeps the configured TLS server name only if the URL has an IP address.
        for (var ip : InetAddress.getAllByName(server.host())) {
            try {
                var request = toRequest(ip, server.port(), message);
                var pending = SENDERS.submit(() -> client.send(request, message.reader()));
                var response = await(pending, deadline, isReplaced);
                isRelayed.put(server, false);
                return response;
            } catch (ConnectException | HttpConnectTimeoutException e) {
                failure = e;
            } catch (HttpTimeoutException e) {
                if (server.equals(gateway)) gateway = null;
                throw e;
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

    /** Releases the HTTP client, which closes its idle connections once it is garbage collected. */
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
