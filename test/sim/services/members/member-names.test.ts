/** `db-0` leads to that member from its placement until its task exits. */
import { expect, it } from 'vitest';
import { buildScope } from '../../../../src/services/core/read/build-scope.js';
import { findScopeConflict } from '../../../../src/services/core/validation/scope-conflicts.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { effectiveRolloutPolicy } from '../../../../src/services/spec/app-traits.js';
import { validateScope } from '../../../../src/wire/validation/scope-call.js';
import { ROLE } from '../reserving-cluster.js';
import { DB, dbService, IndexScenario } from './index-scenario.js';

const DRAINING = { ...effectiveRolloutPolicy(dbService().spec as AppSpec), drainSeconds: 20 };

const scopeOf = ({ view }: IndexScenario) => buildScope(view, { role: ROLE, name: 'shop' }).scope;

/** Returns the address and the backends' task ids of each name. */
function namesOf(db: IndexScenario) {
  const entries = (scopeOf(db).services ?? []).map(({ address, names = [], ports = [] }) => [
    names.join(),
    { address, tasks: ports.flatMap(({ backends = [] }) => backends.map(({ task_id }) => task_id)) },
  ]);
  return Object.fromEntries(entries);
}

it('leads to each member under its own address, and resolves the name of one that has no agent', () => {
  const db = new IndexScenario();
  db.change({ instances: 5 });
  const names = namesOf(db);
  for (const name of ['db-0', 'db-1', 'db-2', 'db-3']) expect(names[name].tasks).toEqual([db.members[name]?.taskId]);
  expect([names['db-4'].tasks, names.db.tasks.length]).toEqual([[], 4]);
  expect(new Set(scopeOf(db).services?.map(({ address }) => address)).size).toBe(6);
  expect(validateScope(scopeOf(db))).toBeUndefined();
});

it('leads to a member whose task has not started, unlike the name of the service', () => {
  const db = new IndexScenario();
  db.submit({ instances: 4 });
  db.world.advance(5000);
  const taskId = db.members['db-3']?.taskId ?? '';
  expect(db.world.cluster.tasks.get(taskId)?.state).toBe('TASK_STAGING');
  expect([namesOf(db)['db-3'].tasks, namesOf(db).db.tasks.length]).toEqual([[taskId], 3]);
});

it('leads to a member that a scale-down stops until its task exits, and keeps its address', () => {
  const db = new IndexScenario({ rollout: DRAINING });
  const before = namesOf(db);
  db.submit({ instances: 2 });
  expect([namesOf(db)['db-2'], namesOf(db).db.tasks.length]).toEqual([before['db-2'], 2]);
  db.rest();
  db.takeOver();
  expect(namesOf(db)['db-2']).toEqual({ ...before['db-2'], tasks: [] });
  db.wipe(db.member(2).instanceId);
  db.rest();
  expect(Object.keys(namesOf(db))).toEqual(['db', 'db-0', 'db-1']);
});

it('keeps leading to an unreachable member, also after a takeover', () => {
  const db = new IndexScenario();
  const before = namesOf(db);
  db.world.cluster.loseAgent(db.member(1).place.agentId, 'unreachable');
  db.rest();
  db.takeOver();
  expect(namesOf(db)).toEqual({ ...before, db: expect.anything() });
});

it('leads to the tasks that started before the app had members', () => {
  const db = new IndexScenario({ env: {}, hasMembers: undefined, instances: 1 });
  const { tasks } = namesOf(db).db;
  db.submit({ cmd: 'serve again', hasMembers: true, rollout: DRAINING });
  expect([tasks.length, namesOf(db)['db-0'].tasks]).toEqual([1, tasks]);
});

it('refuses the name of a member for another app, and more addresses than a scope can have', () => {
  const { view } = new IndexScenario();
  const conflictOf = (...specs: Partial<AppSpec>[]) =>
    findScopeConflict(
      view.apps,
      specs.map((given) => ({ id: given.id ?? DB, spec: dbService(given).spec as AppSpec, basedOn: null })),
    );
  expect(conflictOf({ id: '/shop/db-2', hasMembers: undefined })).toContain('would have the name "db-2"');
  expect(conflictOf({ id: '/shop/db-3', hasMembers: undefined })).toBeUndefined();
  expect(conflictOf({ id: '/shop/db-3', hasMembers: undefined }, { instances: 4 })).toContain('"db-3"');
  const many = Array.from({ length: 20 }, (_, i) => ({ id: `/shop/s${i}`, instances: 25, container: undefined }));
  expect(conflictOf(...many)).toContain('524 addresses');
});

it('keeps the address of a member that was never ready until its agent has re-registered after a takeover', () => {
  const db = new IndexScenario();
  db.submit({ instances: 4 });
  db.world.advance(5000);
  const before = namesOf(db)['db-3'];
  db.world.tellOf(db.member(3).place.agentId, { isAway: true, isRecovered: true });
  db.world.restart();
  db.world.settle();
  expect([before.tasks.length, namesOf(db)['db-3']]).toEqual([1, before]);
});
