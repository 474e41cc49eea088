/** The problems and the held rollouts that follow from the loss of an ingress. */

import { describe, expect, test } from 'vitest';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { formatProblemMetrics } from '../../../../src/services/http/metrics/problem-metrics.js';
import type { KnownIngress, LostIngress } from '../../../../src/services/records/routes.js';
import { KnownIngresses } from '../../../../src/services/shell/known-ingresses.js';
import type { TermStore } from '../../../../src/services/shell/term-store.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { DEFAULT_RELEASE_SETTINGS } from '../../../../src/services/spec/project-spec.js';
import { ROLE } from '../reserving-cluster.js';
import { app, ProjectSimulation, shop } from './project-simulation.js';

const EDGE: KnownIngress = { id: '1', name: 'edge', httpPort: 80, listen: [], holdsRollouts: true };
const SECOND = { ...EDGE, id: '2', name: 'second' };
const LOST = ['CRITICAL ingress edge is disconnected, because its credential was rejected'];
const STOPPED = ['CRITICAL ingress edge has stopped, or cannot connect since its restart'];
const ROUTED = { routes: [{ url: 'http://shop.test' }], portDefinitions: [{ port: 0, protocol: 'tcp' }] } as const;
const version = (name: string, given: Partial<AppSpec> = {}, service = 'web') =>
  shop([app(service, `serve ${name}`, {}, { ...ROUTED, ...given })]);

function start(cause: LostIngress['loss']['cause'] | undefined, all = [EDGE], given: Partial<AppSpec> = {}) {
  const world = new ProjectSimulation();
  world.post({ kind: 'agents', changed: [...world.core.view.agents.values()], gone: [], isWhole: true });
  const stored = new Map<string, Uint8Array | undefined>();
  const write = (changes: typeof stored) => {
    for (const [key, value] of changes) stored.set(key, value);
  };
  const openTerm = () => {
    const knownIngressEntries = [...stored.values()].flatMap((value) => (value ? { value } : []));
    const known = new KnownIngresses({
      store: { knownIngressEntries, space: {}, writer: { write } } as unknown as TermStore,
      view: world.core.view,
      clock: { now: () => ({ monotonicMs: world.elapsedMs, unixMs: world.unixMs }) },
      post: (event) => world.post(event),
    });
    known.publish();
    void known.run(AbortSignal.abort());
    return known;
  };
  const ingresses = openTerm();
  for (const one of all) ingresses.markConnected(one);
  expect(world.release(version('old', given))).toBe('succeeded');
  if (cause !== undefined) ingresses.markLost(EDGE.id, cause);
  world.run(1);
  const problemsAfter = (seconds: number) => {
    world.advance(seconds * 1000);
    const symptoms = [...generateSymptoms(world.core.view, world.core.jobs, world.unixMs)];
    return symptoms.flatMap((one) => (one ? `${one.severity} ${one.shared_cause?.title}` : []));
  };
  return { ingresses, openTerm, problemsAfter, world };
}

test.each<[string, LostIngress['loss']['cause'], KnownIngress[], string[]]>([
  ['the only ingress stops', 'stopped', [EDGE], STOPPED],
  ['the only ingress is rejected', 'rejected', [EDGE], LOST],
  ['the remaining one serves another role', 'rejected', [EDGE, { ...SECOND, roles: ['ads'] }], LOST],
  ['the remaining one lacks the port', 'rejected', [EDGE, { ...SECOND, httpPort: undefined }], LOST],
  ['one of two falls silent', 'silent', [EDGE, SECOND], ['WARNING ingress edge has stopped or cannot connect']],
  ['one of two stops', 'stopped', [EDGE, SECOND], []],
  ['it returns with another account', 'rejected', [EDGE, { ...SECOND, name: 'edge' }], []],
  ['that of another role is lost', 'rejected', [{ ...EDGE, roles: ['ads'] }], []],
  ['there has never been an ingress', 'rejected', [], []],
])('the problem, the hold and the record agree if %s', (_, cause, all, expected) => {
  const { ingresses, problemsAfter, world } = start(cause, all);
  expect(problemsAfter(18)).toEqual([]);
  expect(problemsAfter(1)).toEqual(expected);
  world.deploy(version('new'));
  world.run(10);
  expect(world.commands.includes('serve old')).toBe(expected.length > 0);
  ingresses.prune();
  expect(ingresses.forget(() => true)).toBe(expected.length);
  expect([world.finish(), world.commands, problemsAfter(1)]).toEqual(['succeeded', ['serve new'], []]);
});

