import { describe, expect, it } from 'vitest';
import { Timers } from '../../../src/base/timers.js';
import { BATCH_LIMIT } from '../../../src/daemon/link/registration-queue.js';
import type { MasterEvent } from '../../../src/daemon/master/core/protocol.js';
import { MAX_STEP_EVENTS } from '../../../src/daemon/master/term/event-loop.js';
import { AllocationSchedule } from '../../../src/offers/allocator/allocation-schedule.js';
import { ANONYMOUS_CALLER } from '../../../src/security/caller.js';
import { BookkeepingAllocator } from './support/bookkeeping-allocator.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness, resource } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';
import { offeredPair, runningPair } from './support/scenarios.js';

describe('offer timing', () => {
  it('an agent that joins is offered at once', () => {
    const harness = new Harness();
    const scheduler = harness.scheduler();
    scheduler.subscribe();
    harness.advance(100);
    harness.agent().register();
    expect(scheduler.offers).toHaveLength(1);
  });

  it('a long allocation run makes fewer offers per step while the event queue is full', () => {
    const harness = new Harness({ allocator: realAllocator() });
    for (let i = 0; i < 400; i++) harness.agent({ hostname: `node-${i}` }).register();
    harness.settle();
    harness.holdsProposals = true;
    harness.scheduler().subscribe();
    const offersOfStep = (events: readonly MasterEvent[]) => {
      const before = harness.core.view.offers.size;
      harness.core.step(events, harness.now());
      return harness.core.view.offers.size - before;
    };
    const ticks = (length: number) => Array.from({ length }, () => ({ kind: 'tick' }) as const);
    const changeId = harness.heldProposals[0]?.changeId ?? 0;
    const usual = offersOfStep([{ kind: 'registry-applied', changeId, results: [{ ok: true }] }]);
    const crowded = offersOfStep(ticks(MAX_STEP_EVENTS));
    // Agents reregister in batches, so each step must offer at least one batch.
    expect(crowded).toBeGreaterThanOrEqual(BATCH_LIMIT.count);
    expect(crowded).toBeLessThan(usual / 4);
    expect(offersOfStep(ticks(MAX_STEP_EVENTS - 1))).toBe(400 - usual - crowded);
  });

  it('the resources of a finished task are offered immediately', () => {
    const { harness, scheduler, agent } = runningPair(['t']);
    harness.advance(6_000);
    scheduler.takeOffers();
    agent.update('t', 'TASK_FINISHED');
    expect(scheduler.takeOffer().resources?.map(({ scalar }) => scalar?.value)).toEqual([1, 128]);
  });

  it('a burst of task exits is coalesced within two milliseconds', () => {
    const { harness, scheduler, agent } = runningPair(['a', 'b', 'c']);
    harness.advance(6_000);
    scheduler.takeOffers();
    agent.update('a', 'TASK_FINISHED');
    agent.update('b', 'TASK_FINISHED');
    agent.update('c', 'TASK_FINISHED');
    harness.advance(2);
    const counts = scheduler.events.filter(({ type }) => type === 'OFFERS').map(({ offers }) => offers?.offers?.length);
    expect(counts).toEqual([1, 1]);
  });

  it('each revive in a small cluster gets its offer without any time passing, and a decline alone gets none', () => {
    const { harness, scheduler } = offeredPair();
    const startedMs = harness.nowMs;
    for (let round = 0; round < 3; round++) {
      scheduler.decline([scheduler.takeOffer()], 0);
      expect(scheduler.offers).toEqual([]);
      scheduler.call({ type: 'REVIVE' });
      expect(scheduler.offers).toHaveLength(1);
    }
    expect(harness.nowMs).toBe(startedMs);
  });

  it('declined resources are reoffered at the next interval after their filter expires', () => {
    const { harness, scheduler } = offeredPair();
    harness.advance(300);
    scheduler.decline([scheduler.takeOffer()], 0);
    harness.advance(600);
    expect(scheduler.offers).toEqual([]);
    harness.advance(200);
    scheduler.decline([scheduler.takeOffer()], 10);
    harness.advance(9_500);
    expect(scheduler.offers).toEqual([]);
    harness.advance(1_500);
    expect(scheduler.offers).toHaveLength(1);
  });

  it.each([
    ['five seconds by default', undefined, 5_000],
    ['five seconds for a negative duration', -3, 5_000],
    ['at least an interval', 0.001, 1_000],
  ])('a decline filter lasts %s', (_what, seconds, untilMs) => {
    const { harness, scheduler } = offeredPair();
    const declinedAtMs = harness.nowMs;
    scheduler.decline([scheduler.takeOffer()], seconds);
    harness.advance(untilMs - 1);
    expect(scheduler.offers).toEqual([]);
    harness.nowMs = declinedAtMs + untilMs;
    harness.advance(1_001);
    expect(scheduler.offers).toHaveLength(1);
  });

  it('a decline filter lasts at most a year', () => {
    const allocator = new BookkeepingAllocator();
    const { harness, scheduler } = offeredPair({}, { allocator });
    const untilMs: (number | undefined)[] = [];
    const recover = allocator.recoverResources.bind(allocator);
    allocator.recoverResources = (recovered) => {
      untilMs.push(recovered.refuse?.untilMs);
      recover(recovered);
    };
    scheduler.decline([scheduler.takeOffer()], 1e12);
    expect(untilMs).toEqual([harness.nowMs + 365 * 24 * 3_600_000]);
  });

  it("resubscribing clears the framework's filters", () => {
    const { harness, scheduler } = offeredPair();
    scheduler.decline([scheduler.takeOffer()], 3600);
    scheduler.subscribe();
    harness.settle();
    expect(scheduler.offers).toHaveLength(1);
  });

  it('REVIVE clears filters immediately, and SUPPRESS stops offers without rescinding any', () => {
    const { harness, scheduler, agent } = offeredPair();
    scheduler.decline([scheduler.takeOffer()], 3600);
    harness.advance(5_000);
    expect(scheduler.offers).toEqual([]);
    scheduler.call({ type: 'REVIVE' });
    expect(scheduler.offers).toHaveLength(1);
    scheduler.call({ type: 'SUPPRESS' });
    expect(scheduler.types()).not.toContain('RESCIND');
    expect(harness.core.view.frameworks.get(scheduler.id)?.suppressedRoles).toEqual(new Set(['*']));
    scheduler.decline([scheduler.takeOffer()], 0);
    harness.advance(5_000);
    expect(scheduler.offers).toEqual([]);
    scheduler.call({ type: 'REVIVE', revive: { roles: ['not-mine'] } });
    harness.advance(5_000);
    expect(scheduler.offers).toEqual([]);
    scheduler.call({ type: 'REVIVE', revive: { roles: ['*'] } });
    expect(scheduler.offers).toHaveLength(1);
    expect(agent.messages.some(({ ping }) => ping !== undefined)).toBe(true);
  });

  it('an offer times out when --offer-timeout is set', () => {
    const { harness, scheduler } = offeredPair({}, { config: { offerTimeoutMs: 3_000 } });
    const first = scheduler.offers[0];
    harness.advance(3_000);
    expect(scheduler.events).toContainEqual({ type: 'RESCIND', rescind: { offer_id: first?.id } });
    harness.advance(1_000);
    expect(scheduler.offers).toHaveLength(1);
  });

  it('an idle cluster schedules no periodic allocation', () => {
    const { harness } = offeredPair();
    harness.advance(2_000);
    const deadline = harness.core.nextDeadlineMs() ?? 0;
    expect(deadline).toBeGreaterThan(harness.nowMs + 1_000);
  });

  it('only whitelisted agents are offered', () => {
    const harness = new Harness({ elect: false });
    harness.send({ kind: 'whitelist', hostnames: new Set(['good']) });
    harness.elect();
    const scheduler = harness.scheduler();
    scheduler.subscribe();
    harness.agent({ hostname: 'bad' }).register();
    harness.agent({ hostname: 'good' }).register();
    harness.settle();
    expect(scheduler.offers.map(({ hostname }) => hostname)).toEqual(['good']);
    harness.send({ kind: 'whitelist', hostnames: null });
    harness.settle();
    expect(scheduler.offers).toHaveLength(2);
  });
});

