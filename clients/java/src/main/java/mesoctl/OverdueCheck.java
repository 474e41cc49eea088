package mesoctl;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Runs a costly check only once a response is a second overdue, and then with backoff. */
final class OverdueCheck implements BooleanSupplier {
    private static final Duration MAX_INTERVAL = Duration.ofSeconds(5);

    private final BooleanSupplier check;
    private Duration interval = Duration.ofMillis(500);
    private Deadline next;

    OverdueCheck(Duration dueIn, BooleanSupplier check) {
        this.check = check;
        next = Deadline.after(dueIn.plusSeconds(1));
    }

    @Override
    public boolean getAsBoolean() {
        if (!next.hasPassed()) return false;
        boolean result = check.getAsBoolean();
        next = Deadline.after(interval);
        interval = Deadline.min(interval.plus(interval.dividedBy(4)), MAX_INTERVAL);
        return result;
    }
}