test('an ingress that may not hold rollouts is only a problem', () => {
  const { problemsAfter, world } = start('rejected', [{ ...EDGE, holdsRollouts: false }]);
  expect([world.release(version('new')), problemsAfter(20)]).toEqual(['succeeded', LOST]);
});

test.each([
  ['another account', 'viewer', true],
  ['the same account', EDGE.principal, false],
])('an ingress of %s (%s) that may not hold rollouts leaves the hold of its namesake: %s', (_, principal, isHeld) => {
  const { ingresses, world } = start('stopped', [EDGE, { ...EDGE, id: '2', principal, holdsRollouts: false }]);
  ingresses.prune();
  world.deploy(version('new'));
  world.run(20);
  expect(world.commands.includes('serve old')).toBe(isHeld);
});

const CHANGES: [string, Partial<AppSpec>, string][] = [
  ['an update', {}, 'web'],
  ['an update that stops first', { upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } }, 'web'],
  ['an update on all agents', { allAgents: true }, 'web'],
  ['a rename', {}, 'front'],
];

test.each(CHANGES.flatMap(([name, ...rest]) => ['reconnection', 'force'].map((end) => [name, end, ...rest] as const)))(
  '%s says why it waits, until a %s',
  (_, end, given, service) => {
    const { ingresses, world } = start('rejected', [EDGE], given);
    const deploy = (force: boolean) =>
      world.deploy(version('new', given, service), { force, prune: service === 'web' ? [] : ['web'] });
    deploy(false);
    world.run(20);
    expect(world.commands).toContain('serve old');
    expect(world.summary.verdict).toMatchObject({
      state: 'pending',
      message: expect.stringContaining('credential was rejected, so the instances that it knows keep running'),
    });
    if (end === 'force') deploy(true);
    else ingresses.markConnected(EDGE);
    expect(world.finish()).toBe('succeeded');
    world.run(6);
    expect(world.commands).toEqual(['serve new']);
  },
);

test('a drain keeps the instance that the ingress knows until it reconnects', () => {
  const { ingresses, world } = start('rejected');
  const [known] = world.taskIds;
  world.addAgent('a2');
  world.tellOf('a1', { isDraining: true });
  world.ask({ type: 'evacuate', agentId: 'a1', action: 'move' });
  world.run(20);
  expect(world.taskIds).toEqual([known, expect.any(String)]);
  ingresses.markConnected(EDGE);
  world.run(10);
  expect(world.taskIds).not.toContain(known);
});

test('an update keeps an instance that has been unreachable since the loss', () => {
  const { world } = start('silent', [EDGE], { unreachableStrategy: 'disabled' });
  const [known = ''] = world.taskIds;
  for (const state of ['TASK_UNREACHABLE', 'TASK_RUNNING'] as const) {
    world.cluster.update(known, state);
    world.advance(500);
  }
  world.deploy(version('new'));
  world.run(20);
  expect(world.taskIds).toContain(known);
});

test('a held release misses its deadline, and rolls back to the same tasks', () => {
  const { world } = start('rejected');
  const before = world.taskIds;
  const release = { ...DEFAULT_RELEASE_SETTINGS, deadlineSeconds: 20 };
  expect([world.release({ ...version('new'), release }), world.taskIds]).toEqual(['rolled-back', before]);
});

test('the hold of a stopped ingress expires after a week, and its problem and metric stay', async () => {
  const { problemsAfter, world } = start('stopped');
  world.advance(7 * 86_400_000 - 40_000);
  world.deploy(version('new'));
  world.run(20);
  expect(world.commands).toContain('serve old');
  expect(world.finish()).toBe('succeeded');
  expect(problemsAfter(1)).toEqual(STOPPED);
  const { jobs, view } = world.core;
  expect(await formatProblemMetrics(view, { jobs, maySee: () => true }, world.unixMs)).toContain(
    'mesoctl_services_ingress_lost{ingress="edge"} 1',
  );
});

