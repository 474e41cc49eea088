package mesoctl;

import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.TaskInfo;

/**
 * A task's resources, together with the custom executor that runs it.
 *
 * @param executor has the same resources for all tasks on the agent, as the master requires
 */
public record ExecutorShare(Taken taken, ExecutorInfo executor) {
    /** Returns a task whose executor receives {@code data}. Its id is also its name. */
    public TaskInfo task(String id, byte[] data) {
        var task = new TaskInfo().name(id).taskId(id).resources(taken.resources());
        return task.executor(executor).data(data);
    }
}
