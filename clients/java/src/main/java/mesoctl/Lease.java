package mesoctl;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import mesoctl.generated.Api;
import mesoctl.generated.Types.PerformActionRequest;
import mesoctl.generated.Types.PerformActionRequestAction;
import mesoctl.generated.Types.PerformActionRequestKind;

/** Keeps a job or run alive until it or its client is closed, or this process exits. It is thread-safe. */
public final class Lease implements AutoCloseable {
    private static final int RENEWALS_PER_LEASE = 4;
    /** Release 0.3.0 does not report the duration. */
    private static final long DEFAULT_SECONDS = 60;

    private final Services services;
    private final PerformActionRequest renewal;
    private final Consumer<MesoctlException> onLost;
    private final Duration interval;
    private final CountDownLatch closed = new CountDownLatch(1);

    Lease(Services services, PerformActionRequestKind kind, String name, Consumer<MesoctlException> onLost) {
        this.services = services;
        this.onLost = Objects.requireNonNull(onLost, "onLost");
        renewal = new PerformActionRequest().kind(kind).name(name).action(PerformActionRequestAction.RENEW);
        interval = renew(services).dividedBy(RENEWALS_PER_LEASE);
        var thread = new Thread(this::run, "mesoctl-lease");
        thread.setDaemon(true);
        thread.start();
    }

    /** Stops renewing. The job or run ends when its lease expires. */
    @Override
    public void close() {
        closed.countDown();
    }

    private Duration renew(Api api) {
        long seconds = Objects.requireNonNullElse(api.performAction(renewal).leaseSeconds(), DEFAULT_SECONDS);
        if (seconds > 0) return Duration.ofSeconds(seconds);
        throw MesoctlException.of("REFUSED", "cannot renew " + renewal.name() + ": it has ended, or has no lease");
    }

    private void run() {
        try {
            renewUntilClosed();
        } catch (MesoctlException e) {
            if (closed.getCount() > 0) onLost.accept(e);
        } catch (InterruptedException | IllegalStateException e) {
            // The program is shutting down, or has closed the client.
            close();
        }
    }

    /** Throws when the lease is lost. */
    private void renewUntilClosed() throws InterruptedException {
        var next = Deadline.after(interval);
        int denials = 0;
        while (!closed.await(next.remaining(interval).toNanos(), NANOSECONDS)) {
            next = Deadline.after(interval);
            try {
                renew(services.until(() -> Deadline.after(interval.multipliedBy(2))));
                denials = 0;
            } catch (MesoctlException.NotFound | MesoctlException.Conflict e) {
                throw e;
            } catch (MesoctlException e) {
                // A token can be replaced while the lease lasts. No lease expires during an outage, or under an
                // earlier release, which finds the request invalid.
                if (e instanceof MesoctlException.Denied && ++denials == RENEWALS_PER_LEASE) throw e;
            }
        }
    }
}
