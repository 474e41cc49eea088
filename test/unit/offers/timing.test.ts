/** Asserts the relations between the values of src/offers/timing.ts. Each title gives the reason for its relation. */
import { describe, expect, it } from 'vitest';
import { DEFAULT_REFUSE_SECONDS } from '../../../src/daemon/master/core/limits.js';
import {
  ANSWER_MS,
  BACKFILLED_STALLED_AFTER_MS,
  DRAIN_FACTOR,
  FORGIVEN_MS,
  HOLD_TIMEOUT,
  KEEP_MS,
  LAUNCH_MS,
  LOSS_MS,
  OFFER_ANSWER_MS,
  READY_RETRY,
  REST_MS,
  REVIEW_MS,
  SHARING_RUN_MS,
  STALLED_AFTER_MS,
  UNWANTED_AFTER_MS,
  USUAL_FINISH,
} from '../../../src/offers/timing.js';

const DEFAULT_FILTER_MS = DEFAULT_REFUSE_SECONDS * 1000;
/** The interval at which the built-in scheduler repeats its claims. */
const CLAIM_REPEAT_MS = 5000;
/** The longest interval at which Aurora compares its pending tasks with the offers that it holds. */
const AURORA_RETRY_MS = 60_000;
/** The longest default backoff of Marathon and Aurora after a failure. */
const MAX_BACKOFF_MS = 300_000;

describe('the times of reviews', () => {
  it('let each periodic run review places and turns, even if its timer fires early', () => {
    expect(REVIEW_MS).toBeLessThan(SHARING_RUN_MS);
  });
});

describe('the times of turns', () => {
  it('give a framework the usual time to answer the offer of a complete turn', () => {
    expect(ANSWER_MS.min).toBeGreaterThanOrEqual(OFFER_ANSWER_MS + SHARING_RUN_MS);
  });

  it('keep the turn of a framework that returns a held offer until the default filter ends and a review offers it again', () => {
    expect(ANSWER_MS.held).toBeGreaterThan(DEFAULT_FILTER_MS + SHARING_RUN_MS);
  });

  it('never shorten the turn of a framework that holds its offer', () => {
    expect(ANSWER_MS.held).toBeGreaterThanOrEqual(ANSWER_MS.min);
    expect(ANSWER_MS.max).toBeGreaterThanOrEqual(ANSWER_MS.held);
  });

  it('let Aurora look at a held offer at least once', () => {
    expect(ANSWER_MS.max).toBeGreaterThan(AURORA_RETRY_MS);
  });

  it("let the filter of an unused turn expire during the rest, so that it cannot block the next turn's offer", () => {
    expect(REST_MS).toBeGreaterThan(Math.max(DEFAULT_FILTER_MS, ANSWER_MS.min));
  });

  it('wait for a task that takes slightly longer than the last one on its agent', () => {
    expect(DRAIN_FACTOR).toBeGreaterThan(1);
  });
});

describe('the times of places and losses', () => {
  it("keep the place of a failed task through the longest backoff and Aurora's next retry", () => {
    expect(KEEP_MS.failed).toBeGreaterThanOrEqual(MAX_BACKOFF_MS + AURORA_RETRY_MS);
  });

  it('offer the place of a killed task again after a decline with the default filter', () => {
    expect(KEEP_MS.killed).toBeGreaterThan(DEFAULT_FILTER_MS + SHARING_RUN_MS);
  });

  it('end a place before its loss is forgotten, so that the task can still be replaced elsewhere', () => {
    expect(Math.max(KEEP_MS.failed, KEEP_MS.killed)).toBeLessThan(LOSS_MS);
  });

  it('keep a loss for a second turn, after one that was held unused and its rest', () => {
    expect(LOSS_MS).toBeGreaterThan(ANSWER_MS.max + Math.max(REST_MS, ANSWER_MS.max));
  });

  it('remember enough finished tasks to recognize a usual one', () => {
    expect(USUAL_FINISH.count).toBeLessThanOrEqual(USUAL_FINISH.remembered);
  });
});

describe('the times of claims', () => {
  it('let a claim rescind an obstructing offer and repeat a ready offer before turns take its resources', () => {
    expect(LAUNCH_MS).toBeGreaterThan(OFFER_ANSWER_MS + READY_RETRY.firstMs + SHARING_RUN_MS);
  });

  it('serve an unwanted gang at the first repeat of its claim, after other roles could answer an offer', () => {
    expect(UNWANTED_AFTER_MS).toBeLessThan(CLAIM_REPEAT_MS);
    expect(UNWANTED_AFTER_MS).toBeGreaterThan(OFFER_ANSWER_MS);
  });

  it('do not replace an agent as stalled during the first attempt to wait for its tasks', () => {
    expect(STALLED_AFTER_MS).toBeGreaterThan(HOLD_TIMEOUT.firstMs);
  });

  it('replace agents less often with backfill, because each replacement admits more of it', () => {
    expect(BACKFILLED_STALLED_AFTER_MS).toBeGreaterThan(STALLED_AFTER_MS);
  });
});

describe('the backoffs', () => {
  it.each([
    ['ready offers', READY_RETRY.firstMs, READY_RETRY.maxMs],
    ['the attempts of a claim', HOLD_TIMEOUT.firstMs, HOLD_TIMEOUT.maxMs],
    ['extra tasks that are kept', FORGIVEN_MS.min, FORGIVEN_MS.max],
  ])('of %s can double before they reach their limit', (_, firstMs, maxMs) => {
    expect(2 * firstMs).toBeLessThanOrEqual(maxMs);
  });
});
