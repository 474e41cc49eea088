/**
 * The timers and thresholds of `core/offers` and `placement/backfill`, grouped by purpose. Times are ms unless the name
 * says otherwise. `test/unit/services/placement/scheduling-policy.test.ts` asserts how they depend on each other.
 */
import { OFFER_REQUEST_LIMITS } from '../../wire/offer-requests.js';

/* -------------------------------------------------------------- offers */

/** The filter of a declined offer. It can be long, because new demand revives the role. */
export const REFUSE_SECONDS = 120;
/** How long an undecided offer is retained, so that new demand can use it without a REVIVE. */
export const OFFER_RETENTION_MS = 5_000;
/** How long, plus the REVIVE interval, an offer for a due slot is retained, because its other offers arrive separately. */
export const SLOT_RETENTION_MS = 250;
/** The unused offers that are retained while REVIVE is rate-limited, since no other framework can use them meanwhile. */
export const MAX_SPARE_OFFERS = 200;
/** How long a new connection waits for the list of agents, whose length decides whether roles request offers. */
export const AGENT_LIST_MS = 5_000;
/** How long a spread waits for the least loaded agents, which covers a rate-limited REVIVE and the next allocation. */
export const SPREAD_WAIT_MS = 3_000;
/** Throttled matching resumes at this fraction of the launches in flight, so that each pass places many tasks. */
export const RESUME_FRACTION = 0.75;

/* -------------------------------------------------------------- REVIVE */

/** The REVIVE calls that need not wait, so that occasional demand is served at once. */
export const REVIVE_BURST = 5;
/** The interval grows by this for each offer that a REVIVE causes, because each costs the master and the scheduler time. */
export const MS_FOR_EACH_OFFER = 1;
/** The longest ordinary interval, which limits how long new work waits for offers. */
export const MAX_REVIVE_INTERVAL_MS = 1_000;
/** The interval while a REVIVE would only repeat the offers of a claim's incomplete holds, which no other work lacks. */
export const HOLDING_REVIVE_INTERVAL_MS = 15_000;

/* -------------------------------------------------------------- offer requests */

/** The offers that all roles together ask for, which is what one pass should compare. Gangs and bound tasks may need more. */
export const MAX_OFFERS = 256;
/** A role's smallest part of `MAX_OFFERS`, so that each of many roles still has a choice of agents. */
export const MIN_OFFERS_PER_ROLE = 8;
/** The tasks that all roles together ask for at a time, because their status updates delay the next reports. */
export const MAX_TASKS = 1_024;
/** An offer takes more tasks as the backlog grows, because the later launches then even out the load. */
export const TASKS_PER_OFFER = { min: 8, max: 32 };
/** How often standing requests are renewed, so that they survive one lost renewal. */
export const RENEW_MS = OFFER_REQUEST_LIMITS.lifetimeMs / 3;
/** An update without a report after this time counts as lost. The time grows while reports are slow. */
export const REPORT_TIMEOUT_MS = { min: 5_000, max: 2 * RENEW_MS };
/** Listing the suitable agents scans the cluster, which pays once work has rejected this many offers. */
export const LIST_AFTER_MISSES = 16;
/** Work that has rejected this many offers lacks resources, although its search of a large cluster has not ended. */
export const LACKING_AFTER_MISSES = 256;
/** A waiter's pause for each offer that it rejects and each paused waiter, which limits the rate of useless offers. */
export const MS_FOR_EACH_MISS = 2;
/** The longest pause, so that every search advances. It also applies when a request has made way for another. */
export const MAX_PAUSE_MS = 5_000;
/** The pause of a waiter at its launch limit. It is short, because launches in flight complete quickly. */
export const LIMITED_MS = 50;

/* -------------------------------------------------------------- claims */

/** How long work other than a gang waits before it claims, because most work starts without a claim. */
export const CLAIM_AFTER_MS = 5_000;
/** How often a claim is repeated, because the leader reviews a claim and reports its state only when it is called. */
export const REPEAT_MS = 5_000;
/** A new or larger claim is repeated early, because the leader preempts only for what two calls have claimed. */
export const CONFIRM_MS = 1_000;
/** The least time between reviews of the queues, which batches changes. Large clusters use 1 ms per agent, up to `CONFIRM_MS`. */
export const REVIEW_MS = 250;
/** How long work whose claim cannot be served lets later work claim. `max` applies if a retry would undo progress. */
export const SKIP_MS = { min: 30_000, max: 600_000 };
/** A claim gives up agents whose free resources it has not used for this long, since placement evidently rejects them. */
export const UNUSED_MS = 15_000;
/** How long after a reconnection the runs behind a gang may be throttled, which gives agents time to re-register. */
export const RECOVERY_MS = 15_000;

