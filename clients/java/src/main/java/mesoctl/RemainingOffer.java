package mesoctl;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import mesoctl.generated.Mesos.Resource;
import mesoctl.generated.Mesos.ValueRange;
import mesoctl.generated.Mesos.ValueRanges;
import mesoctl.generated.Mesos.ValueScalar;

/**
 * The resources of an offer that no task has taken. Scalars are counted in thousandths, and reserved resources are
 * used first. Volumes, shared resources and revocable resources are ignored. It is thread-safe.
 */
public final class RemainingOffer {
    private static final double MILLI = 1000;

    private final List<Source> sources;

    /** Starts with the resources of an offer, which are not modified. */
    public RemainingOffer(List<Resource> offered) {
        sources = offered.stream()
                .filter(resource -> !resource.has("disk") && !resource.has("shared") && !resource.has("revocable"))
                .sorted(Comparator.comparing(RemainingOffer::isUnreserved))
                .map(Source::new)
                .toList();
    }

    /** Takes everything that {@code needs} lists, or nothing if any part does not fit. */
    public synchronized Optional<Taken> take(Needs needs) {
        var scalars = new LinkedHashMap<String, Long>();
        scalars.put("cpus", Math.round(needs.cpus() * MILLI));
        scalars.put("mem", Math.round(needs.mem() * MILLI));
        scalars.put("disk", Math.round(needs.disk() * MILLI));
        scalars.put("gpus", Math.round(needs.gpus() * MILLI));
        for (var scalar : scalars.entrySet()) {
            long free = named(scalar.getKey()).mapToLong(source -> source.milli).sum();
            if (free < scalar.getValue()) return Optional.empty();
        }

        var chosen = new TreeMap<Integer, Source>();
        var ports = new ArrayList<Integer>();
        for (int wanted : needs.ports()) {
            int port = wanted == Needs.ANY_PORT ? firstFreePort(needs.ports(), ports) : wanted;
            var owner = named("ports").filter(source -> source.hasPort(port)).findFirst();
            if (owner.isEmpty()) return Optional.empty();
            chosen.put(port, owner.get());
            ports.add(port);
        }

        var resources = new ArrayList<Resource>();
        scalars.forEach((name, milli) -> takeScalar(name, milli, resources));
        chosen.forEach((port, source) -> {
            source.takenPorts.add(port);
            var range = new ValueRange().begin(port).end(port);
            resources.add(source.copy().ranges(new ValueRanges().addRange(range)));
        });
        return Optional.of(new Taken(List.copyOf(resources), List.copyOf(ports)));
    }

    private void takeScalar(String name, long milli, List<Resource> taken) {
        long missing = milli;
        for (var source : named(name).toList()) {
            long part = Math.min(missing, source.milli);
            if (part <= 0) continue;
            taken.add(source.copy().scalar(new ValueScalar().value(part / MILLI)));
            source.milli -= part;
            missing -= part;
        }
    }

    /** Returns the first free port that is neither requested by number nor already chosen, or -1. */
    private int firstFreePort(List<Integer> requested, List<Integer> chosen) {
        for (var source : named("ports").toList()) {
            for (var range : source.ranges) {
                for (int port = (int) range.begin(); port <= range.end(); port++) {
                    if (!source.takenPorts.contains(port) && !requested.contains(port) && !chosen.contains(port)) {
                        return port;
                    }
                }
            }
        }
        return -1;
    }

    private Stream<Source> named(String name) {
        return sources.stream().filter(source -> name.equals(source.resource.name()));
    }

    private static boolean isUnreserved(Resource resource) {
        return resource.reservations().isEmpty()
                && (resource.role() == null || resource.role().equals("*"));
    }

    private static final class Source {
        private final Resource resource;
        private final List<ValueRange> ranges;
        private final Set<Integer> takenPorts = new HashSet<>();
        private long milli;

        Source(Resource resource) {
            this.resource = resource;
            ranges = resource.ranges() == null ? List.of() : resource.ranges().range();
            // Round down, so that an offer is never overestimated.
            if (resource.scalar() != null) milli = (long) (resource.scalar().value() * MILLI + 1e-6);
        }

        boolean hasPort(int port) {
            return !takenPorts.contains(port)
                    && ranges.stream().anyMatch(range -> range.begin() <= port && port <= range.end());
        }

        Resource copy() {
            return new Resource(resource.json().deepCopy());
        }
    }
}
