package mesoctl;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import mesoctl.generated.Mesos.KillPolicy;
import mesoctl.generated.Mesos.TaskInfo;
import mesoctl.generated.Mesos.TaskState;

/** A task of this executor. Any thread may report its state. Updates after a terminal one are ignored. */
public final class ExecutorTask {
    private final ExecutorDriver driver;
    private final TaskInfo info;
    private volatile Duration killGracePeriod;

    ExecutorTask(ExecutorDriver driver, TaskInfo info) {
        this.driver = driver;
        this.info = info;
        applyKillPolicy(info.killPolicy());
    }

    void applyKillPolicy(KillPolicy policy) {
        if (policy == null || policy.gracePeriod() == null) return;
        killGracePeriod = Duration.ofNanos(policy.gracePeriod().nanoseconds());
    }

    void limitKillGracePeriod(Duration limit) {
        killGracePeriod = Deadline.min(killGracePeriod().orElse(limit), limit);
    }

    /** Returns the task's id. */
    public String id() {
        return info.taskId().value();
    }

    /** Returns the scheduler's input for the task, which may be empty. */
    public byte[] data() {
        return Objects.requireNonNullElse(info.data(), new byte[0]);
    }

    /** Returns the task's definition. */
    public TaskInfo info() {
        return info;
    }

    /**
     * Returns the time that the task has to stop after a kill, or nothing if the executor may choose. It comes from the
     * {@code kill_policy} of the latest KILL that had one, or else from that of the task. A shutdown limits it to the
     * executor's grace period.
     */
    public Optional<Duration> killGracePeriod() {
        return Optional.ofNullable(killGracePeriod);
    }

    /** Returns whether a terminal state has been reported. */
    public boolean isTerminal() {
        return !driver.isLive(this);
    }

    /** Reports that the task has started. */
    public void running() {
        update(TaskState.TASK_RUNNING, null, null, null);
    }

    /** Reports success, with a result for the scheduler or null. */
    public void finish(byte[] result) {
        update(TaskState.TASK_FINISHED, result, null, null);
    }

    /** Reports a failure, with its cause. */
    public void fail(String message) {
        update(TaskState.TASK_FAILED, null, message, null);
    }

    /** Reports that the task has stopped after a kill. */
    public void killed() {
        update(TaskState.TASK_KILLED, null, null, null);
    }

    /**
     * Sends an update, now or when the agent returns. All arguments except the state may be null.
     *
     * @throws MesoctlException.Invalid if the data has about 6 MiB or more. The task's state is then unchanged.
     */
    public void update(TaskState state, byte[] data, String message, Boolean healthy) {
        boolean isTerminal = switch (state) {
            case TASK_STARTING, TASK_RUNNING, TASK_KILLING -> false;
            case TASK_FINISHED, TASK_FAILED, TASK_KILLED -> true;
            default -> throw new IllegalArgumentException("an executor cannot report " + state);
        };
        var uuid = UUID.randomUUID();
        var bytes = ByteBuffer.allocate(16).putLong(uuid.getMostSignificantBits());
        bytes.putLong(uuid.getLeastSignificantBits());
        var status = new JsonObject().set("task_id", info.taskId()).set("uuid", bytes.array());
        status.set("source", "SOURCE_EXECUTOR").set("timestamp", System.currentTimeMillis() / 1e3);
        status.set("state", state).set("data", data).set("message", message).set("healthy", healthy);
        driver.update(this, Json.call("UPDATE", Map.of("status", status)), isTerminal);
    }
}
