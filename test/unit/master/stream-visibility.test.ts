// Tests what a caller with restricted visibility sees on the operator stream and the extension's watch stream.
import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { filterCluster } from '../../../src/daemon/master/core/read/filtered-cluster.js';
import { findEntities } from '../../../src/daemon/master/core/read/find.js';
import { describeFrameworkCallLog } from '../../../src/daemon/master/core/read/framework-calls.js';
import { ViewAuthorizer } from '../../../src/daemon/master/core/validation/view-authorizer.js';
import type { Caller } from '../../../src/security/caller.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import type { Approver } from '../../../src/security/rules/approver.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness, resource } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';
import { getState } from './support/reference-state.js';

const ACCOUNTS = createApprover({ hasAccounts: true });
const caller = (principal: string, level: Caller['level']): Caller => ({ proof: 'token', principal, level });
const VIC = caller('vic', 'view');
const ONE = caller('one', 'framework');
const TWO = caller('two', 'framework');

/** Creates two frameworks, each with a task on its own agent. `watch` is called first, on the empty cluster. */
function twoFrameworks(approver: Approver, watch: (harness: Harness) => void = () => undefined) {
  const harness = new Harness({ approver, allocator: realAllocator(), stepBudget: 1 });
  watch(harness);
  const schedulers = [ONE, TWO].map((who) => {
    harness.agent({ hostname: who.principal, resources: [resource('cpus', 1), resource('mem', 128)] }).register();
    const scheduler = harness.scheduler({ name: who.principal });
    scheduler.caller = who;
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, `task-of-${who.principal}`));
    // Leave the next agent to the other framework.
    scheduler.call({ type: 'SUPPRESS' });
    return scheduler;
  });
  return { harness, schedulers };
}

function seenBy(who: Caller, harness: Harness, approver: Approver) {
  const { view } = harness.core;
  return filterCluster(view, new ViewAuthorizer(approver, who, view));
}

describe('a framework account', () => {
  it('sees all agents, but only its own tasks and frameworks', () => {
    const { harness, schedulers } = twoFrameworks(ACCOUNTS);
    const view = seenBy(ONE, harness, ACCOUNTS);
    const state = getState(view);
    expect(state.get_tasks?.tasks?.map(({ name }) => name)).toEqual(['task-of-one']);
    expect(state.get_frameworks?.frameworks?.map(({ framework_info }) => framework_info.name)).toEqual(['one']);
    expect(state.get_agents?.agents?.map(({ agent_info }) => agent_info.hostname)).toEqual(['one', 'two']);
    expect(Array.from(view.agents.values(), ({ tasks }) => [...tasks].length)).toEqual([1, 0]);
    expect(Array.from(view.agents.values(), ({ allocations }) => allocations.size)).toEqual([1, 0]);
    const [one, two] = schedulers.map(({ id }) => describeFrameworkCallLog(view, id));
    expect([one === undefined, two === undefined]).toEqual([false, true]);
  });

  it('finds only its own refused launches', () => {
    const { harness, schedulers } = twoFrameworks(ACCOUNTS);
    harness.agent({ hostname: 'three', resources: [resource('cpus', 1), resource('mem', 128)] }).register();
    for (const scheduler of schedulers.slice(0, 1)) {
      scheduler.call({ type: 'REVIVE' });
      harness.advance(1000);
      const offer = scheduler.takeOffer();
      scheduler.launch(offer, taskInfo(offer, 'invalid', { command: undefined }));
    }
    const stateFor = (who: Caller) =>
      findEntities(seenBy(who, harness, ACCOUNTS), { kind: 'TASKS', reference: 'invalid' }).refused_launch?.state;
    expect([ONE, TWO].map(stateFor)).toEqual(['TASK_ERROR', undefined]);
  });

  it('receives only its own task and framework events on the operator stream', () => {
    const events = new Map<Caller, readonly { readonly type?: string }[]>();
    twoFrameworks(ACCOUNTS, (harness) => {
      for (const who of [ONE, VIC]) {
        harness.caller = who;
        events.set(who, harness.operator().events);
      }
    });
    const typesOf = (who: Caller) =>
      (events.get(who) ?? []).map(({ type }) => type).filter((type) => type !== 'SUBSCRIBED' && type !== 'HEARTBEAT');
    const ofOne = ['AGENT_ADDED', 'FRAMEWORK_ADDED', 'TASK_ADDED'];
    expect(typesOf(VIC)).toEqual([...ofOne, ...ofOne]);
    expect(typesOf(ONE)).toEqual([...ofOne, 'AGENT_ADDED']);
  });

  it('receives a filtered snapshot and filtered events on the watch stream', () => {
    const { harness, schedulers } = twoFrameworks(ACCOUNTS);
    const [one, two] = schedulers;
    harness.caller = ONE;
    const watcher = harness.watch();
    expect(watcher.last('SUBSCRIBED').subscribed).toMatchObject({ partial: true });
    expect(Array.from(watcher.tasks.values(), ({ name }) => name)).toEqual(['task-of-one']);
    expect([...watcher.frameworks.keys()]).toEqual([one?.id]);
    expect(Array.from(watcher.agents.values(), ({ hostname, usage }) => [hostname, usage?.tasks])).toEqual([
      ['one', 1],
      ['two', 0],
    ]);
    const heard = watcher.events.length;
    two?.call({ type: 'TEARDOWN' });
    harness.advance(3_000);
    expect(JSON.stringify(watcher.events)).not.toContain(two?.id);
    expect(new Set(watcher.types().slice(heard))).toEqual(
      new Set(['HEARTBEAT', 'AGENTS_USED', 'ROLES_UPDATED', 'COUNTED']),
    );
    expect(watcher.counts?.tasks_killed).toBe(0);
    one?.call({ type: 'TEARDOWN' });
    harness.advance(3_000);
    expect(Array.from(watcher.tasks.values(), ({ state }) => state)).toEqual(['TASK_KILLED']);
    expect(watcher.counts?.tasks_killed).toBe(1);
  });
});

