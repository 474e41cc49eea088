package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.Base64;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.StreamSupport;

/**
 * A mutable view of a JSON object, and the base of the generated types. It is not thread-safe.
 *
 * <p>An absent field reads as null, or as an empty list or map. Lists and maps are unmodifiable snapshots, whereas
 * nested objects are live views. Setters copy their argument, and null removes the field.
 */
public class JsonObject implements JsonValue {
    protected static final Function<JsonNode, JsonNode> NODE = nullable(node -> node);
    protected static final Function<JsonNode, String> STRING = nullable(JsonNode::asText);
    protected static final Function<JsonNode, Long> LONG = nullable(JsonNode::asLong);
    protected static final Function<JsonNode, Double> DOUBLE = nullable(JsonNode::asDouble);
    protected static final Function<JsonNode, Boolean> BOOLEAN = nullable(JsonNode::asBoolean);
    protected static final Function<JsonNode, byte[]> BYTES =
            nullable(node -> Base64.getDecoder().decode(node.asText()));

    private final ObjectNode json;

    /** Creates an empty object. */
    public JsonObject() {
        this(JsonNodeFactory.instance.objectNode());
    }

    /** Wraps {@code json} without copying it. */
    public JsonObject(ObjectNode json) {
        this.json = Objects.requireNonNull(json);
    }

    /** Parses text for the constructor of a generated type, or throws {@link IllegalArgumentException}. */
    public static ObjectNode parse(String text) {
        try {
            return Json.readObject(text.getBytes(UTF_8));
        } catch (IOException e) {
            throw new IllegalArgumentException("cannot parse JSON: " + e.getMessage(), e);
        }
    }

    @Override
    public final ObjectNode json() {
        return json;
    }

    /** Returns whether the field with this JSON key is present, even if it is empty. */
    public final boolean has(String key) {
        return json.has(key);
    }

    /** Sets any field by its JSON key, to a scalar, list, map, {@link JsonNode} or generated type. */
    public final JsonObject set(String key, Object value) {
        if (value == null) json.remove(key);
        else json.set(key, Json.toNode(value));
        return this;
    }

    @Override
    public final boolean equals(Object other) {
        return other instanceof JsonObject that && getClass() == that.getClass() && json.equals(that.json);
    }

    @Override
    public final int hashCode() {
        return json.hashCode();
    }

    /** Returns the object as JSON text. */
    @Override
    public final String toString() {
        return json.toString();
    }

    protected final <T> T readField(String key, Function<JsonNode, T> reader) {
        return reader.apply(json.path(key));
    }

    /** Appends to a list. A field that holds a single value becomes a list that starts with that value. */
    protected final void appendItem(String key, Object value) {
        var present = json.get(key);
        if (present != null && !present.isArray()) json.putArray(key).add(present);
        json.withArray("/" + key).add(Json.toNode(value));
    }

    protected final void setEntry(String key, String name, Object value) {
        new JsonObject(json.withObject("/" + key)).set(name, value);
    }

    protected static <T> Function<JsonNode, T> objectOf(Function<ObjectNode, T> constructor) {
        return nullable(node -> constructor.apply((ObjectNode) node));
    }

    protected static <T extends Enum<T> & JsonEnum> Function<JsonNode, T> enumOf(T unrecognized) {
        return nullable(node -> {
            for (T constant : unrecognized.getDeclaringClass().getEnumConstants()) {
                if (node.asText().equals(constant.text())) return constant;
            }
            return unrecognized;
        });
    }

    protected static <T> Function<JsonNode, List<T>> listOf(Function<JsonNode, T> reader) {
        return node ->
                StreamSupport.stream(node.spliterator(), false).map(reader).toList();
    }

    protected static <T> Function<JsonNode, Map<String, T>> mapOf(Function<JsonNode, T> reader) {
        return node -> {
            var map = new LinkedHashMap<String, T>();
            node.fieldNames().forEachRemaining(key -> map.put(key, reader.apply(node.get(key))));
            return Collections.unmodifiableMap(map);
        };
    }

    private static <T> Function<JsonNode, T> nullable(Function<JsonNode, T> reader) {
        return node -> node.isMissingNode() || node.isNull() ? null : reader.apply(node);
    }
}
