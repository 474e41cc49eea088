import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Stores the body of a PUT below /data, and returns it for a GET. A shutdown hook waits for requests in flight. */
public class FileServer {
  public static void main(String[] args) throws IOException {
    ExecutorService requests = Executors.newCachedThreadPool();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> drain(requests)));
    HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
    server.setExecutor(requests);
    server.createContext("/", FileServer::handle);
    server.start();
  }

  private static void drain(ExecutorService requests) {
    System.out.println("draining requests");
    requests.shutdown();
    try {
      if (requests.awaitTermination(5, TimeUnit.MINUTES)) System.out.println("all requests completed");
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    }
  }

  private static void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      System.out.println(exchange.getRequestMethod() + " " + exchange.getRequestURI());
      Path path = Path.of("/data", exchange.getRequestURI().getPath());
      if (exchange.getRequestMethod().equals("PUT")) {
        Files.copy(exchange.getRequestBody(), path);
        exchange.sendResponseHeaders(201, -1);
      } else if (Files.isRegularFile(path)) {
        exchange.sendResponseHeaders(200, Files.size(path));
        Files.copy(path, exchange.getResponseBody());
      } else {
        exchange.sendResponseHeaders(404, -1);
      }
    }
  }
}