/** Returns a cluster whose scheduler has a large backlog of unread events. */
function behindPair() {
  const { harness, scheduler } = runningPair(['t']);
  const backlog = (high: boolean) =>
    harness.send({ kind: 'scheduler-backlog', connectionId: scheduler.connectionId ?? 0, high });
  backlog(true);
  scheduler.events = [];
  const answers = () => scheduler.types().filter((type) => type === 'UPDATE').length;
  return { answers, harness, readsOn: () => backlog(false), scheduler };
}

describe('back-pressure', () => {
  it('holds new offers back while updates flow', () => {
    const { harness, scheduler, agent } = runningPair(['t']);
    const connectionId = scheduler.connectionId ?? 0;
    harness.send({ kind: 'scheduler-backlog', connectionId, high: true });
    expect(harness.core.view.frameworks.get(scheduler.id)?.backPressured).toBe(true);
    scheduler.events = [];
    agent.update('t', 'TASK_FINISHED');
    harness.advance(10_000);
    expect(scheduler.types()).toContain('UPDATE');
    expect(scheduler.types()).not.toContain('OFFERS');
    harness.send({ kind: 'scheduler-backlog', connectionId, high: false });
    expect(scheduler.types()).toContain('OFFERS');
  });

  it('defers reconciliation until the scheduler has read its backlog', () => {
    const { answers, harness, readsOn, scheduler } = behindPair();
    const reconcile = () => scheduler.reconcile(...Array.from({ length: 2000 }, (_, i) => ({ taskId: `x${i}` })));
    reconcile();
    reconcile();
    harness.advance(1_000);
    expect(answers()).toBe(0);
    readsOn();
    harness.advance(1_000);
    expect(answers()).toBe(4000);
  });

  it('defers at most 16 reconciliations and responds to the rest despite the backlog', () => {
    const { answers, harness, readsOn, scheduler } = behindPair();
    const reconcile = () => scheduler.call({ type: 'RECONCILE', reconcile: {} });
    for (let i = 0; i < 16; i++) reconcile();
    harness.advance(1_000);
    expect(answers()).toBe(0);
    for (let i = 0; i < 100; i++) expect(reconcile()).toMatchObject({ status: 202 });
    harness.advance(1_000);
    expect(answers()).toBe(100);
    readsOn();
    harness.advance(1_000);
    expect(answers()).toBe(116);
  });

  it('discards pending reconciliations when the stream closes', () => {
    const { harness, scheduler } = runningPair(['t'], { failover_timeout: 100 });
    harness.send({ kind: 'scheduler-backlog', connectionId: scheduler.connectionId ?? 0, high: true });
    const reconcile = () => scheduler.call({ type: 'RECONCILE', reconcile: {} });
    const { streamId, info } = scheduler;
    // Send all calls in one step, before the first is processed.
    const calls = Array.from({ length: 65 }, () => ({
      kind: 'scheduler-call' as const,
      caller: ANONYMOUS_CALLER,
      requestId: harness.newId(),
      streamId,
      call: { framework_id: info.id, type: 'RECONCILE' as const, reconcile: {} },
    }));
    harness.send(...calls);
    const statuses = calls.map(({ requestId }) => harness.outcome(requestId)?.status);
    expect(statuses).toEqual([...Array.from({ length: 64 }, () => 202), 503]);
    scheduler.disconnect();
    scheduler.events = [];
    scheduler.subscribe();
    expect(reconcile()).toMatchObject({ status: 202 });
    harness.advance(1_000);
    expect(scheduler.types().filter((type) => type === 'UPDATE')).toHaveLength(1);
  });
});

