package mesoctl;

import java.util.List;
import mesoctl.generated.Mesos.CommandInfo;
import mesoctl.generated.Mesos.Resource;
import mesoctl.generated.Mesos.TaskInfo;

/**
 * Resources that were taken from an offer.
 *
 * @param ports the port numbers, in the order of {@link Needs#ports()}
 */
public record Taken(List<Resource> resources, List<Integer> ports) {
    /** Returns a task that runs a shell command with these resources. Its id is also its name. */
    public TaskInfo commandTask(String id, String command) {
        return new TaskInfo().name(id).taskId(id).resources(resources).command(new CommandInfo().value(command));
    }
}
