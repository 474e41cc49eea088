package mesoctl.spark;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The agents that Spark has excluded, and those on which an executor has recently failed to start. Thread-safe. */
final class AvoidedAgents {
    /** How long an agent is avoided after a failed start, whose cause may be temporary. */
    static final Duration FAILURE_TIMEOUT = Duration.ofMinutes(10);
    /** The API's limit for {@code avoid_hosts}. */
    private static final int MAX_HOSTS = 100;

    private final Supplier<Set<String>> excludedAddresses;
    private final LongSupplier nanoTime;
    private final Map<String, String> hostsByAddress = new ConcurrentHashMap<>();
    private final Map<String, Long> failedAtNanos = new ConcurrentHashMap<>();

    AvoidedAgents(Supplier<Set<String>> excludedAddresses, LongSupplier nanoTime) {
        this.excludedAddresses = excludedAddresses;
        this.nanoTime = nanoTime;
    }

    /** Records an executor's address, by which Spark knows the agent, with the agent's host name. */
    void onRegistered(String address, String host) {
        hostsByAddress.put(address, host);
    }

    void onFailedStart(String host) {
        failedAtNanos.put(host, nanoTime.getAsLong());
    }

    /** Returns the agents' host names. */
    Set<String> hosts() {
        failedAtNanos.values().removeIf(since -> nanoTime.getAsLong() - since >= FAILURE_TIMEOUT.toNanos());
        var excluded = excludedAddresses.get().stream().map(hostsByAddress::get).filter(Objects::nonNull);
        return Stream.concat(excluded, failedAtNanos.keySet().stream())
                .distinct()
                .limit(MAX_HOSTS)
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }
}
