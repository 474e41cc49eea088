/** The index of a member follows its data through moves, imports, backups and snapshot restores. */
import { describe, expect, it } from 'vitest';
import { findMissingMember } from '../../../../src/services/core/decisions/missing-member.js';
import type { ServicesChange } from '../../../../src/services/core/protocol/protocol.js';
import { assessmentOf } from '../../../../src/services/core/read/app-facts.js';
import { findSurplusCopies, listBackupPlans } from '../../../../src/services/core/state/backup-jobs.js';
import type { ApiRequest } from '../../../../src/services/http/api-request.js';
import { collectVolumes } from '../../../../src/services/http/extension/volumes.js';
import { uuidOf } from '../../../../src/services/records/instance-id.js';
import { toVolumeRows } from '../../../../src/views/fields/services/volume-rows.js';
import { matchVolumes } from '../../../../src/views/operations/volumes/volume-reference.js';
import { project } from '../projects/volume-scenario.js';
import { DB, dbService, IndexScenario } from './index-scenario.js';

type Creation = Partial<Extract<ServicesChange, { readonly type: 'create-reservation' }>>;

class DataScenario extends IndexScenario {
  create(agentId: string, given: Creation = {}) {
    return this.ask({ type: 'create-reservation', appId: DB, agentId, ...given });
  }

  /** Does what `volume import --agent` does, with a takeover in between. Returns the persistence id of the new volume. */
  importOn(agentId: string, given: Creation = {}, ofArchive?: number) {
    const answer = this.create(agentId, given);
    const { instanceId } = answer.type === 'reserved' ? answer : expect.unreachable(JSON.stringify(answer));
    this.world.advance(10_000);
    this.takeOver();
    expect(this.ask({ type: 'finish-import', appId: DB, instanceId, memberIndex: ofArchive })).toEqual({
      type: 'done',
    });
    return this.view.reservationsOf(DB).find((one) => one.instanceId === instanceId)?.place.volumes?.[0]?.id;
  }

  get freeAgentId(): string {
    const used = this.view.reservationsOf(DB).map(({ place }) => place.agentId);
    return [...this.view.agents.keys()].find((id) => !used.includes(id)) ?? expect.unreachable();
  }

  async listRows() {
    const request = { permissions: { maySee: () => true }, services: { view: this.view, jobs: this.world.core.jobs } };
    return toVolumeRows(await collectVolumes(request as unknown as ApiRequest));
  }

  /** Returns the persistence ids of the volumes that a command would select. */
  async resolve(reference: string) {
    return matchVolumes(await this.listRows(), reference).map(({ id }) => id);
  }

  get verdict() {
    return assessmentOf(this.view, this.view.apps.get(DB) ?? expect.unreachable(), this.world.unixMs).verdict;
  }

  disconnect(agentId: string): void {
    this.world.cluster.loseAgent(agentId, 'unreachable');
    this.world.tellOf(agentId, { isAway: true });
    this.rest();
  }
}

const refusal = (text: string) => ({ type: 'refused', message: expect.stringContaining(text) });

it('moves an index with its data, and names only the new copy by it', async () => {
  const db = new DataScenario();
  const { data } = db;
  const { instanceId: insteadOf } = db.member(1);
  db.change({ instances: 0 });
  const moved = db.importOn(db.freeAgentId, { insteadOf }, 2);
  db.change({ instances: 3 });
  expect(db.data).toEqual({ ...data, 'db-1': moved });
  const old = `shop/db/${uuidOf(insteadOf).slice(0, 8)}`;
  const names = (await db.listRows()).map(({ reference }) => reference);
  expect(names.sort()).toEqual(['shop/db/0', 'shop/db/1', 'shop/db/2', old].sort());
  for (const index of [0, 1, 2]) expect(await db.resolve(`db/${index}`)).toEqual([db.data[`db-${index}`]]);
});

it('names the agent that has yet to confirm the deletion of a member, and the command that ends the wait', () => {
  const db = new DataScenario();
  const { instanceId, place } = db.member(1);
  (db.world.cluster.agents.get(place.agentId) ?? expect.unreachable()).standing = 'silent';
  db.wipe(instanceId);
  db.disconnect(place.agentId);
  db.world.run(120);
  expect(db.verdict.message).toMatch(/the volume of db-1 is being deleted/);
  expect(db.verdict.try).toEqual(['mesoctl why app shop/db', `mesoctl agent gone ${place.host}`]);
  db.world.markGone(place.agentId);
  db.world.run(60);
  expect(db.member(1).place.agentId).not.toBe(place.agentId);
  expect(db.verdict.state).toBe('ok');
});

it('names the spare that keeps a replacement off the last agent', () => {
  const db = new DataScenario();
  db.change({ instances: 4 });
  db.change({ instances: 3 });
  const [lost, spare] = [db.member(2), db.member(3)];
  db.world.markGone(lost.place.agentId);
  db.rest();
  db.wipe(lost.instanceId);
  db.world.run(120);
  expect(db.verdict.try).toContain(`mesoctl volume delete shop/db/${uuidOf(spare.instanceId).slice(0, 8)}`);
  const leaving = [...db.view.instancesOf(DB).values()].filter(({ id }) => id === db.member(0).instanceId);
  const app = db.view.apps.get(DB) ?? expect.unreachable();
  expect(findMissingMember(db.view, app, leaving, db.world.unixMs)).toMatch(/^db-2, which has no agent/);
  db.wipe(spare.instanceId);
  db.world.run(60);
  expect(db.members['db-2']?.agentId).toBe(spare.place.agentId);
});

