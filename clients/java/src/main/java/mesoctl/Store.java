package mesoctl;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;

/** One namespace of the masters' key-value store. It is thread-safe. */
public final class Store {
    /** A stored value. The revision identifies the write that set it. */
    public record Entry(String key, byte[] value, long revision) {}

    /**
     * A new value for a key, or null to delete it.
     *
     * @param ifRevision the revision that the key must have, 0 if it must not exist, or null
     */
    public record Write(String key, byte[] value, Long ifRevision) {
        /** Writes the key whatever its revision. */
        public Write(String key, byte[] value) {
            this(key, value, null);
        }
    }

    private final Masters masters;
    private final String namespace;
    private final Duration timeout;

    Store(Masters masters, String namespace, Duration timeout) {
        this.masters = masters;
        this.namespace = namespace;
        this.timeout = timeout;
    }

    /** Returns nothing if the key does not exist. */
    public Optional<Entry> get(String key) {
        return read(new JsonObject().set("keys", List.of(key))).stream().findFirst();
    }

    /** Returns the entries whose keys start with the prefix, in order. */
    public List<Entry> entries(String prefix) {
        return read(new JsonObject().set("prefix", prefix));
    }

    /**
     * Applies all writes or none, and returns the new revision. The lease may be null.
     *
     * @throws MesoctlException.Conflict if a revision differs, or another process has taken the lease
     */
    public long write(StoreLease lease, Write... writes) {
        var body = new JsonObject().set("lease", lease == null ? null : lease.id());
        for (var write : writes) {
            var change = new JsonObject().set("key", write.key).set("if_revision", write.ifRevision);
            body.appendItem(
                    "changes", write.value == null ? change.set("delete", true) : change.set("value", write.value));
        }
        return call("STORE_WRITE", body, timeout).at("/store_written/revision").asLong();
    }

    /** Waits up to {@code wait} for a lease with a TTL of 10 seconds, or throws {@link MesoctlException.Timeout}. */
    public StoreLease lease(String name, Duration wait) {
        return lease(name, UUID.randomUUID().toString(), "", Duration.ofSeconds(10), wait);
    }

    /** Waits for a lease, unless {@code holder} has it. Others can read {@code value}. The TTL is 2 to 60 seconds. */
    public StoreLease lease(String name, String holder, String value, Duration ttl, Duration wait) {
        var deadline = Deadline.after(wait);
        // A wrong address fails here, instead of being retried for the whole wait.
        call("LEASE_GET", Map.of("name", name), timeout);
        var request = Map.of("name", name, "holder", holder, "value", value, "ttl_ms", ttl.toMillis());
        while (true) {
            try {
                return new StoreLease(this, namespace, request, ttl);
            } catch (MesoctlException.Conflict | MesoctlException.Unavailable | MesoctlException.OutcomeUnknown e) {
                if (deadline.pause()) continue;
                throw MesoctlException.of("TIMEOUT", "timed out waiting for lease " + name + ": " + e.getMessage(), e);
            }
        }
    }

    JsonNode call(String type, Object fields, Duration limit) {
        var body = ((ObjectNode) Json.toNode(fields)).put("namespace", namespace);
        return masters.call(Json.call(type, body), Deadline.after(limit));
    }

    private List<Entry> read(JsonObject query) {
        var entries = new ArrayList<Entry>();
        while (true) {
            var page = call("STORE_READ", query, timeout).path("store_entries");
            for (var entry : page.path("entries")) {
                var key = entry.path("key").asText();
                var value = Objects.requireNonNullElse(JsonObject.BYTES.apply(entry.path("value")), new byte[0]);
                entries.add(new Entry(key, value, entry.path("revision").asLong()));
                query.set("after", key);
            }
            if (!page.path("more").asBoolean()) return entries;
        }
    }
}
