package mesoctl;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import mesoctl.generated.Mesos.AgentID;
import mesoctl.generated.Mesos.CallKill;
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
    private final PendingKills kills = new PendingKills();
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
     * has the result, is unacknowledged. Reconciliation continues until that update or the task's loss arrives. An
     * update is also withheld if it only confirms the loss of a task that was reconciled for its pending kill.
     */
    synchronized boolean withholds(SchedulerEvent.Update update) {
        var status = update.status();
        boolean isReconciled = status.reason() == TaskStatusReason.REASON_RECONCILIATION && status.uuid() == null;
        if (!isReconciled || !update.isTerminal()) return false;
        boolean isActive = active.containsKey(update.taskId());
        if (!RESULT_STATES.contains(update.state())) return !isActive && unconfirmed.remove(update.taskId());
        if (isActive) unconfirmed.add(update.taskId());
        return true;
    }

    synchronized void onLaunch(TaskID task, AgentID agent) {
        track(task, agent);
        // The kill was meant for an earlier task with this id.
        kills.forget(task.value());
    }

    synchronized void onKill(CallKill kill) {
        var task = kill.taskId().value();
        if (!active.containsKey(task)) {
            // A new leader may drop the KILL without a response, and nothing else would reconcile this task.
            if (unconfirmed.isEmpty()) next = Deadline.after(FIRST_DELAY);
            track(task);
            unconfirmed.add(task);
        }
        kills.add(kill);
    }

    /** Returns the KILL to repeat, or null. */
    synchronized CallKill onUpdate(SchedulerEvent.Update update) {
        var status = update.status();
        active.remove(update.taskId());
        if (!update.isTerminal()) track(status.taskId(), status.agentId());
        return kills.onUpdate(update, unconfirmed.remove(update.taskId()));
    }

    /** Reconciles a task until an update for it arrives. */
    synchronized void schedule(String task) {
        if (active.containsKey(task) || kills.lost().contains(task)) unconfirmed.add(task);
        delay = FIRST_DELAY;
        next = Deadline.after(Duration.ZERO);
    }

    synchronized void scheduleAll() {
        active.keySet().forEach(this::schedule);
        kills.lost().forEach(this::schedule);
    }

    synchronized boolean isDue() {
        return !unconfirmed.isEmpty() && next.hasPassed();
    }

    /** Returns the tasks to reconcile now, and doubles the delay before the next round. */
    synchronized List<CallReconcileTask> startRound() {
        next = Deadline.after(delay);
        delay = Deadline.min(delay.multipliedBy(2), MAX_DELAY);
        return unconfirmed.stream()
                .map(task -> active.getOrDefault(task, new CallReconcileTask().taskId(task)))
                .toList();
    }
}
