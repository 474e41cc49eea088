package mesoctl;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.function.BooleanSupplier;
import mesoctl.generated.Mesos.AgentInfo;
import mesoctl.generated.Mesos.ContainerID;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.FrameworkInfo;
import mesoctl.generated.Mesos.KillPolicy;
import mesoctl.generated.Mesos.TaskInfo;

/**
 * The events of a custom executor, whose subscription survives agent restarts.
 *
 * <p>One thread reads the events, and any thread may send updates and messages. A daemon thread, which runs no user
 * code, resubscribes and resends the unacknowledged updates in order.
 */
public final class ExecutorDriver implements Iterable<ExecutorEvent>, AutoCloseable {
    /** Half of the agent's limit for a request, which leaves space for the tasks in SUBSCRIBE. */
    private static final int MAX_CALL_BYTES = 8 << 20;

    private final AgentConnection agent;
    private final Duration recoveryTimeout;
    private final Duration retryPause;
    private final Duration gracePeriod;
    private final Thread thread = new Thread(this::run, "mesoctl-executor");
    /** Held while subscribing or sending. It may be locked before this object's monitor, but never after it. */
    private final Object sending = new Object();

    private volatile RecordStream stream;
    private volatile boolean isClosed;

    // The monitor guards these fields.
    private final Queue<ExecutorEvent> events = new ArrayDeque<>();
    private final Map<String, ExecutorTask> live = new LinkedHashMap<>();
    private final Map<String, JsonNode> unacknowledgedTasks = new LinkedHashMap<>();
    private final Map<JsonNode, ObjectNode> unacknowledgedUpdates = new LinkedHashMap<>();
    private final Queue<ObjectNode> unsent = new ArrayDeque<>();
    private ExecutorSubscription subscription;
    private RuntimeException failure;
    private boolean isShuttingDown;

    ExecutorDriver(Map<String, String> environment) {
        agent = new AgentConnection(environment);
        recoveryTimeout = agent.duration("MESOS_RECOVERY_TIMEOUT", "0secs");
        retryPause = Deadline.min(agent.duration("MESOS_SUBSCRIPTION_BACKOFF_MAX", "2secs"), Duration.ofMillis(500));
        gracePeriod = agent.duration("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", "5secs");
        thread.setDaemon(true);
        thread.start();
    }

    /** Subscribes to the agent that has started this process. */
    public static ExecutorDriver connect() {
        return new ExecutorDriver(System.getenv());
    }

    /** Returns an iterator that ends at a shutdown, after a kill for each live task. */
    @Override
    public Iterator<ExecutorEvent> iterator() {
        return Streams.untilNull(() -> poll(Deadline.FOREVER).orElse(null)).iterator();
    }

    /**
     * Waits for the next event.
     *
     * @return nothing after {@code timeout}, or once the events have ended
     * @throws MesoctlException if the agent rejects the executor or is absent for the recovery timeout. A kill for each
     *     live task comes first.
     */
    public synchronized Optional<ExecutorEvent> poll(Duration timeout) {
        Deadline.after(timeout).await(this, () -> !events.isEmpty() || isShuttingDown || isClosed);
        if (isClosed) return Optional.empty();
        if (events.isEmpty() && failure != null) throw failure;
        return Optional.ofNullable(events.poll());
    }

    /** Returns whether the driver is closed, or has delivered the last event of a shutdown. */
    public synchronized boolean hasEnded() {
        return isClosed || isShuttingDown && events.isEmpty() && failure == null;
    }

    /**
     * Returns what the agent sent at the latest subscription, and waits for the first one.
     *
     * @throws MesoctlException if the subscription fails, or the executor is shut down before it
     */
    public synchronized ExecutorSubscription subscription() {
        Deadline.after(Deadline.FOREVER).await(this, () -> subscription != null || isShuttingDown || isClosed);
        if (subscription != null) return subscription;
        if (failure != null) throw failure;
        throw MesoctlException.of("REFUSED", "cannot read the subscription: the executor was shut down first");
    }

    /** Sends a message to the scheduler. It can be lost, so results belong in updates. */
    public void message(byte[] data) {
        var call = Json.call("MESSAGE", Map.of("data", data));
        requireSendable("a message", call);
        synchronized (this) {
            if (isSubscribed()) unsent.add(call);
        }
        flush();
    }

    /** Waits up to the grace period for all acknowledgements and, after a shutdown, for the tasks to terminate. */
    @Override
    public synchronized void close() {
        boolean wasInterrupted = Thread.interrupted();
        try {
            BooleanSupplier isIdle = () -> unacknowledgedUpdates.isEmpty() && (live.isEmpty() || !isShuttingDown);
            Deadline.after(gracePeriod).await(this, () -> isIdle.getAsBoolean() || failure != null || isClosed);
        } finally {
            isClosed = true;
            thread.interrupt();
            notifyAll();
            if (wasInterrupted) Thread.currentThread().interrupt();
        }
    }

    synchronized boolean isLive(ExecutorTask task) {
        return live.get(task.id()) == task;
    }

    void update(ExecutorTask task, ObjectNode call, boolean isTerminal) {
        synchronized (this) {
            if (!isLive(task)) return;
            requireSendable("an update of task " + task.id(), call);
            if (isTerminal) live.remove(task.id());
            unacknowledgedUpdates.put(call.at("/update/status/uuid"), call);
            unsent.add(call);
        }
        flush();
    }