describe('OFFERS events', () => {
  it('hold at most 500 offers', () => {
    const harness = new Harness();
    for (let i = 0; i < 1100; i++) harness.agent({ hostname: `node${i}` }).register();
    const scheduler = harness.scheduler();
    scheduler.subscribe();
    harness.settle();
    const sizes = scheduler.events.flatMap(({ offers }) =>
      offers?.offers === undefined ? [] : [offers.offers.length],
    );
    expect(sizes).toEqual([500, 500, 100]);
  });

  it("use the resource format that matches the framework's capabilities", () => {
    const resources = [resource('cpus', 4), resource('mem', 100, 'web')];
    const plain = offeredPair({ role: 'web' }, {}, { resources, ip: '10.0.0.7', port: 6000 }).scheduler.takeOffer();
    expect(plain).toMatchObject({
      id: { value: 'm1-O0' },
      agent_id: { value: 'm1-S0' },
      hostname: 'node',
      url: { scheme: 'http', address: { hostname: 'node', ip: '10.0.0.7', port: 6000 }, path: '/slave(1)' },
    });
    expect(plain.allocation_info).toBeUndefined();
    expect(plain.resources).toEqual([
      { name: 'cpus', type: 'SCALAR', scalar: { value: 4 }, role: '*' },
      { name: 'mem', type: 'SCALAR', scalar: { value: 100 }, role: 'web' },
    ]);
    const capabilities = [{ type: 'MULTI_ROLE' as const }, { type: 'RESERVATION_REFINEMENT' as const }];
    const rich = offeredPair({ roles: ['web'], capabilities }, {}, { resources }).scheduler.takeOffer();
    expect(rich.allocation_info).toEqual({ role: 'web' });
    expect(rich.resources).toEqual([
      { name: 'cpus', type: 'SCALAR', scalar: { value: 4 }, allocation_info: { role: 'web' } },
      {
        name: 'mem',
        type: 'SCALAR',
        scalar: { value: 100 },
        allocation_info: { role: 'web' },
        reservations: [{ type: 'STATIC', role: 'web' }],
      },
    ]);
  });

  it('name the executors of the framework on the agent', () => {
    const { harness, scheduler } = offeredPair();
    const offer = scheduler.takeOffer();
    const executor = { executor_id: { value: 'e' }, command: { value: 'c' } };
    scheduler.launch(offer, taskInfo(offer, 't', { command: undefined, executor }));
    harness.advance(6_000);
    expect(scheduler.takeOffer().executor_ids).toEqual([{ value: 'e' }]);
  });
});