test.each([
  ['rejected', LOST],
  [undefined, ['CRITICAL ingress edge has stopped or cannot connect']],
] as const)('a new scheduler misses an ingress whose stored loss is %s', (cause, expected) => {
  const { openTerm, problemsAfter, world } = start(cause);
  world.deploy(version('new'));
  world.restart();
  openTerm();
  world.settle();
  world.run(19);
  expect(problemsAfter(0)).toEqual([]);
  expect(problemsAfter(2)).toEqual(expected);
  expect(world.commands).toEqual(['serve new', 'serve old']);
});

test.each(['rejected', undefined] as const)('a takeover keeps --force if the stored loss was %s', (cause) => {
  const { openTerm, world } = start(cause);
  const takeOver = () => {
    world.restart();
    openTerm();
    world.settle();
    world.run(1);
  };
  takeOver();
  world.deploy(version('new'), { force: true });
  world.advance(10);
  takeOver();
  world.run(20);
  expect(world.commands).toEqual(['serve new']);
});

test.each([
  ['10.0.0.1', true],
  [undefined, false],
])('an ingress that reconnects from the address %s keeps its failed probes: %s', (address, isKept) => {
  const { ingresses } = start(undefined, [{ ...EDGE, address: '10.0.0.1' }]);
  const probes = {
    reachedPorts: [80],
    closedPorts: [{ port: 80, isRefused: true, since: 1 }],
    certificateFailures: [],
  };
  for (const known of [...ingresses.byId.values()]) ingresses.setProbes(known, probes);
  ingresses.markConnected({ ...EDGE, address });
  expect(ingresses.byId.get(EDGE.id)?.probes).toEqual(isKept ? probes : undefined);
});

test('remembers a limited number of lost ingresses for an account', () => {
  const { ingresses } = start('stopped');
  for (let i = 0; i < 40; i++) {
    ingresses.markConnected({ ...EDGE, id: `ads-${i}`, principal: 'ads' });
    ingresses.markLost(`ads-${i}`, 'stopped');
  }
  expect([ingresses.forget(({ id }) => id === EDGE.id), ingresses.forget(() => true)]).toEqual([1, 32]);
});

