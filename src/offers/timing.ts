/**
 * The times and thresholds by which the master shares agents among claims, places and turns. Times are milliseconds.
 * test/unit/offers/timing.test.ts asserts the relations between them.
 */

// Offers.

/** How long a framework has to answer an offer before it is rescinded for a claim or for a better offer. */
export const OFFER_ANSWER_MS = 2000;
/** The exponential backoff between ready offers that the claimant does not use. */
export const READY_RETRY = { firstMs: 1000, maxMs: 30_000 };

// Claims.

/**
 * How long a claim holds resources while it waits for tasks with no known end. `firstMs` applies to the first attempt,
 * and `maxMs` caps later attempts.
 */
export const HOLD_TIMEOUT = { firstMs: 600_000, maxMs: 86_400_000 };
/** A claim that is repeated unchanged this long after a launch asks for new pieces. An earlier repeat may be stale. */
export const RECLAIM_AFTER_MS = 5000;
/** A gang above its fair share is served once the other roles have left its resources unused for this long. */
export const UNWANTED_AFTER_MS = 4000;
/** A chosen agent whose shortfall has not decreased for this long is replaced, if another agent is eligible. */
export const STALLED_AFTER_MS = 3_600_000;
/**
 * The same for a claim with backfill, whose framework counts on the deadlines of the chosen agents. Each replacement
 * could postpone the expected start, which would admit more backfill, which would stall the next agent.
 */
export const BACKFILLED_STALLED_AFTER_MS = 24 * STALLED_AFTER_MS;
/** How long a claim whose resources are free has to launch, before turns take them again. */
export const LAUNCH_MS = 10_000;
/** The time that the owner of a guarantee has to find other resources and suppress offers, before borrowers are preempted. */
export const RECALL_AFTER_MS = 5000;

// Places.

/**
 * How long the place of a task is kept for its replacement. After a failure, that covers the longest default backoff of
 * Marathon and Aurora, and Aurora's retry interval. A framework that kills its own task has no reason to back off.
 */
export const KEEP_MS = { failed: 360_000, killed: 30_000 } as const;

// Lost tasks.

/** How long a lost task may be replaced. */
export const LOSS_MS = 3_600_000;
/** The number of losses that a new leader presumes for each framework. */
export const PRESUMED_LOSSES = 5;
/**
 * A task that finishes is not lost if it ran for less than `belowMs`, if a similar task finished before it started, or if
 * `count` similar tasks have finished. A task is similar if it is one of the last `remembered`, finished within
 * `withinMs`, and its duration multiplied by `ratio` is at least that of the task in question.
 */
export const USUAL_FINISH = { belowMs: 5000, count: 8, remembered: 32, withinMs: 86_400_000, ratio: 4 };
/**
 * The ages between which the master makes room for a displaced task, and the interval of its checks. It acts before
 * `RECALL_AFTER_MS`, so that a recall counts its victims, and stops when the place of a failed task would have expired.
 */
export const DISPLACED = { afterMs: 3000, untilMs: KEEP_MS.failed, checkMs: 1000 };
/** How long a turn stays pinned after the last check that has needed its agent. */
export const PIN_MS = 10_000;

// Turns.

/**
 * How long a complete turn lasts. A framework that holds the offer keeps the turn for `held` at a time, which outlasts a
 * default filter, and for `max` in all, because Aurora looks at its offers only once a minute.
 */
export const ANSWER_MS = { min: 3000, held: 7000, max: 65_000 };
/** An agent's tasks are expected to finish within this multiple of the longest that has lately finished there. */
export const DRAIN_FACTOR = 1.25;
/** After a decline, a guess collects this multiple of the largest task, for an update that starts a larger instance first. */
export const DECLINED_GUESS_FACTOR = 2;
/** The pause after an unused turn. Above the fair share, it is at least as long as that turn. */
export const REST_MS = 30_000;
/** The most turns of a framework that collect whole agents at once: this part of the agents, between `min` and `max`. */
export const WHOLE_TURNS = { min: 3, max: 100, partOfAgents: 0.1 };
/** For how long a REVIVE is evidence of demand, if no turn can start at once. */
export const REVIVED_MS = 60_000;
/** Batch work that waits only briefly is not delayed for an extra task. */
export const EXTRA_AFTER_MS = 60_000;
/**
 * An extra task that has not been given back after `max` counts as ordinary use. For a service, the time starts at `min`
 * and doubles with each one that is kept, so that a new service does not block the updates of the others for long.
 */
export const FORGIVEN_MS = { min: 60_000, max: 3_600_000 };
/** The time constant of the moving average of a share. */
export const RECENT_MS = 600_000;
/** A gang that was served as an extra task is followed by a pause of this multiple of its duration. */
export const GANG_REST_FACTOR = 4;

// Reviews of places and turns.

/** The interval at which the master starts a run for them. */
export const SHARING_RUN_MS = 1000;
/** The minimum time between two reviews. */
export const REVIEW_MS = 900;
