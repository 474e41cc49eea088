package mesoctl;

import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;
import java.util.Base64;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Converts bytes and Java values to JSON trees. */
final class Json {
    /** The v1 API writes bare Infinity and NaN. It also accepts the quoted Infinity that Jackson writes. */
    private static final ObjectMapper MAPPER = JsonMapper.builder()
            .enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS)
            .build();

    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    private Json() {}

    static ObjectNode readObject(byte[] bytes) throws IOException {
        if (MAPPER.readTree(bytes) instanceof ObjectNode object) return object;
        throw new IOException("expected a JSON object");
    }

    static ObjectNode readResponse(String operation, byte[] bytes) {
        try {
            return readObject(bytes);
        } catch (IOException e) {
            throw MesoctlException.of("PROTOCOL", operation + ": the response is not a JSON object", e);
        }
    }

    static JsonNode readOrMissing(byte[] bytes) {
        try {
            return readObject(bytes);
        } catch (IOException e) {
            return MissingNode.getInstance();
        }
    }

    /** Returns a call whose body is in the field that is named after its type. */
    static ObjectNode call(String type, Object body) {
        return NODES.objectNode().put("type", type).set(type.toLowerCase(Locale.ROOT), toNode(body));
    }

    static List<String> strings(JsonNode array) {
        return JsonObject.listOf(JsonObject.STRING).apply(array);
    }

    static JsonNode toNode(Object value) {
        if (value instanceof String text) return NODES.textNode(text);
        if (value instanceof JsonValue object) return object.json().deepCopy();
        if (value instanceof JsonNode node) return node.deepCopy();
        if (value instanceof byte[] bytes) return toNode(Base64.getEncoder().encodeToString(bytes));
        if (value instanceof Duration duration) return toNode(duration.toMillis() + "ms");
        // Parsing yields this node type, and nodes of different types are never equal.
        if (value instanceof Number n && n.doubleValue() == n.intValue()) return NODES.numberNode(n.intValue());
        if (value instanceof JsonEnum constant) {
            if (constant.text() == null) throw new IllegalArgumentException("cannot send UNRECOGNIZED; use set()");
            return toNode(constant.text());
        }
        if (value instanceof Collection<?> items) {
            return NODES.arrayNode().addAll(items.stream().map(Json::toNode).toList());
        }
        if (value instanceof Map<?, ?> map) {
            var object = NODES.objectNode();
            map.forEach((key, item) -> object.set(key.toString(), toNode(item)));
            return object;
        }
        return MAPPER.valueToTree(value);
    }
}
