package mesoctl;

import java.util.Objects;
import mesoctl.generated.Mesos.AgentInfo;
import mesoctl.generated.Mesos.ContainerID;
import mesoctl.generated.Mesos.ExecutorInfo;
import mesoctl.generated.Mesos.FrameworkInfo;

/**
 * The contents of the agent's SUBSCRIBED event.
 *
 * @param executorInfo the executor's definition, as its scheduler has launched it
 * @param frameworkInfo the settings of the executor's framework
 * @param agentInfo the agent's id, host name and attributes
 * @param containerId the id of the executor's container
 */
public record ExecutorSubscription(
        ExecutorInfo executorInfo, FrameworkInfo frameworkInfo, AgentInfo agentInfo, ContainerID containerId) {
    /** Returns the scheduler's configuration for the executor, {@code ExecutorInfo.data}, which may be empty. */
    public byte[] data() {
        return Objects.requireNonNullElse(executorInfo.data(), new byte[0]);
    }
}
