package mesoctl;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.http.HttpResponse.BodyHandler;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Pattern;

/** Sends an executor's calls to its agent, with the settings that the agent has put into the environment. */
final class AgentConnection {
    private static final Pattern DURATION = Pattern.compile("(\\d+(?:\\.\\d+)?)([a-z]+)");
    private static final Map<String, Double> UNIT_SECONDS = Map.of(
            "ns", 1e-9, "us", 1e-6, "ms", 1e-3, "secs", 1d, "mins", 60d, "hrs", 3600d, "days", 86400d, "weeks",
            604800d);

    /** Executors use plain HTTP, even with a secured agent. */
    private final Transport transport = new Transport(new Settings("", null, null, false));

    private final Map<String, String> environment;
    private final Address address;
    private final JsonObject ids = new JsonObject();

    AgentConnection(Map<String, String> environment) {
        this.environment = environment;
        address = Address.parse(require("MESOS_AGENT_ENDPOINT"));
        ids.set("framework_id", Map.of("value", require("MESOS_FRAMEWORK_ID")));
        ids.set("executor_id", Map.of("value", require("MESOS_EXECUTOR_ID")));
    }

    Duration duration(String name, String fallback) {
        var match = DURATION.matcher(environment.getOrDefault(name, fallback));
        if (!match.matches() || !UNIT_SECONDS.containsKey(match.group(2))) {
            throw MesoctlException.of("BAD_INPUT", "cannot read " + name + ": use a duration such as 15mins");
        }
        return Duration.ofMillis((long) (Double.parseDouble(match.group(1)) * UNIT_SECONDS.get(match.group(2)) * 1000));
    }

    /** Throws IOException if another attempt may succeed. */
    void send(ObjectNode call, BodyHandler<byte[]> reader) throws IOException {
        var token = environment.get("MESOS_EXECUTOR_AUTHENTICATION_TOKEN");
        Map<String, String> headers = token == null ? Map.of() : Map.of("Authorization", "Bearer " + token);
        var message = new Transport.Message("POST", "/api/v1/executor", call.setAll(ids.json()), headers, reader);
        var response = transport.send(address, message, Masters.RESPONSE_TIMEOUT, () -> false);
        if (response.statusCode() < 300) return;
        var error = MesoctlException.fromResponse(call.path("type").asText(), response);
        if (error instanceof MesoctlException.Invalid || error instanceof MesoctlException.Denied) throw error;
        throw new IOException(error.getMessage());
    }

    private String require(String name) {
        if (environment.containsKey(name)) return environment.get(name);
        throw MesoctlException.of(
                "BAD_INPUT", "cannot start the executor: " + name + " is not set. Launch it from a scheduler");
    }
}
