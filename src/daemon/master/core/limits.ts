/** Fixed limits and intervals of the master core, each with its reason. Settings are in options.ts. */

/** Heartbeat interval of scheduler and operator streams (docs/reference/protocol.md#event-streams). */
export const HEARTBEAT_INTERVAL_MS = 15_000;

/**
 * Operator streams opened within this window share a heartbeat timer. With thousands of streams, separate timers would
 * wake the master a thousand times a second.
 */
export const HEARTBEAT_GROUP_WINDOW_MS = 50;

/**
 * Number of batches in which agents are pinged, 50 ms apart by default. Pinging thousands of agents separately would
 * wake the master a thousand times a second.
 */
export const AGENT_PING_BATCH_COUNT = 300;

/** Maximum number of offers in one OFFERS event (src/DESIGN.md#back-pressure). */
export const MAX_OFFERS_PER_EVENT = 500;

/**
 * Minimum failover timeout for a framework that the master disconnected, or that must reconnect after a leader change.
 */
export const MIN_FAILOVER_TIMEOUT_MS = 60_000;

/**
 * Delay before rescinding offers that may not have reached a driver. Rescinding at once would invalidate replies to
 * those that did arrive.
 */
export const UNCONFIRMED_OFFER_TIMEOUT_MS = 10_000;

/**
 * Default and maximum of `Filters.refuse_seconds`. The default applies if it is unset or negative
 * (src/wire/proto/DESIGN.md#offers-and-filters).
 */
export const DEFAULT_REFUSE_SECONDS = 5;
export const MAX_REFUSE_SECONDS = 365 * 24 * 3600;

/** Capacity of each of a framework's two call histories, one for successful calls and one for failed calls. */
export const MAX_CALL_LOG_ENTRIES = 100;

/** Maximum failover_timeout, because durations are 64-bit nanosecond counts (src/wire/proto/DESIGN.md#subscribing). */
export const MAX_FAILOVER_TIMEOUT_SECONDS = 9_223_372_036;

/** Maximum number of removed framework ids to retain. The registry has the same limit. */
export const MAX_FRAMEWORK_TOMBSTONES = 10_000;

/** Maximum number of queued registry changes per framework or agent. Further requests get 503. */
export const MAX_QUEUED_REGISTRY_CHANGES = 64;

/** Maximum number of concurrent reconciliations per framework. Further requests get 503. */
export const MAX_RECONCILIATIONS = 64;

/**
 * Maximum number of reconciliations paused for a slow scheduler. Beyond it, results are sent regardless of
 * back-pressure.
 */
export const MAX_PAUSED_RECONCILIATIONS = 16;

/** Maximum number of agents on one connection. Further channels are closed and their frames dropped. */
export const MAX_CHANNELS_PER_CONNECTION = 65_536;

/** Maximum number of operations in one batched registry change. */
export const MAX_REGISTRY_BATCH_OPERATIONS = 1000;

/** Maximum number of agents in one prune operation: about 50 KB, against the 4 MiB limit of a log entry. */
export const MAX_AGENTS_PER_PRUNE = 1000;

/** Default number of incremental work units per step. At 2 to 10 microseconds each, they take up to about 5 ms. */
export const DEFAULT_WORK_UNITS_PER_STEP = 500;

/** Number of (agent, framework) pairs that an allocation run examines in one step. */
export const ALLOCATION_PAIRS_PER_STEP = 50_000;

/**
 * Reduced allocation budget for a step with a full batch of events, which implies that more are queued. A full
 * allocation slice costs many times more than the events, so in a large cluster pongs alone would outpace the master.
 * This budget still yields about 40 offers, and their launches cause about as many events as `everySteps` steps handle.
 * The busy steps in between do not allocate, so a backlog shrinks, and the SUPPRESS that ends a flood of offers is read.
 */
export const BUSY_STEP_ALLOCATION_LIMIT = { events: 64, allocationBudget: 10_000, everySteps: 4 };

/** Maximum number of tasks in one ReconcileTasks message, which limits the size of a link record. */
export const MAX_TASKS_PER_RECONCILE = 1000;

/** Maximum number of pending or unacknowledged operations per agent. Further operations are rejected. */
export const MAX_OPERATIONS_PER_AGENT = 1000;

/** Maximum number of operations in one ReconcileOperations message. */
export const MAX_OPERATIONS_PER_RECONCILE = 1000;

/**
 * How long the master waits for an unknown framework to subscribe before it acknowledges that framework's orphaned
 * operations itself (src/wire/proto/DESIGN.md#operation-feedback).
 */
export const ORPHAN_OPERATION_TIMEOUT_MS = 600_000;

/** Heartbeat interval of the extension event stream. It lets a UI detect a lost master within three seconds. */
export const WATCH_HEARTBEAT_INTERVAL_MS = 1000;

/** Minimum interval between usage, role and count events on the extension stream. */
export const WATCH_USAGE_INTERVAL_MS = 1000;

/** Maximum number of items (agents, tasks, offers) in one event of the extension stream. */
export const MAX_ITEMS_PER_EVENT = 500;

/** Maximum number of unreachable agents whose details are retained, at about 2 KB each. */
export const MAX_UNREACHABLE_AGENT_DETAILS = 10_000;

/** A claim expires this long after its last CLAIM call. */
export const CLAIM_TIMEOUT_MS = 30_000;
/** How long after the maximum grace period the executor of preempted tasks is still expected to exit. */
export const PREEMPTED_EXECUTOR_MARGIN_MS = 30_000;
/** A search for victims stops adding agents at this many tasks, but not before a gang has this many agents for each piece. */
export const VICTIM_SAMPLE = { tasks: 1000, agentsPerPiece: 2 } as const;
/** The delay after a search without victims, for each task and agent examined. */
export const FAILED_SEARCH_BACKOFF_MS_PER_ITEM = 1;

/** Number of live tasks beyond which new ones are stored encoded. In a small cluster, faster reads are worth the memory. */
export const MAX_DECODED_TASKS = 2_000;

/**
 * The number of tasks after which a task digest response ends with `has_more`, so that offers and status updates do not
 * queue behind a huge response.
 */
export const TASKS_PER_DIGEST_ANSWER = 10_000;
