package mesoctl;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import mesoctl.generated.Mesos.Resource;
import mesoctl.generated.Mesos.ValueRange;
import mesoctl.generated.Mesos.ValueRanges;
import mesoctl.generated.Mesos.ValueScalar;

/**
 * The resources of an offer that no task has taken. Scalars are counted in thousandths, and reserved resources are
 * used first. A volume is taken only by its id. Shared and revocable resources are ignored. It is thread-safe.
 */
public final class RemainingOffer {
    private static final double MILLI = 1000;

    /** Reserved resources come first. Elements are replaced instead of modified, so a shallow copy is a snapshot. */
    private List<Resource> left = new ArrayList<>();

    /** Starts with the resources of an offer, which are not modified. */
    public RemainingOffer(List<Resource> offered) {
        for (var resource : offered) {
            if (resource.has("shared") || resource.has("revocable")) continue;
            var scalar = resource.scalar();
            // Round down, so that an offer is never overestimated.
            add(scalar == null ? resource : withMilli(resource, (long) (scalar.value() * MILLI + 1e-6)));
        }
    }

    /** Takes everything that {@code needs} lists, or nothing if any part does not fit. */
    public Optional<Taken> take(Needs needs) {
        return take(needs, resource -> true);
    }

    Optional<Taken> take(Needs needs, Predicate<Resource> filter) {
        return atomically(() -> takeEach(needs, filter.and(one -> Resources.hasLabels(one, needs.reservation()))));
    }

    /** Undoes the effects of {@code taking} if it returns nothing. */
    synchronized <T> Optional<T> atomically(Supplier<Optional<T>> taking) {
        var before = new ArrayList<>(left);
        var result = taking.get();
        if (result.isEmpty()) left = before;
        return result;
    }

    synchronized void add(Resource resource) {
        left.add(resource);
        left.sort(Comparator.comparing(Resources::isUnreserved));
    }

    synchronized List<Resource> takeAll(Predicate<Resource> filter) {
        var taken = left.stream().filter(filter).toList();
        left.removeIf(filter);
        return taken;
    }

    private Optional<Taken> takeEach(Needs needs, Predicate<Resource> filter) {
        var resources = new ArrayList<Resource>();
        var plain = filter.and(one -> !one.has("disk"));
        for (var scalar : needs.scalars().entrySet()) {
            var sources = plain.and(one -> scalar.getKey().equals(one.name()));
            if (!takeScalar(sources, Math.round(scalar.getValue() * MILLI), resources)) return Optional.empty();
        }

        // Specific ports come first, so that ANY_PORT cannot take them. One may be listed twice, as for TCP and UDP.
        var chosen = new TreeMap<Integer, Resource>();
        var ports = new ArrayList<>(needs.ports());
        ports.replaceAll(
                port -> port == Needs.ANY_PORT || chosen.containsKey(port) ? port : takePort(plain, port, chosen));
        ports.replaceAll(port -> port == Needs.ANY_PORT ? takePort(plain, port, chosen) : port);
        if (ports.contains(-1)) return Optional.empty();
        resources.addAll(chosen.values());

        if (needs.volume() != null) {
            var volume = takeAll(filter.and(one -> needs.volume().equals(Resources.volumeId(one))));
            if (volume.isEmpty()) return Optional.empty();
            resources.add(Resources.copy(volume.get(0)));
        }
        return Optional.of(new Taken(List.copyOf(resources), List.copyOf(ports)));
    }

    private boolean takeScalar(Predicate<Resource> filter, long milli, List<Resource> taken) {
        long missing = milli;
        for (var sources = left.listIterator(); missing > 0 && sources.hasNext(); ) {
            var source = sources.next();
            if (source.scalar() == null || !filter.test(source)) continue;
            long free = Math.round(source.scalar().value() * MILLI);
            long part = Math.min(missing, free);
            if (part <= 0) continue;
            taken.add(withMilli(source, part));
            missing -= part;
            if (part == free) sources.remove();
            else sources.set(withMilli(source, free - part));
        }
        return missing == 0;
    }

    /** Returns the port that it has taken, or -1. */
    private int takePort(Predicate<Resource> filter, int wanted, Map<Integer, Resource> taken) {
        for (var sources = left.listIterator(); sources.hasNext(); ) {
            var source = sources.next();
            if (!"ports".equals(source.name()) || source.ranges() == null || !filter.test(source)) continue;
            var ranges = new ArrayList<>(source.ranges().range());
            for (int i = 0; i < ranges.size(); i++) {
                var range = ranges.get(i);
                int port = wanted == Needs.ANY_PORT ? (int) range.begin() : wanted;
                if (port < range.begin() || port > range.end()) continue;
                ranges.set(i, new ValueRange().begin(port + 1).end(range.end()));
                ranges.add(i, new ValueRange().begin(range.begin()).end(port - 1));
                ranges.removeIf(part -> part.begin() > part.end());
                if (ranges.isEmpty()) sources.remove();
                else sources.set(Resources.copy(source).ranges(new ValueRanges().range(ranges)));
                var single = new ValueRange().begin(port).end(port);
                taken.put(port, Resources.copy(source).ranges(new ValueRanges().addRange(single)));
                return port;
            }
        }
        return -1;
    }

    private static Resource withMilli(Resource resource, long milli) {
        return Resources.copy(resource).scalar(new ValueScalar().value(milli / MILLI));
    }
}
