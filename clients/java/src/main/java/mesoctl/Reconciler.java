package mesoctl;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import mesoctl.generated.Mesos.AgentID;
import mesoctl.generated.Mesos.CallReconcileTask;
import mesoctl.generated.Mesos.TaskID;
import mesoctl.generated.Mesos.TaskState;
import mesoctl.generated.Mesos.TaskStatusReason;

/** Tracks a framework's active tasks, and decides which of them to reconcile and when. It is thread-safe. */
final class Reconciler {
    private static final Duration FIRST_DELAY = Duration.ofSeconds(1);
    private static final Duration MAX_DELAY = Duration.ofSeconds(30);
    private static final Set<TaskState> RESULT_STATES =
            Set.of(TaskState.TASK_FINISHED, TaskState.TASK_FAILED, TaskState.TASK_KILLED);

    private final Map<String, CallReconcileTask> active = new LinkedHashMap<>();
    private final Set<String> unconfirmed = new LinkedHashSet<>();
    private final Set<String> killed = new LinkedHashSet<>();
    private Duration delay = FIRST_DELAY;
    private Deadline next = Deadline.after(Duration.ZERO);

    synchronized void track(TaskID task, AgentID agent) {
        active.put(task.value(), new CallReconcileTask().taskId(task).agentId(agent));
    }

    synchronized void track(String task) {
        active.putIfAbsent(task, new CallReconcileTask().taskId(task));
    }

    /**
     * Returns whether to withhold an update. The master reconciles a task as ended only while its real update, which
     * has the result, is unacknowledged. Reconciliation continues until that update or the task's loss arrives.
     */
    synchronized boolean withholds(SchedulerEvent.Update update) {
        var status = update.status();
        boolean isReconciled = status.reason() == TaskStatusReason.REASON_RECONCILIATION && status.uuid() == null;
        if (!isReconciled || !RESULT_STATES.contains(update.state())) return false;
        if (active.containsKey(update.taskId())) unconfirmed.add(update.taskId());
        return true;
    }

    synchronized void onKill(String task) {
        track(task);
        killed.add(task);
    }

    /** Returns whether the task's KILL must be repeated, because a new leader drops it until it knows the task. */
    synchronized boolean onUpdate(SchedulerEvent.Update update) {
        var status = update.status();
        active.remove(update.taskId());
        if (update.isTerminal()) killed.remove(update.taskId());
        else track(status.taskId(), status.agentId());
        return unconfirmed.remove(update.taskId()) && killed.contains(update.taskId());
    }

    /** Reconciles a task until an update for it arrives. */
    synchronized void schedule(String task) {
        if (active.containsKey(task)) unconfirmed.add(task);
        delay = FIRST_DELAY;
        next = Deadline.after(Duration.ZERO);
    }

    synchronized void scheduleAll() {
        active.keySet().forEach(this::schedule);
    }

    synchronized boolean isDue() {
        return !unconfirmed.isEmpty() && next.hasPassed();
    }

    /** Returns the tasks to reconcile now, and doubles the delay before the next round. */
    synchronized List<CallReconcileTask> startRound() {
        next = Deadline.after(delay);
        delay = Deadline.min(delay.multipliedBy(2), MAX_DELAY);
        return unconfirmed.stream().map(active::get).toList();
    }
}
