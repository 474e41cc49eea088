package mesoctl;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import mesoctl.generated.Mesos.Call;
import mesoctl.generated.Mesos.CallAcknowledge;
import mesoctl.generated.Mesos.CallAcknowledgeOperationStatus;
import mesoctl.generated.Mesos.CallKill;
import mesoctl.generated.Mesos.CallMessage;
import mesoctl.generated.Mesos.CallReconcile;
import mesoctl.generated.Mesos.CallReconcileTask;
import mesoctl.generated.Mesos.CallRevive;
import mesoctl.generated.Mesos.CallSuppress;
import mesoctl.generated.Mesos.CallType;
import mesoctl.generated.Mesos.CommandInfo;
import mesoctl.generated.Mesos.DurationInfo;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.KillPolicy;

/**
 * The events and calls of a framework, whose subscription survives failovers.
 *
 * <p>One thread reads the events, and any thread may make calls. Requesting the next event acknowledges the previous
 * update and responds to the previous offer. During a failover, calls wait for up to the client's timeout.
 */
public final class Scheduler implements Iterable<SchedulerEvent>, AutoCloseable {
    private final Driver driver;
    private final Consumer<Scheduler> onClose;
    private volatile Call acknowledgement;

    Scheduler(Driver driver, Consumer<Scheduler> onClose) {
        this.driver = driver;
        this.onClose = onClose;
    }

    /**
     * Describes a custom executor that a shell command starts, for {@link Offer#take(Needs, ExecutorInfo)}. If you set
     * its {@code data}, the executor reads that from {@link ExecutorDriver#subscription}.
     */
    public static ExecutorInfo executorInfo(String id, String command, double cpus, double mem) {
        var resources = List.of(Resources.scalar("cpus", cpus), Resources.scalar("mem", mem));
        return new ExecutorInfo().executorId(id).resources(resources).command(new CommandInfo().value(command));
    }

    /** Returns an iterator that ends when the scheduler closes. Its {@code hasNext} requests the next event. */
    @Override
    public Iterator<SchedulerEvent> iterator() {
        return Streams.untilNull(() -> poll(Deadline.FOREVER).orElse(null)).iterator();
    }

    /**
     * Responds to the previous event, and then waits for the next.
     *
     * @return nothing after {@code timeout}, or if the scheduler is closed
     * @throws MesoctlException if the framework is rejected, removed or taken over, its lease is lost, or a launch is
     *     malformed
     */
    public Optional<SchedulerEvent> poll(Duration timeout) {
        if (Thread.interrupted()) throw MesoctlException.interrupted(new InterruptedException());
        driver.requireLease();
        driver.answerOffers(true);
        acknowledge();
        var event = driver.nextEvent(Deadline.after(timeout));
        if (event instanceof Offer offer) driver.answerLater(offer);
        acknowledgement = acknowledgementOf(event);
        return Optional.ofNullable(event);
    }

    /** Returns whether the scheduler was closed or torn down. */
    public boolean isClosed() {
        return driver.isClosed();
    }

    /**
     * Kills a task. Its terminal state arrives as an update. The scheduler repeats the kill after a failover, and when
     * an unreachable or lost task runs again.
     */
    public void kill(String taskId) {
        driver.kill(new CallKill().taskId(taskId));
    }

    /** Like {@link #kill(String)}, but replaces the grace period of the task's kill policy. */
    public void kill(String taskId, Duration gracePeriod) {
        var policy = new KillPolicy().gracePeriod(new DurationInfo().nanoseconds(gracePeriod.toNanos()));
        driver.kill(new CallKill().taskId(taskId).killPolicy(policy));
    }

    /** Stops offers for these roles, by default all. This persists across failovers. */
    public void suppress(String... roles) {
        call(new Call().type(CallType.SUPPRESS).suppress(new CallSuppress().roles(List.of(roles))));
    }

    /** Resumes offers and clears the filters for these roles, by default all. */
    public void revive(String... roles) {
        call(new Call().type(CallType.REVIVE).revive(new CallRevive().roles(List.of(roles))));
    }

    /** Requests an update for these tasks, by default all that the master knows. */
    public void reconcile(String... taskIds) {
        var reconcile = new CallReconcile();
        for (var id : taskIds) {
            driver.track(id);
            reconcile.addTasks(new CallReconcileTask().taskId(id));
        }
        call(new Call().type(CallType.RECONCILE).reconcile(reconcile));
    }

    /**
     * Makes the master collect resources, and returns the claim's status. Repeat it every 5 seconds.
     *
     * @param fields further fields of the call, such as {@code count}, {@code together} and {@code role}
     */
    public JsonNode claim(Map<String, ? extends Number> amounts, Map<String, ?> fields) {
        var body = new JsonObject();
        amounts.forEach((name, amount) -> body.appendItem("resources", Resources.scalar(name, amount.doubleValue())));
        return driver.callForRole("CLAIM", body, fields).path("claim");
    }

    /** Removes a claim. The fields {@code role} and {@code id} select one of several. */
    public void releaseClaim(Map<String, ?> fields) {
        driver.callForRole("RELEASE_CLAIM", new JsonObject(), fields);
    }

    /** Sends a message to an executor. Delivery is not confirmed. */
    public void message(String agentId, String executorId, byte[] data) {
        var message = new CallMessage().agentId(agentId).executorId(executorId).data(data);
        call(new Call().type(CallType.MESSAGE).message(message));
    }

    /** Sends any call except SUBSCRIBE, and adds the framework id. ACCEPT and MESSAGE are never repeated. */
    public void call(Call call) {
        if (call.type() == null || call.type() == CallType.SUBSCRIBE) {
            throw new IllegalArgumentException("the call needs a type other than SUBSCRIBE");
        }
        driver.call(new Call(call.json().deepCopy()));
    }

    /** Removes the framework, which kills its tasks, and closes the scheduler. */
    public void teardown() {
        acknowledge();
        call(new Call().type(CallType.TEARDOWN));
        close();
    }

    /**
     * Sends the queued launches, and disconnects. Tasks keep running for the framework's failover timeout. The last
     * update is not acknowledged, because its handler may have thrown.
     */
    @Override
    public void close() {
        boolean wasInterrupted = Thread.interrupted();
        try {
            driver.answerOffers(false);
        } finally {
            driver.close();
            onClose.accept(this);
            if (wasInterrupted) Thread.currentThread().interrupt();
        }
    }

    /** Sends the pending acknowledgement once. If it is lost, the agent repeats the update. */
    private void acknowledge() {
        var call = acknowledgement;
        acknowledgement = null;
        if (call != null) driver.sendOn(driver.subscription(), call);
    }

    private static Call acknowledgementOf(SchedulerEvent event) {
        if (event instanceof SchedulerEvent.Update update) {
            var status = update.status();
            if (status.uuid() == null || status.uuid().length == 0 || status.agentId() == null) return null;
            var body = new CallAcknowledge().agentId(status.agentId()).taskId(status.taskId());
            return new Call().type(CallType.ACKNOWLEDGE).acknowledge(body.uuid(status.uuid()));
        }
        if (event instanceof SchedulerEvent.OperationUpdate update) {
            var status = update.status();
            if (status.uuid() == null || status.operationId() == null) return null;
            var body = new CallAcknowledgeOperationStatus()
                    .agentId(status.agentId())
                    .resourceProviderId(status.resourceProviderId())
                    .operationId(status.operationId())
                    .uuid(status.uuid().value());
            return new Call().type(CallType.ACKNOWLEDGE_OPERATION_STATUS).acknowledgeOperationStatus(body);
        }
        return null;
    }
}
