/** The leader name in the scope that the scheduler publishes. */
import { expect, it } from 'vitest';
import { buildAdmissions, buildScope } from '../../../../src/services/core/read/build-scope.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import { PRIVATE_PORT_LABEL } from '../../../../src/services/spec/app-traits.js';
import { httpCheck } from '../specs.js';
import { databaseSpec, LeaderCluster } from './leader-cluster.js';

const SHOP = { role: databaseSpec().role, name: 'shop' };
const servicesOf = (cluster: LeaderCluster) => buildScope(cluster.core.view, SHOP).scope.services ?? [];
const leaderOf = (cluster: LeaderCluster) => servicesOf(cluster).find(({ names }) => names?.includes('db-leader'));
const hostsOf = (cluster: LeaderCluster) =>
  leaderOf(cluster)?.ports?.map(({ backends }) => backends?.map(({ ip }) => ip).join());

it('leads every port to the holder alone, at an address that stays, and publishes each move', () => {
  const cluster = new LeaderCluster();
  const address = leaderOf(cluster)?.address;
  expect(hostsOf(cluster)).toEqual(['', '']);
  for (const [responses, host] of [
    [['fails', 'fails', 'passes'], '10.0.0.3'],
    [[undefined, 'passes'], ''],
    [[undefined, undefined, 'fails'], undefined],
    [[undefined, 'passes'], '10.0.0.2'],
  ] as const) {
    const before = cluster.scopeChanges;
    cluster.respond(...responses);
    expect(hostsOf(cluster)).toEqual([host ?? '', host ?? '']);
    expect(cluster.scopeChanges > before).toBe(host !== undefined);
  }
  expect(servicesOf(cluster).filter((service) => service.address === address)).toEqual([leaderOf(cluster)]);
});

it('asks for resets only for the leader name', () => {
  const resetting = servicesOf(new LeaderCluster()).filter(({ resets_connections }) => resets_connections);
  expect(resetting.map(({ names }) => names)).toEqual([['db-leader']]);
});

it('is unchanged while the holder is unready or unreachable, and after a takeover without its agent', () => {
  const cluster = new LeaderCluster().electFirst();
  const published = leaderOf(cluster);
  expect(hostsOf(cluster)).toEqual(['10.0.0.1', '10.0.0.1']);
  const { id: instanceId, incarnation } = cluster.member(0);
  cluster.post({ kind: 'probed', results: [{ instanceId, incarnation, check: 0, isGood: false }] });
  cluster.cluster.loseAgent('a0', 'unreachable');
  cluster.tellOf('a0', { isAway: true, isRecovered: true });
  cluster.advance(60_000);
  expect([cluster.member(0).isReady, leaderOf(cluster)]).toEqual([false, published]);
  cluster.restart();
  cluster.settle();
  expect(leaderOf(cluster)).toEqual(published);
});

it('admits the scheduler to private ports for the leader check alone', () => {
  const base = databaseSpec({ healthChecks: [httpCheck({ protocol: 'COMMAND', command: { value: 'true' } })] });
  const portMappings = base.container?.portMappings?.map((mapping) => ({
    ...mapping,
    labels: { [PRIVATE_PORT_LABEL]: 'true' },
  }));
  const spec = { ...base, container: { ...base.container, portMappings } } as typeof base;
  const cluster = new LeaderCluster({ ...spec, leader: undefined });
  const admitted = () =>
    buildAdmissions(cluster.core.view, SHOP, { ingresses: [], schedulers: ['10.0.0.9'] }).flatMap(
      ({ ports = [] }) => ports,
    );
  expect(admitted()).toEqual([]);
  cluster.deploy(spec);
  expect(admitted()).toEqual(
    expect.arrayContaining(cluster.members.map((one) => ({ task_id: taskIdOf(one), port: one.place?.ports[0] }))),
  );
});
