package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.URLEncoder;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.StringJoiner;
import java.util.function.Function;

/** The request functions on which the generated route methods are built. */
public abstract class Routes {
    /** One use of a route. */
    public record Request(
            String operation, String method, String path, JsonObject query, Object body, boolean isChange) {
        String target() {
            var target = new StringJoiner("&", path + "?", "").setEmptyValue(path);
            var parameters = JsonObject.mapOf(JsonObject.STRING).apply(query.json());
            parameters.forEach((key, value) -> target.add(key + "=" + percentEncode(value)));
            return target.toString();
        }

        /** Returns how long the server may hold the request on purpose. */
        Duration holdTime() {
            var max = Duration.ofSeconds(60);
            var wait = query.has("wait") ? query.json().get("wait").asText() : "0ms";
            if (!wait.matches("\\d{1,9}ms")) return max;
            return Deadline.min(max, Duration.ofMillis(Long.parseLong(wait.replace("ms", ""))));
        }
    }

    protected abstract HttpResponse<byte[]> send(Request request);

    protected final ObjectNode requestJson(Request request) {
        return Json.readResponse(request.operation(), send(request).body());
    }

    protected final LogPart requestBytes(Request request) {
        var response = send(request);
        Function<String, String> header = name -> response.headers()
                .firstValue(name)
                .orElseThrow(() -> MesoctlException.of("PROTOCOL", request.operation() + ": missing header " + name));
        return new LogPart(
                response.body(),
                Long.parseLong(header.apply("Mesoctl-Offset")),
                Long.parseLong(header.apply("Mesoctl-Next-Offset")),
                Boolean.parseBoolean(header.apply("Mesoctl-End")));
    }

    /** Encodes a path parameter. An empty one would select another route. */
    protected static String encode(Object value) {
        if ("".equals(value)) throw MesoctlException.of("BAD_INPUT", "cannot send a request with an empty name or id");
        return percentEncode(value);
    }

    private static String percentEncode(Object value) {
        return URLEncoder.encode(value.toString(), UTF_8).replace("+", "%20");
    }
}
