package mesoctl;

import java.time.Duration;
import java.util.Map;

/** A lease that elects one process of several. A daemon thread renews it until it is closed or lost. */
public final class StoreLease implements AutoCloseable {
    private static final Duration MIN_TTL = Duration.ofSeconds(2);

    /** The TTL counts from the sending of a call. Only the wall clock includes a suspend of the machine. */
    private record SentAt(long nanos, long millis) {
        SentAt() {
            this(System.nanoTime(), System.currentTimeMillis());
        }

        long elapsedMillis() {
            return Math.max((System.nanoTime() - nanos) / 1_000_000, System.currentTimeMillis() - millis);
        }
    }

    private final Store store;
    private final Duration ttl;
    private final String id;
    private final Map<String, ?> key;
    private volatile SentAt confirmed = new SentAt();
    private volatile boolean isLost;

    /** Makes one attempt to take the lease. */
    StoreLease(Store store, String namespace, Map<String, ?> request, Duration ttl) {
        if (ttl.compareTo(MIN_TTL) < 0) throw new IllegalArgumentException("a lease needs a TTL of 2 to 60 seconds");
        this.store = store;
        this.ttl = ttl;
        var token = store.call("LEASE_TAKE", request, ttl.dividedBy(2)).at("/lease/token");
        key = Map.of("name", request.get("name"), "token", token);
        id = namespace + "/" + request.get("name") + "/" + token.asText();
        var thread = new Thread(this::renew, "mesoctl-store-lease");
        thread.setDaemon(true);
        thread.start();
    }

    /** Returns the fencing token, as NAMESPACE/NAME/TOKEN. */
    public String id() {
        return id;
    }

    /** Turns false permanently before the lease can expire, with a margin for clock drift. */
    public boolean isHeld() {
        if (confirmed.elapsedMillis() >= ttl.toMillis() * 0.8) isLost = true;
        return !isLost;
    }

    /** Lets another process take the lease. */
    @Override
    public void close() {
        isLost = true;
        try {
            store.call("LEASE_RELEASE", key, MIN_TTL);
        } catch (MesoctlException | IllegalStateException e) {
            // The lease expires instead.
        }
    }

    private void renew() {
        for (; isHeld(); Deadline.sleep(Deadline.TICK)) {
            if (confirmed.elapsedMillis() < ttl.toMillis() / 5) continue;
            try {
                var sentAt = new SentAt();
                store.call("LEASE_TAKE", key, ttl.dividedBy(2));
                confirmed = sentAt;
            } catch (MesoctlException.Conflict | IllegalStateException e) {
                isLost = true;
            } catch (MesoctlException e) {
                // The renewal is retried while the lease lasts.
            }
        }
    }
}