    private void requireSendable(String what, JsonNode call) {
        if (isClosed) throw new IllegalStateException("cannot send " + what + ": the executor is closed");
        if (sizeOf(call) <= MAX_CALL_BYTES) return;
        throw MesoctlException.of(
                "BAD_INPUT", "cannot send " + what + ": its JSON exceeds 8 MiB. Put large data in a file");
    }

    private static int sizeOf(JsonNode call) {
        return call.toString().getBytes(UTF_8).length;
    }

    private boolean isSubscribed() {
        return stream != null && stream.isOpen();
    }

    /** Sends the queued calls. A failure forces a resubscription, so that no update overtakes a lost one. */
    private void flush() {
        if (!isSubscribed()) return;
        synchronized (sending) {
            // A worker that was cancelled by an interrupt still has to report its task.
            boolean wasInterrupted = Thread.interrupted();
            try {
                for (var call = nextUnsent(); call != null; call = nextUnsent()) {
                    agent.send(call, BodyHandlers.ofByteArray());
                }
            } catch (IOException | MesoctlException e) {
                stream.close("a call failed: " + e);
            }
            if (wasInterrupted) Thread.currentThread().interrupt();
        }
    }

    private synchronized ObjectNode nextUnsent() {
        return isSubscribed() ? unsent.poll() : null;
    }

    private void run() {
        try {
            for (var deadline = Deadline.after(recoveryTimeout); !isClosed; Thread.sleep(retryPause.toMillis())) {
                var attempt = new RecordStream();
                try {
                    follow(attempt);
                } catch (IOException e) {
                    if (stream == attempt) {
                        deadline = Deadline.after(recoveryTimeout);
                    } else if (deadline.hasPassed()) {
                        var message = "cannot subscribe to the agent within the recovery timeout: " + e;
                        throw MesoctlException.of("AGENT_UNREACHABLE", message, e);
                    }
                } finally {
                    attempt.close("the subscription was lost");
                }
            }
        } catch (InterruptedException e) {
            shutDown(MesoctlException.interrupted(e));
        } catch (RuntimeException e) {
            shutDown(e);
        }
    }

    /** Subscribes, and queues events until the subscription is lost. */
    private void follow(RecordStream attempt) throws IOException, InterruptedException {
        synchronized (sending) {
            agent.send(subscribeCall(), attempt.handler());
            stream = attempt;
            flush();
        }
        while (!isClosed) dispatch(Json.readObject(attempt.poll(Deadline.FOREVER)));
    }

    /** Returns a call with the first unacknowledged updates, and queues those that do not fit. */
    private synchronized ObjectNode subscribeCall() {
        unsent.clear();
        var updates = new ArrayList<JsonNode>();
        long size = 0;
        for (var call : unacknowledgedUpdates.values()) {
            if (size <= MAX_CALL_BYTES) size += sizeOf(call.get("update"));
            if (size <= MAX_CALL_BYTES) updates.add(call.get("update"));
            else unsent.add(call);
        }
        var tasks = unacknowledgedTasks.values();
        return Json.call("SUBSCRIBE", Map.of("unacknowledged_tasks", tasks, "unacknowledged_updates", updates));
    }

    private synchronized void dispatch(JsonNode event) {
        var type = event.path("type").asText();
        var body = event.path(type.toLowerCase(Locale.ROOT));
        var taskId = body.at("/task_id/value").asText();
        switch (type) {
            case "SUBSCRIBED" ->
                subscription = new ExecutorSubscription(
                        new ExecutorInfo(body.withObject("/executor_info")),
                        new FrameworkInfo(body.withObject("/framework_info")),
                        new AgentInfo(body.withObject("/agent_info")),
                        new ContainerID(body.withObject("/container_id")));
            case "LAUNCH" -> launch(body.get("task"));
            case "LAUNCH_GROUP" -> body.at("/task_group/tasks").forEach(this::launch);
            case "KILL" -> kill(live.get(taskId), new KillPolicy(body.withObject("/kill_policy")));
            case "ACKNOWLEDGED" -> {
                if (unacknowledgedUpdates.remove(body.get("uuid")) != null) unacknowledgedTasks.remove(taskId);
            }
            case "MESSAGE" -> events.add(new ExecutorEvent.SchedulerMessage(JsonObject.BYTES.apply(body.path("data"))));
            case "SHUTDOWN" -> shutDown(null);
            case "ERROR" ->
                throw MesoctlException.of("REFUSED", "the agent closed the subscription: " + body.get("message"));
            default -> {
                // Heartbeats and the events of later releases need no action.
            }
        }
        notifyAll();
    }

    private void launch(JsonNode info) {
        var task = new ExecutorTask(this, new TaskInfo(info.deepCopy()));
        live.put(task.id(), task);
        // The agent reads only the id, and the data could make SUBSCRIBE too large.
        unacknowledgedTasks.put(task.id(), ((ObjectNode) info).without("data"));
        events.add(new ExecutorEvent.Launch(task));
    }

    private void kill(ExecutorTask task, KillPolicy policy) {
        if (task == null) return;
        task.applyKillPolicy(policy);
        events.add(new ExecutorEvent.Kill(task));
    }

    private synchronized void shutDown(RuntimeException cause) {
        live.values().forEach(task -> task.limitKillGracePeriod(gracePeriod));
        if (!isShuttingDown) live.values().forEach(task -> events.add(new ExecutorEvent.Kill(task)));
        isShuttingDown = true;
        failure = cause;
        notifyAll();
    }
}
