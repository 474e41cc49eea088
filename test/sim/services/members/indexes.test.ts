/** An index belongs to the data, and has at most one task. */
import { describe, expect, it } from 'vitest';
import { memberIndexOf } from '../../../../src/services/core/state/member-indexes.js';
import { DB, IndexScenario } from './index-scenario.js';

const namesOf = ({ members }: IndexScenario) => Object.keys(members).sort();

describe.each([
  ['in a project', true],
  ['outside a project', false],
])('an app with members %s', (_where, isProject) => {
  it('numbers its members from 0, and keeps each index with its volume across a takeover and an update', () => {
    const db = new IndexScenario({}, isProject);
    const { data, members } = db;
    expect(namesOf(db)).toEqual(['db-0', 'db-1', 'db-2']);
    db.takeOver();
    db.change({ cmd: 'serve again' });
    expect(db.data).toEqual(data);
    expect(db.members['db-1']?.taskId).not.toBe(members['db-1']?.taskId);
  });

  it('stops the highest indexes in a scale-down, and brings back their data lowest first', () => {
    const db = new IndexScenario({ killSelection: 'OLDEST_FIRST' }, isProject);
    const { data, members } = db;
    db.change({ instances: 1 });
    expect(db.members).toEqual({ 'db-0': members['db-0'] });
    db.change({ instances: 0 });
    db.takeOver();
    db.change({ instances: 2 });
    expect(db.data).toEqual({ 'db-0': data['db-0'], 'db-1': data['db-1'] });
    db.change({ instances: 4 });
    expect(db.data).toEqual({ ...data, 'db-3': expect.any(String) });
  });

  it('gives a freed index to a new volume instead of using a spare with a higher one', () => {
    const db = new IndexScenario({}, isProject);
    const { data } = db;
    db.change({ instances: 2 });
    db.wipe(db.member(0).instanceId);
    db.rest();
    expect(namesOf(db)).toEqual(['db-0', 'db-1']);
    expect(Object.values(data)).not.toContain(db.data['db-0']);
    expect(db.member(2).isSpare).toBe(true);
  });

  it('waits for a member whose agent is gone, and starts it empty with its index once its volume is deleted', () => {
    const db = new IndexScenario({}, isProject);
    const { data } = db;
    const { instanceId, place } = db.member(1);
    db.world.markGone(place.agentId);
    db.rest();
    db.takeOver();
    expect(namesOf(db)).toEqual(['db-0', 'db-2']);
    db.wipe(instanceId);
    db.rest();
    expect(db.data).toEqual({ ...data, 'db-1': expect.not.stringMatching(data['db-1'] ?? '') });
  });
});

it('reports the index of a member that has no agent yet', () => {
  const db = new IndexScenario();
  db.change({ instances: 6 });
  const indexes = [...db.view.instancesOf(DB).keys()].map((id) => memberIndexOf(db.view, id));
  expect([indexes.sort(), namesOf(db)]).toEqual([
    [0, 1, 2, 3, 4, 5],
    ['db-0', 'db-1', 'db-2', 'db-3'],
  ]);
});

describe('adopting members', () => {
  it('numbers the volumes by age without a restart, and keeps the numbers while the key is absent', () => {
    const db = new IndexScenario({ env: {}, hasMembers: undefined, instances: 1 });
    for (const instances of [2, 3, 2]) db.change({ instances });
    const { members } = db;
    const byAge = db.view.reservationsOf(DB).toSorted((a, b) => a.createdAt - b.createdAt);
    const indexes = () => byAge.map(({ instanceId }) => memberIndexOf(db.view, instanceId));
    db.change({ hasMembers: true });
    expect(indexes()).toEqual([0, 1, 2]);
    db.change({ hasMembers: undefined });
    expect(indexes()).toEqual([undefined, undefined, undefined]);
    db.change({ hasMembers: true });
    expect([indexes(), db.members]).toEqual([[0, 1, 2], members]);
  });

  it('restarts the tasks that started with an unreplaced placeholder', () => {
    const db = new IndexScenario({ hasMembers: undefined, instances: 2 });
    expect(namesOf(db)).toEqual(['db-{index}']);
    db.change({ hasMembers: true });
    expect(namesOf(db)).toEqual(['db-0', 'db-1']);
  });
});
