/** Tests that copies of a volume, from a cloned disk or a move, are not mistaken for each other. */
import { expect, it } from 'vitest';
import { withoutVolume } from '../../../src/offers/resources/operations.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { ServicesChange } from '../../../src/services/core/protocol/protocol.js';
import { lineageOf } from '../../../src/services/core/state/backup-jobs.js';
import type { ApiRequest } from '../../../src/services/http/api-request.js';
import { listVolumes } from '../../../src/services/http/extension/volumes.js';
import { type Footprint, ResidentSimulation, residentSpec } from './resident-simulation.js';

/** Starts one instance on a1. */
function startDatabase() {
  const sim = new ResidentSimulation();
  const converge = () => {
    for (let round = 0; round < 3; round++) {
      sim.advance(6_000);
      for (const { id, state } of [...sim.cluster.tasks.values()])
        if (state === 'TASK_STAGING') sim.cluster.update(id, 'TASK_RUNNING');
    }
  };
  const request = (change: ServicesChange) => {
    sim.ask(change);
    converge();
  };
  const scale = (instances: number, footprint?: Footprint) => {
    const spec = residentSpec('/db', { instances, constraints: [['hostname', 'UNIQUE']] }, footprint);
    request({
      type: 'apps',
      apps: [{ id: '/db', spec, basedOn: sim.core.view.apps.get('/db')?.version ?? null }],
      force: true,
    });
  };
  const idOn = (host: string) =>
    sim.core.view.reservationsOf('/db').find(({ place }) => place.host === host)?.instanceId ?? '';
  const prepareMove = (from: string, agentId: string) => {
    sim.addAgent(agentId);
    request({ type: 'create-reservation', appId: '/db', agentId, insteadOf: idOn(from) });
  };
  const move = (from: string, to: string) => {
    prepareMove(from, to);
    request({ type: 'finish-import', appId: '/db', instanceId: idOn(to), insteadOf: idOn(from) });
  };
  const hosts = () =>
    [...sim.core.view.instancesOf('/db').values()].map(({ phase, place }) => place?.host ?? phase).sort();
  sim.addAgent('a1');
  scale(1);
  return { sim, converge, request, scale, idOn, prepareMove, move, hosts };
}

it('keeps the lineage through moves, and starts another for a refilled copy', () => {
  const { converge, idOn, move, request, scale, sim } = startDatabase();
  const lineages = () => sim.core.view.reservationsOf('/db').map(lineageOf);
  const count = (key: 'id' | 'since') => new Set(lineages().map((one) => one[key])).size;
  scale(0);
  move('a1', 'a2');
  move('a2', 'a3');
  sim.restart();
  converge();
  expect([count('id'), count('since')]).toEqual([1, 3]);
  request({ type: 'finish-import', appId: '/db', instanceId: idOn('a1'), insteadOf: undefined });
  expect(count('id')).toBe(2);
});

it('retains the copy of a deleted orphan on another agent', () => {
  const { converge, idOn, request, scale, sim } = startDatabase();
  const instanceId = idOn('a1');
  scale(0);
  sim.stored.delete(`reservation ${instanceId}`);
  sim.restart();
  sim.copyDisk('a1', 'a2');
  converge();
  request({ type: 'delete-orphan', instanceId, agentId: 'a2' });
  expect(sim.core.view.orphans()).toMatchObject([{ agentId: 'a1', instanceId }]);
});

it('retains a volume that appears in an empty orphan while that is being freed', () => {
  const { converge, idOn, scale, sim } = startDatabase();
  const instanceId = idOn('a1');
  scale(0);
  const withVolume = sim.cluster.totals.get('a1') ?? expect.unreachable();
  sim.stored.delete(`reservation ${instanceId}`);
  sim.cluster.totals.set('a1', Resources.of(withVolume.toWire().map(withoutVolume)));
  sim.restart();
  sim.cluster.totals.set('a1', withVolume);
  sim.isStreamStalled = true;
  converge();
  sim.isStreamStalled = false;
  sim.tellOf('a1');
  converge();
  expect(sim.cluster.totals.get('a1')?.persistentVolumes()).toEqual(withVolume.persistentVolumes());
  expect(sim.core.view.orphans()).toMatchObject([{ instanceId, volumes: [{ containerPath: 'data' }] }]);
});

it('lists a volume that was added while the app was stopped', async () => {
  const { scale, sim } = startDatabase();
  scale(0);
  scale(0, { volumes: { data: 100, wal: 10 } });
  const request = { permissions: { maySee: () => true }, services: sim.core } as unknown as ApiRequest;
  expect(JSON.stringify(await listVolumes(request))).toContain('db#wal#');
});

it('waits for a restore instead of starting on the old copy when the new agent is lost', () => {
  const { converge, hosts, move, scale, sim } = startDatabase();
  scale(0);
  move('a1', 'a2');
  scale(1);
  sim.restart();
  converge();
  sim.markGone('a2');
  converge();
  expect(hosts()).toEqual(['waiting']);
  move('a2', 'a3');
  expect(hosts()).toEqual(['a3']);
});

it('replaces the instance for which a move began, even if the final request names none', () => {
  const { hosts, idOn, prepareMove, request, scale, sim } = startDatabase();
  sim.addAgent('a2');
  scale(2);
  scale(0);
  prepareMove('a1', 'a3');
  request({ type: 'finish-import', appId: '/db', instanceId: idOn('a3') });
  scale(2);
  expect(hosts()).toEqual(['a2', 'a3']);
});

it('resumes on the latest data after an older spare has moved', () => {
  const { hosts, move, scale, sim } = startDatabase();
  sim.addAgent('a2');
  for (const instances of [2, 1, 0]) scale(instances);
  move('a2', 'a3');
  scale(1);
  expect(hosts()).toEqual(['a1']);
});

it('finishes a move only after every volume was imported, across a failover and into an old copy', () => {
  const { converge, idOn, prepareMove, request, scale, sim } = startDatabase();
  scale(0, { volumes: { data: 100, wal: 10 } });
  prepareMove('a1', 'a2');
  const outdated = () => sim.core.view.reservationsOf('/db').find(({ isOutdated }) => isOutdated)?.place.host;
  for (const [from, to] of [
    ['a1', 'a2'],
    ['a2', 'a1'],
    ['a1', 'a2'],
  ] as const) {
    const finish = { type: 'finish-import', appId: '/db', instanceId: idOn(to), insteadOf: idOn(from) } as const;
    request({ ...finish, volume: 'wal' });
    expect(outdated()).not.toBe(from);
    sim.restart();
    converge();
    request({ ...finish, volume: 'data' });
    expect(outdated()).toBe(from);
  }
});
