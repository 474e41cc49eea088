package mesoctl;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** A point on the monotonic clock. */
record Deadline(long nanos) {
    /** Longer durations would overflow. */
    static final Duration FOREVER = Duration.ofDays(36_500);
    /** The pause between retries, and between checks during a wait. */
    static final Duration TICK = Duration.ofMillis(250);

    static Deadline after(Duration duration) {
        return new Deadline(System.nanoTime() + min(duration, FOREVER).toNanos());
    }

    static Duration min(Duration a, Duration b) {
        return a.compareTo(b) < 0 ? a : b;
    }

    static void sleep(Duration duration) {
        try {
            Thread.sleep(duration.toMillis());
        } catch (InterruptedException e) {
            throw MesoctlException.interrupted(e);
        }
    }

    boolean hasPassed() {
        return nanos - System.nanoTime() <= 0;
    }

    /** Returns the remaining time, but at most {@code limit}. */
    Duration remaining(Duration limit) {
        return min(limit, Duration.ofNanos(Math.max(0, nanos - System.nanoTime())));
    }

    /** Waits on a monitor, which the caller holds, until the condition is true or this deadline passes. */
    void await(Object monitor, BooleanSupplier condition) {
        try {
            while (!condition.getAsBoolean() && !hasPassed()) {
                TimeUnit.NANOSECONDS.timedWait(monitor, remaining(FOREVER).toNanos());
            }
        } catch (InterruptedException e) {
            throw MesoctlException.interrupted(e);
        }
    }

    /** Pauses before a retry, and returns whether time is left for it. */
    boolean pause() {
        sleep(remaining(TICK));
        return !hasPassed();
    }
}
