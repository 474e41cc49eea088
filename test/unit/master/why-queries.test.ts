// Tests how the shell runs WHY queries: in time slices that yield to the event loop, one at a time, with a bounded
// queue.
import { describe, expect, it } from 'vitest';
import { createWhyHandler, type WhyContext } from '../../../src/daemon/master/http/extension/why.js';
import type { ExplainResult, IncrementalExplain } from '../../../src/offers/explain/types.js';
import { Harness } from './support/harness.js';

const ANSWER: ExplainResult = {
  summary: 'No action needed.',
  firstStep: 'Wait.',
  commands: [],
  reasons: [],
  findings: [],
  agents: 0,
  available: 0,
};
const PIECES = 1_000;
const neverAbandoned = () => false;

/** A fake context in which each clock read takes a millisecond and an explanation has `PIECES` units of work. */
class FakeWhyContext implements WhyContext {
  nowMs = 0;
  kind: 'leading' | 'recovering' = 'leading';
  /**
   * Number of explanations started. `pieces` records for each unit of work whether it followed a yield to the event
   * loop.
   */
  begun = 0;
  readonly pieces: boolean[] = [];
  harness = new Harness();

  readonly clock = { now: () => ({ monotonicMs: ++this.nowMs, unixMs: this.nowMs }) };
  leader = () => ({ kind: this.kind, term: 1, clusterId: 'c' }) as ReturnType<WhyContext['leader']>;
  view = () => this.harness.core.view;
  explainInSlices = () => this.#work();

  *#work(): IncrementalExplain {
    this.begun++;
    for (let piece = 0; piece < PIECES; piece++) this.pieces.push((yield) !== undefined);
    return ANSWER;
  }
}

describe('the WHY handler', () => {
  it('yields to the event loop every few milliseconds', async () => {
    const site = new FakeWhyContext();
    let turns = 0;
    let isDone = false;
    const count = () => {
      turns++;
      if (!isDone) setImmediate(count);
    };
    setImmediate(count);
    const answer = await createWhyHandler()(site, {}, neverAbandoned);
    isDone = true;
    expect(answer).toMatchObject({ summary: 'No action needed.' });
    const slices = site.pieces.filter((isResumed) => isResumed).length;
    // A slice lasts 4 ms. The clock is read every 32 units and advances 1 ms per read.
    expect(slices).toBeGreaterThanOrEqual(PIECES / (32 * 5));
    expect(turns).toBeGreaterThanOrEqual(slices);
  });

  it('runs queries sequentially and rejects those beyond 32', async () => {
    const site = new FakeWhyContext();
    const ask = createWhyHandler();
    const asked = Array.from({ length: 40 }, () => ask(site, {}, neverAbandoned));
    await asked[0];
    expect(site.begun).toBeLessThanOrEqual(2);
    const answers = await Promise.all(asked);
    expect(answers.filter((answer) => 'summary' in answer)).toHaveLength(32);
    expect(answers.slice(32)).toEqual(Array(8).fill(expect.objectContaining({ code: 'unavailable' })));
    expect(await ask(site, {}, neverAbandoned)).toMatchObject({ summary: 'No action needed.' });
  });

  it('leaves a quarter of the queue to others, and answers a restricted caller only about its roles', async () => {
    const site = new FakeWhyContext();
    const ask = createWhyHandler();
    const viewer = { seesRole: (role: string) => role === 'shop', seesQuota: () => true, seesOffer: () => true };
    const askAs = (owner: string, role?: string) => ask(site, { role }, neverAbandoned, { owner, viewer });
    const flood = Array.from({ length: 40 }, () => askAs('a', 'shop'));
    expect(await askAs('b', 'shop')).toHaveProperty('summary');
    expect((await Promise.all(flood)).filter((answer) => 'summary' in answer)).toHaveLength(24);
    expect(await askAs('a', 'bank')).toMatchObject({ code: 'forbidden' });
    expect(await askAs('a')).toMatchObject({ code: 'forbidden' });
  });

  it.each([
    ['the deadline passes', 'unavailable', /too busy/, (site: FakeWhyContext) => (site.nowMs += 11_000)],
    [
      'the master loses leadership',
      'unavailable',
      /leader changed/,
      (site: FakeWhyContext) => (site.kind = 'recovering'),
    ],
    ['a new term starts', 'unavailable', /leader changed/, (site: FakeWhyContext) => (site.harness = new Harness())],
  ])('aborts a query when %s', async (_, code, message, change) => {
    const site = new FakeWhyContext();
    const answer = createWhyHandler()(site, {}, neverAbandoned);
    setImmediate(() => change(site));
    expect(await answer).toMatchObject({ code, message: expect.stringMatching(message) });
    expect(site.pieces.length).toBeLessThan(PIECES);
  });

  it('aborts an abandoned query and continues with the next', async () => {
    const site = new FakeWhyContext();
    const ask = createWhyHandler();
    const [left, other] = [ask(site, {}, () => site.pieces.length > 0), ask(site, {}, neverAbandoned)];
    expect(await left).toMatchObject({ code: 'unavailable' });
    expect(await other).toMatchObject({ summary: 'No action needed.' });
  });

  it('responds not-found if the framework is removed during the query', async () => {
    const site = new FakeWhyContext();
    const scheduler = site.harness.scheduler();
    scheduler.subscribe();
    const question = { framework_id: { value: scheduler.id } };
    const frameworks = site.view().frameworks as Map<string, never>;
    const answer = createWhyHandler()(site, question, neverAbandoned);
    setImmediate(() => frameworks.delete(scheduler.id));
    expect(await answer).toMatchObject({ code: 'not-found' });
    expect(site.begun).toBe(1);
  });
});
