package mesoctl.spark;

import java.util.Objects;
import mesoctl.generated.Types.Run;
import mesoctl.generated.Types.TaskCause;

/**
 * Why an executor has ended.
 *
 * @param isCausedByApp whether it counts as a failure of the executor's start, or of the tasks that it was running
 * @param task the task whose stderr may explain it, or null
 * @param host the agent on which its command ran, or null
 */
record ExecutorExit(int status, boolean isCausedByApp, String message, String task, String host) {
    static final int NO_STATUS = -1;

    static ExecutorExit external(String message) {
        return new ExecutorExit(NO_STATUS, false, message, null, null);
    }

    /** Returns null while the run's executor is running or may still start. */
    static ExecutorExit of(Run run) {
        for (var task : run.tasks()) {
            // A failed launch is repeated on other agents.
            if (task.cause() == null || task.cause() == TaskCause.LAUNCH_FAILED) continue;
            var message = "run " + run.id() + " ended (" + task.causeAsString() + "): "
                    + Objects.toString(task.message(), "");
            if (task.cause() == TaskCause.MEMORY) message += ". Raise spark.executor.memoryOverhead";
            boolean isCausedByApp = task.cause() == TaskCause.EXITED || task.cause() == TaskCause.MEMORY;
            int status =
                    task.exitStatus() == null ? NO_STATUS : task.exitStatus().intValue();
            return new ExecutorExit(status, isCausedByApp, message, task.id(), task.host());
        }
        if (run.endedAt() == null) return null;
        var verdict = run.verdict();
        var message = verdict.codeAsString() + ": " + verdict.message();
        return new ExecutorExit(NO_STATUS, true, message, verdict.subject().task(), null);
    }
}