it('restores a lost member on another agent while the others run, and never starts on its returning disk', () => {
  const db = new DataScenario();
  const { members } = db;
  const { instanceId: insteadOf, place } = db.member(0);
  const agentId = db.freeAgentId;
  db.world.markGone(place.agentId);
  db.rest();
  const volume = db.importOn(agentId, { insteadOf });
  db.world.moveDisk(place.agentId, 'a5');
  db.rest();
  expect(db.members).toEqual({ ...members, 'db-0': expect.objectContaining({ agentId, volume }) });
});

it('gives an import into a new cluster the index that is named, or else that of its archive if it is free', () => {
  const db = new DataScenario({ instances: 0 });
  const data = { 'db-2': db.importOn('a1', {}, 2), 'db-1': db.importOn('a2', { memberIndex: 1 }, 0) };
  expect(db.create('a3', { memberIndex: 1 })).toMatchObject(refusal('member 1 already has volumes on a2'));
  const last = db.importOn('a3', {}, 2);
  db.change({ instances: 3 });
  expect(db.data).toEqual({ ...data, 'db-0': last });
});

it('ranks the backup of a member by its index, even if its volume is the youngest', () => {
  const db = new DataScenario();
  db.wipe(db.member(0).instanceId);
  db.rest();
  db.deploy({ ...project([dbService()]), backup: { secret: 'shop/backup' } });
  const ranks = [...listBackupPlans(db.world.core.jobs)].map(([, { rank, volumes }]) => [`db-${rank}`, volumes[0]?.id]);
  expect(Object.fromEntries(ranks)).toEqual(db.data);
  db.change({ instances: 2 });
  db.change({ instances: 0 });
  expect([...findSurplusCopies(db.view, DB)]).toEqual([[db.member(2).instanceId, 'newer']]);
});

it('grows the volume of a member, whose reservation has an additional label', () => {
  const db = new DataScenario();
  const { container } = db.view.apps.get(DB)?.spec ?? expect.unreachable();
  db.change({ container: JSON.parse(JSON.stringify(container).replace('"size":10', '"size":20')) });
  expect(db.view.reservationsOf(DB).map(({ volumes }) => volumes?.[0]?.size)).toEqual([20, 20, 20]);
});

describe.each([
  ['in a project', true],
  ['outside a project', false],
])('a member %s', (_where, isProject) => {
  it('keeps its index in an orphan after a snapshot restore, and does not start empty beside it', async () => {
    const db = new DataScenario({}, isProject);
    const { world } = db;
    world.clusterId = 'first';
    db.takeOver();
    const snapshot = new Map(world.stored);
    const { instanceId, place } = db.member(1);
    const agentId = db.freeAgentId;
    db.change({ instances: 0 });
    db.importOn(agentId, { insteadOf: instanceId });
    db.wipe(instanceId);
    db.change({ instances: 3 });
    world.stored.clear();
    for (const [key, record] of snapshot) world.stored.set(key, record);
    world.clusterId = 'second';
    world.restoreCount++;
    db.takeOver();
    // A project starts no task with data until it is deployed again.
    if (isProject) db.request({ action: 'deploy', spec: project([dbService()]), prune: [], isStopped: false });
    db.wipe(instanceId);
    db.rest();
    expect(db.members['db-1']).toBeUndefined();
    expect((await db.listRows()).filter(({ state }) => state === 'orphaned')).toMatchObject([
      { agentId, memberIndex: 1, isNamedByIndex: false },
    ]);
    const volume = db.importOn(place.agentId, {}, 1);
    db.rest();
    expect([db.member(1).place.volumes?.[0]?.id, db.data['db-1']]).toEqual([volume, volume]);
  });

  it('cannot be deleted or moved while its agent is silent, even after a scale-down', () => {
    const db = new DataScenario({}, isProject);
    const { members } = db;
    const { instanceId, place } = db.member(2);
    db.disconnect(place.agentId);
    db.takeOver();
    for (const instances of [2, 3]) db.change({ instances });
    expect(db.wipe(instanceId)).toMatchObject(refusal(`mesoctl agent gone ${place.agentId}`));
    expect(db.create(db.freeAgentId, { insteadOf: instanceId })).toMatchObject(refusal('shop/db/2 may still run'));
    db.rest();
    expect(db.members).toEqual(members);
  });
});

it('keeps the index of a deleted volume until its agent, which fell silent meanwhile, is gone', () => {
  const db = new DataScenario();
  const { instanceId, place } = db.member(1);
  const before = db.members['db-1'];
  db.world.cluster.loseAgent(place.agentId, 'unreachable');
  expect(db.wipe(instanceId)).toEqual({ type: 'done' });
  db.world.tellOf(place.agentId, { isAway: true });
  db.rest();
  expect(db.launched.size).toBe(3);
  db.world.markGone(place.agentId);
  db.rest();
  expect(db.members['db-1']).toMatchObject({ volume: expect.not.stringMatching(before?.volume ?? '') });
});

it('kills and scales only the member with the highest index', () => {
  const db = new DataScenario();
  const kill = (index: number) =>
    db.ask({ type: 'kill', instances: [db.member(index).instanceId], scale: true, wipe: false, force: true });
  expect(kill(0)).toMatchObject(refusal('the members with the highest indexes'));
  expect(kill(2)).toMatchObject({ type: 'deployed' });
  db.rest();
  expect(Object.keys(db.members).sort()).toEqual(['db-0', 'db-1']);
});
