package mesoctl;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import mesoctl.generated.Mesos.CallKill;
import mesoctl.generated.Mesos.TaskState;

/**
 * The kills whose tasks may still run. That includes lost tasks, whose agents can return. The master drops a KILL while
 * it does not know the task to be live. This class is not thread-safe.
 */
final class PendingKills {
    /** A kill of a task that has long ended is also answered with TASK_LOST, so these entries need a limit. */
    private static final int MAX_LOST = 10_000;

    private final Map<String, CallKill> kills = new HashMap<>();
    private final Set<String> lost = new LinkedHashSet<>();

    void add(CallKill kill) {
        lost.remove(kill.taskId().value());
        kills.put(kill.taskId().value(), kill);
    }

    void forget(String task) {
        lost.remove(task);
        kills.remove(task);
    }

    /** Returns the ids of the tasks that were last reported as lost or unknown, oldest first. */
    Set<String> lost() {
        return lost;
    }

    /**
     * Returns the KILL to repeat, or null. The master reports a task that it has found again with an update of its own,
     * which has no uuid. The executor's updates are no reason to repeat a kill, because an executor may answer each
     * KILL with one.
     */
    CallKill onUpdate(SchedulerEvent.Update update, boolean wasUnconfirmed) {
        var task = update.taskId();
        if (!kills.containsKey(task)) return null;
        lost.remove(task);
        if (update.state() == TaskState.TASK_LOST || update.state() == TaskState.TASK_UNKNOWN) {
            lost.add(task);
            if (lost.size() > MAX_LOST) forget(lost.iterator().next());
        } else if (update.isTerminal()) {
            forget(task);
        }
        boolean isLive = !update.isTerminal() && update.state() != TaskState.TASK_UNREACHABLE;
        return isLive && (wasUnconfirmed || update.status().uuid() == null) ? kills.get(task) : null;
    }
}
