package mesoctl;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The resources that a task needs. Memory and disk are in MB.
 *
 * @param ports port numbers, or {@link #ANY_PORT}
 * @param custom the amounts of other scalar resources, by name
 * @param reservation the exact labels of the reservation to take from, or null for any resources
 * @param volume the id of a persistent volume, or null
 */
public record Needs(
        double cpus,
        double mem,
        double disk,
        double gpus,
        List<Integer> ports,
        Map<String, Double> custom,
        Map<String, String> reservation,
        String volume) {
    /** Requests the lowest free port. */
    public static final int ANY_PORT = 0;

    /** Rejects negative amounts. */
    public Needs {
        if (!(cpus >= 0
                && mem >= 0
                && disk >= 0
                && gpus >= 0
                && custom.values().stream().allMatch(n -> n >= 0))) {
            throw new IllegalArgumentException("cpus, mem, disk, gpus and custom resources must be zero or more");
        }
        ports = List.copyOf(ports);
        custom = Map.copyOf(custom);
        reservation = reservation == null ? null : Map.copyOf(reservation);
    }

    /** Needs only standard resources, with any reservation. */
    public Needs(double cpus, double mem, double disk, double gpus, List<Integer> ports) {
        this(cpus, mem, disk, gpus, ports, Map.of(), null, null);
    }

    /** Returns the needs of a task that uses only CPUs and memory. */
    public static Needs of(double cpus, double mem) {
        return new Needs(cpus, mem, 0, 0, List.of());
    }

    /** Returns a copy with this disk space. */
    public Needs withDisk(double megabytes) {
        return new Needs(cpus, mem, megabytes, gpus, ports, custom, reservation, volume);
    }

    /** Returns a copy with this number of GPUs. */
    public Needs withGpus(double count) {
        return new Needs(cpus, mem, disk, count, ports, custom, reservation, volume);
    }

    /** Returns a copy with these ports. */
    public Needs withPorts(Integer... numbers) {
        return new Needs(cpus, mem, disk, gpus, List.of(numbers), custom, reservation, volume);
    }

    /** Returns a copy with these amounts of other scalar resources. */
    public Needs withCustom(Map<String, Double> amounts) {
        return new Needs(cpus, mem, disk, gpus, ports, amounts, reservation, volume);
    }

    /** Returns a copy that uses only the reservation with exactly these labels, or if empty, unlabelled resources. */
    public Needs withReservation(Map<String, String> labels) {
        return new Needs(cpus, mem, disk, gpus, ports, custom, labels, volume);
    }

    /** Returns a copy that also needs the whole persistent volume with this id. */
    public Needs withVolume(String id) {
        return new Needs(cpus, mem, disk, gpus, ports, custom, reservation, id);
    }

    Map<String, Double> scalars() {
        var scalars = new LinkedHashMap<String, Double>();
        scalars.put("cpus", cpus);
        scalars.put("mem", mem);
        scalars.put("disk", disk);
        scalars.put("gpus", gpus);
        new TreeMap<>(custom).forEach((name, amount) -> scalars.merge(name, amount, Double::sum));
        return scalars;
    }
}