describe('AllocationSchedule', () => {
  it('runs the first request immediately and batches later ones within two milliseconds', () => {
    const timers = new Timers<() => void>();
    const schedule = new AllocationSchedule(timers, 1000);
    schedule.requestNow(10, 'a');
    expect(schedule.currentRun()?.agentIds).toEqual(new Set(['a']));
    schedule.endRun();
    schedule.requestNow(11, 'b');
    schedule.requestNow(11.5, 'c');
    expect(schedule.currentRun()).toBeUndefined();
    timers.pop(12)?.();
    expect(schedule.currentRun()?.agentIds).toEqual(new Set(['b', 'c']));
  });

  it('batches revives if a run is expensive', () => {
    const timers = new Timers<() => void>();
    const schedule = new AllocationSchedule(timers, 1000);
    schedule.requestAfterRevive(10, 101);
    expect(schedule.currentRun()).toBeDefined();
    schedule.endRun();
    schedule.requestAfterRevive(11, 101);
    expect(schedule.currentRun()).toBeUndefined();
    timers.pop(12)?.();
    expect(schedule.currentRun()).toEqual({ agentIds: undefined });
  });

  it('keeps a run in progress separate from later requests', () => {
    const timers = new Timers<() => void>();
    const schedule = new AllocationSchedule(timers, 1000);
    schedule.requestNow(0, 'a');
    const run = schedule.currentRun();
    schedule.requestNow(5, 'b');
    expect(schedule.currentRun()).toBe(run);
    schedule.endRun();
    expect(schedule.currentRun()?.agentIds).toEqual(new Set(['b']));
  });

  it('tracks when a run became due, even if it waited for another run', () => {
    const timers = new Timers<() => void>();
    const schedule = new AllocationSchedule(timers, 1000);
    schedule.requestNow(5, 'a');
    schedule.currentRun();
    schedule.requestNow(20, 'b');
    schedule.requestNow(30, 'c');
    expect(schedule.currentDueMs).toBe(5);
    schedule.endRun();
    schedule.currentRun();
    expect(schedule.currentDueMs).toBe(20);
    schedule.endRun();
    schedule.requestAtInterval(40);
    timers.pop(1007)?.();
    schedule.currentRun();
    expect(schedule.currentDueMs).toBe(1000);
  });

  it('merges interval requests into one run over all agents', () => {
    const timers = new Timers<() => void>();
    const schedule = new AllocationSchedule(timers, 1000);
    schedule.requestAtInterval(100);
    schedule.requestAtInterval(999);
    expect(timers.size).toBe(1);
    expect(timers.nextDeadlineMs()).toBe(1000);
    timers.pop(1000)?.();
    expect(schedule.currentRun()).toEqual({ agentIds: undefined });
    schedule.requestAtInterval(1000);
    expect(timers.nextDeadlineMs()).toBe(2000);
  });
});