describe('an account that is restricted to a role', () => {
  const ANN: Caller = { ...VIC, principal: 'ann', level: 'operate', roles: ['web'] };
  const MULTI = { capabilities: [{ type: 'MULTI_ROLE' as const }] };

  function withTask(roles: string[]) {
    const harness = new Harness({ approver: ACCOUNTS, allocator: realAllocator(), stepBudget: 1 });
    harness.agent({ resources: [resource('cpus', 2), resource('mem', 256)] }).register();
    const scheduler = harness.scheduler({ ...MULTI, roles });
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 'a', { resources: [resource('cpus', 1), resource('mem', 128)] }));
    harness.caller = ANN;
    return { harness, scheduler, watcher: harness.watch() };
  }

  const moveTo = (scheduler: ReturnType<Harness['scheduler']>, roles: string[]) => {
    scheduler.info = { ...scheduler.info, roles };
    scheduler.call({ type: 'UPDATE_FRAMEWORK', update_framework: { framework_info: scheduler.info } });
  };

  it('keeps seeing its tasks when their framework gains or drops roles', () => {
    const { scheduler, watcher } = withTask(['web']);
    expect(watcher.last('SUBSCRIBED').subscribed?.roles).toEqual(['web']);
    for (const roles of [['web', 'db'], ['db'], ['web']]) {
      moveTo(scheduler, roles);
      expect([watcher.isSynced, watcher.frameworks.size, watcher.tasks.size]).toEqual([true, 1, 1]);
    }
  });

  it("never sees another role's task, even when the framework has only its own role left", () => {
    const { harness, scheduler, watcher } = withTask(['db']);
    expect(watcher.frameworks.size).toBe(0);
    for (const roles of [['web', 'db'], ['web']]) {
      moveTo(scheduler, roles);
      harness.advance(2_000);
      expect([watcher.isSynced, watcher.frameworks.size, watcher.tasks.size]).toEqual([true, 1, 0]);
      const view = seenBy(ANN, harness, ACCOUNTS);
      expect(inspect(getState(view), { depth: null })).not.toContain("'db'");
      expect(describeFrameworkCallLog(view, scheduler.id)?.calls).toEqual([]);
      expect(view.frameworks.get(scheduler.id)?.allocatedTally.cpus).toBe(0);
    }
    expect(watcher.last('HEARTBEAT').type).toBe('HEARTBEAT');
  });

  it('receives a complete new snapshot after a visibility change, even if it reads slowly', () => {
    const { harness, scheduler } = withTask(['db']);
    const slow = harness.watch({}, 1);
    expect(slow.isSynced).toBe(false);
    moveTo(scheduler, ['web']);
    harness.catchUp(slow);
    expect([slow.isSynced, slow.frameworks.size]).toEqual([true, 1]);
    expect(slow.types().filter((type) => type === 'SNAPSHOT_END')).toHaveLength(1);
  });

  it('shares watch events only with watchers that have the same visibility', () => {
    const { harness, scheduler } = withTask(['web']);
    harness.watch({ kinds: ['TASKS'] });
    harness.caller = { ...ANN, principal: 'bob' };
    harness.watch();
    harness.caller = VIC;
    harness.watch();
    harness.effects.length = 0;
    scheduler.call({ type: 'TEARDOWN' });
    const told = harness.effects.filter(
      (effect) => effect.kind === 'watch-event' && effect.event.type === 'TASKS_UPDATED',
    );
    const sizes = told.map((effect) => (effect.kind === 'watch-event' ? effect.connectionIds.length : 0));
    expect(sizes.sort()).toEqual([1, 1, 2]);
  });
});

it('agent resources omit reservations of roles that the caller may not view', () => {
  const acls = parseAcls({
    view_roles: [{ principals: { type: 'ANY' }, roles: { values: ['*', 'web'] } }],
    permissive: false,
    register_agents: [{ principals: { type: 'ANY' }, agents: { type: 'ANY' } }],
    reserve_resources: [{ principals: { type: 'ANY' }, roles: { type: 'ANY' } }],
  });
  if (isRejection(acls)) throw new Error(acls.message);
  const approver = createApprover({ acls, hasAccounts: false });
  const harness = new Harness({ approver });
  const reserved = (role: string, value: number) => ({
    ...resource('cpus', value),
    reservations: [{ type: 'STATIC' as const, role }],
  });
  harness.agent({ resources: [resource('cpus', 1), reserved('web', 2), reserved('db', 4)] }).register();
  const [agent] = getState(seenBy(VIC, harness, approver)).get_agents?.agents ?? [];
  const sum = (resources: typeof agent extends undefined ? never : NonNullable<typeof agent>['total_resources'] = []) =>
    resources.reduce((all, { scalar }) => all + (scalar?.value ?? 0), 0);
  expect([sum(agent?.total_resources), sum(agent?.agent_info.resources)]).toEqual([3, 3]);
});
