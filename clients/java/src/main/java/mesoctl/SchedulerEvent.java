package mesoctl;

import java.util.Objects;
import mesoctl.generated.Mesos;
import mesoctl.generated.Mesos.EventFailure;
import mesoctl.generated.Mesos.MasterInfo;
import mesoctl.generated.Mesos.OperationStatus;
import mesoctl.generated.Mesos.TaskState;
import mesoctl.generated.Mesos.TaskStatus;

/** An event of a {@link Scheduler}. */
public sealed interface SchedulerEvent
        permits Offer,
                SchedulerEvent.Subscribed,
                SchedulerEvent.Update,
                SchedulerEvent.Rescind,
                SchedulerEvent.InverseOffer,
                SchedulerEvent.OperationUpdate,
                SchedulerEvent.Message,
                SchedulerEvent.Failure,
                SchedulerEvent.Disconnected {
    /** The framework has subscribed or resubscribed. Store its id to take it over after a restart. */
    record Subscribed(String frameworkId, MasterInfo master) implements SchedulerEvent {}

    /** A task's status. Requesting the next event acknowledges it. Expect duplicates. */
    record Update(TaskStatus status) implements SchedulerEvent {
        /** Returns the task's id. */
        public String taskId() {
            return status.taskId().value();
        }

        /** Returns the task's state. */
        public TaskState state() {
            return status.state();
        }

        /** Returns the data that a custom executor has attached, which may be empty. */
        public byte[] data() {
            return Objects.requireNonNullElse(status.data(), new byte[0]);
        }

        /** Returns whether the task has succeeded. */
        public boolean isFinished() {
            return state() == TaskState.TASK_FINISHED;
        }

        /** Returns whether the task has terminated, successfully or not, or is unknown to the cluster. */
        public boolean isTerminal() {
            return switch (state()) {
                case TASK_FINISHED, TASK_FAILED, TASK_KILLED, TASK_ERROR -> true;
                case TASK_LOST, TASK_DROPPED, TASK_GONE, TASK_GONE_BY_OPERATOR, TASK_UNKNOWN -> true;
                default -> false;
            };
        }
    }

    /** An offer or inverse offer is no longer valid. */
    record Rescind(String offerId) implements SchedulerEvent {}

    /** A request to vacate an agent for maintenance. Respond with {@link Scheduler#call}. */
    record InverseOffer(Mesos.InverseOffer info) implements SchedulerEvent {}

    /** The status of an operation that has an id. Requesting the next event acknowledges it. */
    record OperationUpdate(OperationStatus status) implements SchedulerEvent {}

    /** A message from an executor. */
    record Message(String agentId, String executorId, byte[] data) implements SchedulerEvent {}

    /** An agent was removed, or an executor has exited. */
    record Failure(EventFailure info) implements SchedulerEvent {}

    /** The subscription was lost, and all earlier offers are invalid. The scheduler resubscribes by itself. */
    record Disconnected(String reason) implements SchedulerEvent {}
}
