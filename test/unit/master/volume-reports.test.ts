// The master passes on the volume identities that agents report.
import { expect, it } from 'vitest';
import { toApiAgent } from '../../../src/daemon/master/core/read/extension.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { REFUSED_VOLUMES_LABEL } from '../../../src/wire/volume-identity.js';
import { Harness } from './support/harness.js';
import { runningPair } from './support/scenarios.js';

const report = (sequence: number, shop: number, blog = 1) => ({
  volume_identities: {
    sequence,
    volumes: [
      { role: 'shop', id: 's', generation: shop },
      { role: 'blog', id: 'b', generation: blog },
    ],
  },
});

function createCluster(harness = new Harness()) {
  const agent = harness.agent({ instance: 'first' }).register();
  const generation = () => toApiAgent(harness.core.view, agent.id)?.volume_identities?.volumes?.[0]?.generation;
  return { agent, generation, harness };
}

function updatesOf({ events }: ReturnType<Harness['watch']>): unknown[] {
  const agents = events.flatMap(({ agents_updated }) => agents_updated?.agents ?? []);
  return agents.map(({ volume_identities }) => volume_identities?.volumes?.map(({ generation }) => generation));
}

it('streams changed identities only to the subscribers that request them', () => {
  const { agent, harness } = createCluster();
  const watchers = [true, false].map((volume_identities) => harness.watch({ kinds: ['AGENTS'], volume_identities }));
  for (const frame of [report(1, 10), report(2, 10), report(3, 20)]) agent.frame(frame);
  expect(watchers.map(updatesOf)).toEqual([
    [
      [10, 1],
      [20, 1],
    ],
    [],
  ]);
});

it('shows a caller only the identities and the changes of its roles', () => {
  const { agent, harness } = createCluster(new Harness({ approver: createApprover({ hasAccounts: true }) }));
  harness.caller = { proof: 'token', principal: 'ann', level: 'view', roles: ['shop'] };
  const watcher = harness.watch({ kinds: ['AGENTS'], volume_identities: true });
  for (const frame of [report(1, 10), report(2, 10, 2)]) agent.frame(frame);
  expect(updatesOf(watcher)).toEqual([[10]]);
});

const mount = { role: 'shop', id: 's', plugin: 'disks', provider_id: 'v', epoch: 1, state: 'MOUNTING' } as const;
const node = { plugin: 'disks', node_id: 'n' };

function storageOf({ events }: ReturnType<Harness['watch']>): unknown[] {
  const agents = events.flatMap(({ agents_updated }) => agents_updated?.agents ?? []);
  return agents.map(({ volume_identities: report }) => [report?.mounts ?? [], report?.nodes ?? []]);
}

it('streams each change of a mount or a CSI node', () => {
  const { agent, harness } = createCluster();
  const watcher = harness.watch({ kinds: ['AGENTS'], volume_identities: true });
  const failed = { ...mount, error: 'busy' };
  const reports = [{ nodes: [node] }, { mounts: [mount] }, { mounts: [mount] }, { mounts: [failed] }, {}];
  for (const [sequence, fields] of reports.entries())
    agent.frame({ volume_identities: { sequence, nodes: [node], ...fields } });
  expect(storageOf(watcher)).toEqual([[], [mount], [failed], []].map((mounts) => [mounts, [node]]));
});

it('shows a caller all CSI nodes, and only the mounts of its roles', () => {
  const { agent, harness } = createCluster(new Harness({ approver: createApprover({ hasAccounts: true }) }));
  harness.caller = { proof: 'token', principal: 'ann', level: 'view', roles: ['shop'] };
  const watcher = harness.watch({ kinds: ['AGENTS'], volume_identities: true });
  const hidden = { ...mount, role: 'blog' };
  for (const [sequence, mounts] of [[], [hidden], [hidden, mount]].entries())
    agent.frame({ volume_identities: { sequence, nodes: [node], mounts } });
  expect(storageOf(watcher)).toEqual([[], [mount]].map((mounts) => [mounts, [node]]));
});

it('omits the identities of a disconnected agent, and takes lower ones from its next process', () => {
  const { agent, generation } = createCluster();
  agent.frame(report(5, 20));
  agent.disconnect();
  expect(generation()).toBeUndefined();
  agent.connect().reregister({ instance: 'second', ...report(1, 10) });
  expect(generation()).toBe(10);
  agent.disconnect();
  agent.connect().reregister({ instance: 'downgraded' });
  expect(generation()).toBeUndefined();
});

it('keeps a later report when a delayed registration of the same process arrives', () => {
  const { agent, generation } = createCluster();
  agent.frame(report(2, 20));
  agent.reregister(report(1, 10));
  expect(generation()).toBe(20);
});

it.each([
  ['SOURCE_AGENT', true],
  ['SOURCE_EXECUTOR', false],
] as const)('repeats a refusal from %s in a reconciliation: %s', (source, isRepeated) => {
  const { agent, scheduler } = runningPair(['t']);
  const labels = { labels: [{ key: REFUSED_VOLUMES_LABEL, value: '[]' }] };
  agent.update('t', 'TASK_FAILED', { labels, source });
  expect(scheduler.lastUpdate.labels).toEqual(labels);
  scheduler.reconcile({ taskId: 't' });
  expect(scheduler.lastUpdate).toMatchObject({ reason: 'REASON_RECONCILIATION', state: 'TASK_FAILED' });
  expect(scheduler.lastUpdate.labels).toEqual(isRepeated ? labels : undefined);
});
