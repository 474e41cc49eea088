package mesoctl;

/** An event of an {@link ExecutorDriver}. */
public sealed interface ExecutorEvent {
    /** A task to start. Run it on another thread, so that the loop can receive its {@link Kill}. */
    record Launch(ExecutorTask task) implements ExecutorEvent {}

    /** A task to stop within {@link ExecutorTask#killGracePeriod}, and then to report as killed. Expect duplicates. */
    record Kill(ExecutorTask task) implements ExecutorEvent {}

    /** A message from the scheduler. */
    record SchedulerMessage(byte[] data) implements ExecutorEvent {}
}
