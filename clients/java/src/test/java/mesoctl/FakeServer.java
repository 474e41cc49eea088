package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A loopback master and services port. Requests wait in a queue until the test responds to them. */
final class FakeServer implements AutoCloseable {
    /** Fixed responses by call type or path, which bypass the queue. */
    final Map<String, String> fixed = new ConcurrentHashMap<>();

    private final BlockingQueue<Exchange> exchanges = new LinkedBlockingQueue<>();
    private final HttpServer server;

    /** One request. Single quotes in its responses stand for double quotes. */
    record Exchange(HttpExchange http, JsonNode body) {
        String name() {
            return body.has("type")
                    ? at("/type")
                    : http.getRequestURI().toString().replace("/mesoctl/v2/", "");
        }

        String at(String pointer) {
            return body.at(pointer).asText();
        }

        String header(String name) {
            return http.getRequestHeaders().getFirst(name);
        }

        Exchange reply(int status, String text, String... headers) throws IOException {
            begin(status, headers).write(text);
            return drop();
        }

        Exchange begin(int status, String... headers) throws IOException {
            for (int i = 0; i < headers.length; i += 2) {
                http.getResponseHeaders().add(headers[i], headers[i + 1]);
            }
            http.sendResponseHeaders(status, 0);
            return this;
        }

        void emit(String event) throws IOException {
            write(event.length() + "\n" + event);
        }

        Exchange drop() {
            http.close();
            return this;
        }

        private void write(String text) throws IOException {
            http.getResponseBody().write(text.replace('\'', '"').getBytes(UTF_8));
            http.getResponseBody().flush();
        }
    }

    FakeServer() {
        try {
            server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        server.createContext("/", http -> {
            var exchange =
                    new Exchange(http, Json.readOrMissing(http.getRequestBody().readAllBytes()));
            if (fixed.containsKey(exchange.name())) exchange.reply(200, fixed.get(exchange.name()));
            else exchanges.add(exchange);
        });
        server.start();
        fixed.put("/leader", "{}");
        fixed.put("WHOAMI", "{'whoami':{'roles':['web/%','web'],'run_as':['www']}}");
        giveLeaseTo(this);
    }

    static ObjectNode json(String text) {
        return JsonObject.parse(text.replace('\'', '"'));
    }

    static Client connect(FakeServer... masters) {
        var addresses = Stream.of(masters).map(FakeServer::address).collect(Collectors.joining(","));
        return new Client(new Settings(addresses, null, null, false), Duration.ofSeconds(60));
    }

    static <T> Future<T> start(Supplier<T> work) {
        return CompletableFuture.supplyAsync(work, task -> new Thread(task).start());
    }

    /** Runs a blocking call in a new thread, because the common pool may have only one. */
    static CompletableFuture<Void> runInThread(Runnable work) {
        return CompletableFuture.runAsync(work, task -> new Thread(task).start());
    }

    static <T> T failureOf(Class<T> type, Future<?> result) {
        return assertInstanceOf(
                type, assertThrows(ExecutionException.class, result::get).getCause());
    }

    String address() {
        return "127.0.0.1:" + server.getAddress().getPort();
    }

    void giveLeaseTo(FakeServer holder) {
        fixed.put("LEASE_GET", "{'lease':{'value':'" + holder.address() + "'}}");
    }

    /** Returns the next request, which must have this call type or target. */
    Exchange expect(String name) throws InterruptedException {
        var exchange = exchanges.take();
        assertEquals(name, exchange.name().replaceAll("wait=\\d+ms", "wait"));
        return exchange;
    }

    boolean isIdle() {
        return exchanges.isEmpty();
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
