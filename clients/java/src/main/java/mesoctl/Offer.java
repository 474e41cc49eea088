package mesoctl;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import mesoctl.generated.Mesos;
import mesoctl.generated.Mesos.Call;
import mesoctl.generated.Mesos.CallAccept;
import mesoctl.generated.Mesos.CallDecline;
import mesoctl.generated.Mesos.CallType;
import mesoctl.generated.Mesos.Filters;
import mesoctl.generated.Mesos.OfferOperation;
import mesoctl.generated.Mesos.OfferOperationLaunch;
import mesoctl.generated.Mesos.OfferOperationType;
import mesoctl.generated.Mesos.TaskInfo;

/**
 * Resources of one agent. Requesting the next event sends the offer's launches as one ACCEPT. An offer without
 * launches is then declined, unless it is held. It is thread-safe.
 */
public final class Offer implements SchedulerEvent {
    private final Driver driver;
    private final Subscription subscription;
    private final Mesos.Offer info;
    private final RemainingOffer remaining;
    private final List<TaskInfo> tasks = new ArrayList<>();
    private boolean isHeld;
    private boolean isAnswered;

    Offer(Driver driver, Subscription subscription, Mesos.Offer info) {
        this.driver = driver;
        this.subscription = subscription;
        this.info = info;
        remaining = new RemainingOffer(info.resources());
    }

    /** Returns the offer's id, which a {@link SchedulerEvent.Rescind} names. */
    public String id() {
        return info.id().value();
    }

    /** Returns the master's message, with the agent's host name, attributes and resources. */
    public Mesos.Offer info() {
        return info;
    }

    /** Takes CPUs and memory in MB, or nothing if either does not fit. */
    public Optional<Taken> take(double cpus, double mem) {
        return take(Needs.of(cpus, mem));
    }

    /** Takes everything that {@code needs} lists, or nothing if any part does not fit. */
    public Optional<Taken> take(Needs needs) {
        return remaining.take(needs);
    }

    /** Queues tasks, and fills in their agent id. A launch that is lost in a failover yields a terminal update. */
    public synchronized void launch(TaskInfo... launched) {
        requireUnanswered();
        for (var task : launched) {
            Objects.requireNonNull(task.taskId(), "cannot launch a task without taskId");
            tasks.add(new TaskInfo(task.json().deepCopy()).agentId(info.agentId()));
        }
        driver.answerLater(this);
    }

    /** Keeps the offer from being declined automatically. Other frameworks cannot use it meanwhile. */
    public synchronized void hold() {
        requireUnanswered();
        isHeld = true;
    }

    /** Accepts the offer now, with these operations followed by the queued launches. The rest is not filtered. */
    public synchronized void accept(OfferOperation... operations) {
        // Without a filter, an unused offer would return in a busy loop.
        respond(tasks.isEmpty() && operations.length == 0 ? null : new Filters().refuseSeconds(0), operations);
    }

    private void respond(Filters filters, OfferOperation... operations) {
        requireUnanswered();
        var accept = new CallAccept().addOfferIds(info.id()).operations(List.of(operations));
        if (!tasks.isEmpty()) {
            var launch = new OfferOperationLaunch().taskInfos(tasks);
            accept.addOperations(
                    new OfferOperation().type(OfferOperationType.LAUNCH).launch(launch));
        }
        try {
            answer(new Call().type(CallType.ACCEPT).accept(accept.filters(filters)));
        } catch (MesoctlException.Invalid e) {
            // The master has not consumed the offer.
            sendDecline(null);
            throw e;
        }
    }

    /** Sends the queued launches now, and declines the remaining resources for the given time. */
    public synchronized void decline(Duration refuseFor) {
        requireUnanswered();
        var filters = new Filters().refuseSeconds(refuseFor.getSeconds() + refuseFor.getNano() / 1e9);
        if (tasks.isEmpty()) sendDecline(filters);
        else respond(filters);
    }

    @Override
    public String toString() {
        return "Offer" + info;
    }

    synchronized boolean hasTask(String taskId) {
        return tasks.stream().anyMatch(task -> task.taskId().value().equals(taskId));
    }

    synchronized void flush(boolean declinesUnused) {
        if (isAnswered) return;
        if (!tasks.isEmpty()) {
            accept();
        } else if (declinesUnused && !isHeld) {
            sendDecline(null);
        }
    }

    private void sendDecline(Filters filters) {
        var decline = new CallDecline().addOfferIds(info.id()).filters(filters);
        answer(new Call().type(CallType.DECLINE).decline(decline));
    }

    private void answer(Call call) {
        isAnswered = true;
        driver.sendOn(subscription, call);
    }

    private void requireUnanswered() {
        if (isAnswered) {
            throw new IllegalStateException("offer " + id() + " is already accepted or declined; hold() keeps it");
        }
    }
}
