package mesoctl;

import java.util.List;

/**
 * The resources that a task needs. Memory and disk are in MB.
 *
 * @param ports port numbers, or {@link #ANY_PORT}
 */
public record Needs(double cpus, double mem, double disk, double gpus, List<Integer> ports) {
    /** Requests the lowest free port. */
    public static final int ANY_PORT = 0;

    /** Rejects negative amounts. */
    public Needs {
        if (!(cpus >= 0 && mem >= 0 && disk >= 0 && gpus >= 0)) {
            throw new IllegalArgumentException("cpus, mem, disk and gpus must be zero or more");
        }
        ports = List.copyOf(ports);
    }

    /** Returns the needs of a task that uses only CPUs and memory. */
    public static Needs of(double cpus, double mem) {
        return new Needs(cpus, mem, 0, 0, List.of());
    }

    /** Returns a copy with this disk space. */
    public Needs withDisk(double megabytes) {
        return new Needs(cpus, mem, megabytes, gpus, ports);
    }

    /** Returns a copy with this number of GPUs. */
    public Needs withGpus(double count) {
        return new Needs(cpus, mem, disk, count, ports);
    }

    /** Returns a copy with these ports. */
    public Needs withPorts(Integer... numbers) {
        return new Needs(cpus, mem, disk, gpus, List.of(numbers));
    }
}
