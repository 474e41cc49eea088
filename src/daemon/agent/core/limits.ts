/** Constants of the agent core, with the values of Mesos where they exist. Durations are in ms. */

/** Initial and maximum backoff for resending an unacknowledged update. */
export const UPDATE_RETRY_MIN_BACKOFF_MS = 10_000;
export const UPDATE_RETRY_MAX_BACKOFF_MS = 600_000;

/** Minimum interval between two status updates that report a task's download progress. Faster downloads cause none. */
export const DOWNLOAD_PROGRESS_INTERVAL_MS = 5_000;

/** Limit on operations queued behind a volume change. Further ones are dropped. */
export const MAX_WAITING_OPERATIONS = 10_000;

/** Time between SIGTERM and SIGKILL if neither the call nor the task has a kill policy. */
export const DEFAULT_KILL_GRACE_MS = 3_000;
/**
 * Part of the executor shutdown grace period reserved for reaping and the final update
 * (docs/reference/protocol.md#how-tasks-end).
 */
export const SHUTDOWN_GRACE_MARGIN_MS = 2_000;
/** Interval between attempts to destroy a container that has not exited. */
export const DESTROY_RETRY_INTERVAL_MS = 10_000;

/**
 * Checks run in the shared agent instead of per-task executors, so they have a minimum interval and a maximum timeout.
 */
export const MIN_CHECK_INTERVAL_MS = 100;
export const MAX_CHECK_TIMEOUT_MS = 3_600_000;
/** Checks stop generating updates while a task has this many unacknowledged. */
export const MAX_PENDING_CHECK_UPDATES = 100;

export const REGISTRATION_BACKOFF_MAX_MS = 60_000;
/** How long a disconnected agent waits after SIGUSR1 for a master to unregister with, before it kills its tasks. */
export const UNREGISTER_TIMEOUT_MS = 5_000;
/** During a machine shutdown, how long to wait for containers to exit after the longest grace period. */
export const DESTROY_TIMEOUT_MS = 30_000;
export const FINAL_UPDATES_TIMEOUT_MS = 5_000;

export const MAX_COMPLETED_FRAMEWORKS = 50;
/** Equals the limit on completed executors, because each command task is its own executor. */
export const MAX_COMPLETED_TASKS_PER_FRAMEWORK = 150;
export const MAX_COMPLETED_EXECUTORS_PER_FRAMEWORK = 150;

/** How long the built-in executor waits for its tasks' terminal updates to be acknowledged, as in Mesos. */
export const EXECUTOR_FINAL_ACK_TIMEOUT_MS = 60_000;
/** Default timeouts for an executor to subscribe after its launch and after an agent restart. */
export const EXECUTOR_REGISTRATION_TIMEOUT_MS = 60_000;
export const EXECUTOR_REREGISTRATION_TIMEOUT_MS = 2_000;
/** Heartbeat interval, also before the first heartbeat: Mesos executors exit if one arrives before any other event. */
export const EXECUTOR_HEARTBEAT_INTERVAL_MS = 30 * 60_000;
/**
 * Minimum and maximum backoff between Reconnect messages to a v0 driver, and how long they continue after its link
 * broke.
 */
export const DRIVER_RECONNECT_MIN_BACKOFF_MS = 250;
export const DRIVER_RECONNECT_MAX_BACKOFF_MS = 4_000;
export const DRIVER_RECONNECT_TIMEOUT_MS = 60_000;
/** Number of update uuids retained per task to detect duplicates. */
export const MAX_UPDATE_UUIDS_PER_TASK = 64;
/** Number of task ids for which the latest update of a v0 driver is tracked. */
export const MAX_DRIVER_UPDATE_HISTORY_TASKS = 1_000;
