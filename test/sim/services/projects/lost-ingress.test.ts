/** The problems and the held rollouts that follow from the loss of an ingress. */

import { expect, test } from 'vitest';
import { generateSymptoms } from '../../../../src/services/core/read/symptoms.js';
import { formatProblemMetrics } from '../../../../src/services/http/metrics/problem-metrics.js';
import type { KnownIngress, LostIngress } from '../../../../src/services/records/routes.js';
import { KnownIngresses } from '../../../../src/services/shell/known-ingresses.js';
import type { TermStore } from '../../../../src/services/shell/term-store.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { DEFAULT_RELEASE_SETTINGS } from '../../../../src/services/spec/project-spec.js';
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

test('remembers a limited number of lost ingresses for an account', () => {
  const { ingresses } = start('stopped');
  for (let i = 0; i < 40; i++) {
    ingresses.markConnected({ ...EDGE, id: `ads-${i}`, principal: 'ads' });
    ingresses.markLost(`ads-${i}`, 'stopped');
  }
  expect([ingresses.forget(({ id }) => id === EDGE.id), ingresses.forget(() => true)]).toEqual([1, 32]);
});