/* -------------------------------------------------------------- the run throttle */

// Above the fair share, the throttle starts only after `CLAIM_OVERTAKE_MS` (wire/claims.ts), because it idles resources.

/** A throttle has failed if the number of tasks has not dropped for this long, because those tasks may never end. */
export const STALL_MS = 3_600_000;
/** The same once no task is left. It is not 0, because a response describes the previous call. */
export const EMPTY_STALL_MS = 10_000;
/** How long a refusal may outlast its cause: two repeated calls, since each response describes the previous call. */
export const STALE_REFUSAL_MS = 12_000;

/* -------------------------------------------------------------- slots */

/** The time that a slot allows for launching its task, so that a task that starts this late still ends within it. */
export const LAUNCH_MS = 5_000;
/** How far a slot may slip past its promised start, because plans shift a little while due slots wait for offers. */
export const DRIFT_MS = 2_000;
/** How long a due slot waits for its offers, after which another framework or role must be using the resources. */
export const OFFER_WAIT_MS = 3_000;
/** When a due slot under a quota limit claims its agents, and the pause after a failure, since steering releases claims. */
export const STEER_MS = { after: 500, pause: 60_000 };
/** How long the plan keeps work off an agent whose offer placement has rejected, since it does not model ports or disks. */
export const REJECTED_MS = 30_000;
/** The time that a claim allows for its victims to terminate. It is the default of `--preemption-grace`. */
export const PREEMPTION_MS = 120_000;
/** The assumed duration of a task without a time limit, so that the plan expects such tasks to end last, in launch order. */
export const UNLIMITED_MS = 100 * 365 * 86_400_000;
/** Added to `UNLIMITED_MS` for another framework's possible service, so that it outlasts the runs that start later. */
export const OUTLAST_MS = 86_400_000;
/** The part of a GPU agent's CPUs and memory that is kept for its GPUs, which other runs would otherwise leave idle. */
export const GPU_RESERVE = 0.5;

/* -------------------------------------------------------------- work budgets, which keep each step of the core short */

/** The placement slices of one step. */
export const SLICES_PER_STEP = 150;
/** The tasks that one step accepts. */
export const TASKS_PER_STEP = 100;
/** The least number of an app's waiting instances that enter a pass, however many apps wait. */
export const MIN_INSTANCES_PER_APP = 20;
/** How often private searches are repeated, and how many waiters that wakes. */
export const SWEEP = { intervalMs: 500, waiters: 64 };
/** The parked waiters that one offer wakes. */
export const WAKE_PER_OFFER = 4;
/** The agents that one request lists. */
export const MAX_AGENT_IDS = 1_024;
/** Apps for all agents draw from this many batches at random, or those of different roles would compete for the same agents. */
export const BATCHES_TO_DRAW_FROM = 12;
/** The cost, in the unit of `AgentLoads.cost`, after which a review pauses for `REVIEW_MS` before the next role. */
export const REVIEW_COST = 4_000;
/** The token bucket of all plans. The unit is the planner's examination of one agent. */
export const BUDGET = { perMs: 120, burstMs: 2_000 };
/** The cost after which the plans of further roles wait for the next step. */
export const STEP_COST = 30_000;
/** The cost of reading one task, agent or group, in the unit of `BUDGET`. */
export const READ_COST = 8;
/** The relative cost of a task under a quota limit, which every slot has to examine. */
export const LIMIT_COST = 4;
/** The relative cost of an agent in a sweep, which builds a list of agents for each slot. */
export const SWEEP_COST = 4;
/** The maximum numbers of slots for one pool of agents, of all slots, and of the groups that a plan examines. */
export const DEPTH = { perPool: 100, slots: 300, groups: 1_000 };
/** The largest cluster in which `DEPTH` applies in full. With more agents, the depth shrinks in proportion. */
export const FULL_DEPTH_AGENTS = 2_000;
/** The new agents that a plan examines for one task. Successive plans sweep over a larger pool. */
export const SWEEP_AGENTS = 500;
/** The least time between the plans of an unfinished sweep. */
export const SWEEP_MS = 50;
/** The least time after which an approaching slot alone causes a new plan. */
export const MIN_TIMER_MS = 1_000;
/** The planning attempts that reserve only endangered promises. The next one reserves all promised slots in advance. */
export const MAX_ATTEMPTS = 3;
/** The agents whose withheld resources one plan refreshes in a large cluster, where each pass causes a plan. */
export const REFRESHED_AGENTS = 32;