describe('an ingress that acknowledges route tables', () => {
  const ACKING = { ...EDGE, acknowledges: true };
  const WAITS = 'ingress edge has not acknowledged the current routes';
  type Started = ReturnType<typeof start>;
  const acknowledge = ({ ingresses, world }: Started) => {
    ingresses.acknowledge(EDGE.id, world.core.view.ingressWaits.routeRevision);
    world.settle();
  };
  const update = ({ world }: Started, force = false) => world.deploy(version('new'), { force });
  const scaleDown = ({ world }: Started) => world.deploy(version('old', { instances: 0 }));
  const drain = ({ world }: Started) => {
    world.addAgent('a2');
    world.tellOf('a1', { isDraining: true });
    world.ask({ type: 'evacuate', agentId: 'a1', action: 'move' });
  };
  const STOPS: [string, (started: Started) => unknown][] = [
    ['an update', update],
    ['a scale-down', scaleDown],
    ['a drain', drain],
    ['a restart', ({ world }) => world.request({ action: 'restart' })],
    ['a deletion', ({ world }) => world.request({ action: 'delete' }, true)],
  ];

  /** Begins a stop, and lets 15 s pass without an acknowledgement. */
  function begin(stop: (started: Started) => unknown, ingress: KnownIngress = ACKING) {
    const started = start(undefined, [ingress]);
    const { world } = started;
    const [known = ''] = world.taskIds;
    world.run(40);
    stop(started);
    world.run(15);
    const runsAfter = (seconds: number) => {
      world.run(seconds);
      return world.taskIds.includes(known);
    };
    return { ...started, known, runsAfter };
  }

  test.each(STOPS)('delays %s, whose drain time begins with the acknowledgement', (_, stop) => {
    const started = begin(stop);
    const { ingresses, runsAfter, world } = started;
    ingresses.acknowledge(EDGE.id, world.core.view.ingressWaits.routeRevision - 1);
    expect(runsAfter(10)).toBe(true);
    acknowledge(started);
    expect([runsAfter(4), runsAfter(2)]).toEqual([true, false]);
  });

  test.each<[string, Partial<KnownIngress>]>([
    ['is of an earlier release', { acknowledges: false }],
    ['may not hold rollouts', { holdsRollouts: false }],
    ['serves another role', { roles: ['ads'] }],
    ['lacks the port', { httpPort: undefined }],
  ])('delays nothing if it %s', (_, difference) => {
    expect(begin(update, { ...ACKING, ...difference }).runsAfter(0)).toBe(false);
  });

  test.each(STOPS.slice(0, 2))('is named in the verdict of %s', (_, stop) => {
    expect(begin(stop).world.summary.verdict.message).toContain(WAITS);
  });

  test.each([
    ['an update', update, true],
    ['a drain', drain, true],
    ['a scale-down', scaleDown, false],
  ])('once it is lost, holds %s as any lost ingress does', (_, stop, isHeld) => {
    const { ingresses, runsAfter } = begin(stop);
    ingresses.markLost(EDGE.id, 'silent');
    expect(runsAfter(60)).toBe(isHeld);
    ingresses.forget(() => true);
    expect(runsAfter(6)).toBe(false);
  });

  test('once it is lost, does not keep the only instance of an app that stops first', () => {
    const upgradeStrategy = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
    const { ingresses, runsAfter, world } = begin((one) => one.world.deploy(version('new', { upgradeStrategy })));
    expect(runsAfter(0)).toBe(true);
    ingresses.markLost(EDGE.id, 'silent');
    world.run(10);
    expect(world.commands).toEqual(['serve new']);
  });

  test("is no longer awaited by an update's instance after the deadline of a drain", () => {
    const { runsAfter, world } = begin(update);
    world.tellOf('a1', { isDraining: true });
    world.ask({ type: 'evacuate', agentId: 'a1', action: 'withdraw' });
    expect(runsAfter(7)).toBe(false);
  });

  test('delays the update of a secret after a forced change, while another ingress is lost', () => {
    const { world } = start('stopped', [
      { ...EDGE, roles: ['ads'] },
      { ...ACKING, id: '2', name: 'second' },
    ]);
    world.secrets.set('password', 'first');
    world.secrets.setRoles('password', [ROLE]);
    const secret = { env: { PASSWORD: { secret: 'it' } }, secrets: { it: { source: 'password' } } };
    world.deploy(version('new', secret), { force: true });
    expect(world.finish()).toBe('succeeded');
    world.run(40);
    const { taskIds } = world;
    world.secrets.set('password', 'second');
    world.run(25);
    expect(world.taskIds).toEqual([...taskIds, expect.any(String)]);
  });

  test('does not delay a forced change, but delays a later drain', () => {
    const started = begin((one) => update(one, true));
    expect([started.runsAfter(0), started.world.finish()]).toEqual([false, 'succeeded']);
    const { taskIds } = started.world;
    drain(started);
    started.world.run(15);
    expect(started.world.taskIds).toEqual([...taskIds, expect.any(String)]);
  });

  test.each<[string, (started: ReturnType<typeof begin>) => unknown, (started: Started) => unknown]>([
    ['--force', (one) => update(one, true), update],
    [
      'a kill',
      ({ known, world }) =>
        world.ask({
          type: 'kill',
          instances: [known.replace(/\._app.*/, '')],
          scale: false,
          wipe: false,
          force: false,
        }),
      update,
    ],
    ["a drain's deadline", ({ world }) => world.ask({ type: 'evacuate', agentId: 'a1', action: 'withdraw' }), drain],
    ['maintenance', ({ world }) => world.tellOf('a1', { unavailableAt: world.unixMs + 1_000 }), update],
  ])('is no longer awaited after %s', (_, end, stop) => {
    const started = begin(stop);
    end(started);
    expect(started.runsAfter(7)).toBe(false);
  });

  test.each([
    ['an update', update, true],
    ['a scale-down', scaleDown, false],
  ])('gets 30 s after a takeover to acknowledge %s', (_, stop, isHeld) => {
    const { openTerm, runsAfter, world, ...rest } = begin(stop);
    world.restart();
    const ingresses = openTerm();
    world.settle();
    expect([runsAfter(30), runsAfter(10)]).toEqual([true, isHeld]);
    ingresses.markConnected(ACKING);
    acknowledge({ ...rest, ingresses, openTerm, world });
    expect(runsAfter(6)).toBe(false);
  });
});
