/** Fixed figures of the agent core, those of Mesos where it has them. Ms unless the name says otherwise. */

/** First and longest wait before an unacknowledged update is sent again. */
export const UPDATE_RETRY_MIN_MS = 10_000;
export const UPDATE_RETRY_MAX_MS = 600_000;

/** Minimum interval between two status updates that report a task's download progress. Faster downloads cause none. */
export const DOWNLOAD_UPDATE_INTERVAL_MS = 5_000;

/** Operations that wait for directories of volumes; further ones are dropped. */
export const MAX_WAITING_OPERATIONS = 10_000;

/** Between SIGTERM and SIGKILL when neither the kill nor the task says. */
export const DEFAULT_KILL_GRACE_MS = 3_000;
/** What an executor keeps of its shutdown grace period for reaping and for its last update (docs/protocol.md#how-tasks-end). */
export const SHUTDOWN_GRACE_MARGIN_MS = 2_000;
/** A container that was to be destroyed and still has not ended is destroyed again. */
export const DESTROY_RETRY_MS = 10_000;

/** A check costs the agent something, not an executor of its task: one that may never rest does, and one without a limit has one. */
export const MIN_CHECK_INTERVAL_MS = 100;
export const MAX_CHECK_TIMEOUT_MS = 3_600_000;
/** Of one task that its scheduler has not acknowledged; checks add no more then. */
export const MAX_PENDING_CHECK_UPDATES = 100;

export const REGISTRATION_BACKOFF_MAX_MS = 60_000;
/** How long a disconnected agent waits after SIGUSR1 for a master to unregister with, before it kills its tasks. */
export const UNREGISTER_PATIENCE_MS = 5_000;

export const MAX_COMPLETED_FRAMEWORKS = 50;
/** For command tasks, where each task is its own executor. */
export const MAX_COMPLETED_TASKS_PER_FRAMEWORK = 150;
export const MAX_COMPLETED_EXECUTORS_PER_FRAMEWORK = 150;

/** How long the built-in executor waits for the last ends of its tasks to be acknowledged. As in Mesos. */
export const EXECUTOR_IDLE_MS = 60_000;
/** How long the program of an executor may take to subscribe: after its launch, after a restart of the agent. Flags say otherwise. */
export const EXECUTOR_REGISTRATION_TIMEOUT_MS = 60_000;
export const EXECUTOR_REREGISTRATION_TIMEOUT_MS = 2_000;
/** Not sooner: programs for Mesos end at a heartbeat that comes before anything else. */
export const EXECUTOR_HEARTBEAT_MS = 30 * 60_000;
/** First and longest pause before the driver of an executor is called back, and how long that goes on after its link was lost. */
export const DRIVER_RECALL_MIN_MS = 250;
export const DRIVER_RECALL_MAX_MS = 4_000;
export const DRIVER_AWAY_MS = 60_000;
/** Updates of one task that the program of its executor may send again. */
export const MAX_RECEIVED_UUIDS = 64;
/** Task ids for which the agent knows how far the updates of one driver have come. */
export const MAX_DRIVER_TASK_IDS = 1_000;
