/** The run limit `runs_only` in the master's core, and the events that publish run limits. */
import { expect, it } from 'vitest';
import type { Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import type { RunLimits } from '../../../src/wire/gen/mesoctl-claims.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem, Harness } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

const ANN: Caller = { proof: 'token', principal: 'ann', level: 'operate', roles: ['lab', 'lab/%', 'lab2'] };
const LAB: RunLimits = { role: 'lab', runs_only: true };
const REFUSAL = 'accepts only runs from ann';

function subscribe(role: string, caller: Caller, limits: readonly RunLimits[]) {
  const harness = new Harness({ allocator: realAllocator() });
  harness.send({ kind: 'run-limits', limits });
  const agent = harness.agent().register();
  const scheduler = harness.scheduler({ role, principal: 'ann', failover_timeout: 1e6 });
  scheduler.caller = caller;
  scheduler.subscribe();
  harness.settle();
  return { agent, harness, scheduler };
}

it.each<[string, string, Partial<Caller>, RunLimits[], boolean]>([
  ['a bound account', 'lab', {}, [LAB], true],
  ['a bound account in a subrole', 'lab/x', {}, [LAB], true],
  ['an account that is bound only to a user', 'lab', { roles: undefined, runAs: ['ann'] }, [LAB], true],
  ['an account that alone has the limit', 'lab', {}, [{ ...LAB, account: 'ann' }], true],
  [
    "an account with a colleague's exemption",
    'lab',
    {},
    [LAB, { role: 'lab', account: 'bob', runs_only: false }],
    true,
  ],
  ['an exempt account', 'lab', {}, [LAB, { role: 'lab', account: 'ann', runs_only: false }], false],
  ['an unbound account', 'lab', { roles: undefined }, [LAB], false],
  ['a role with a similar name', 'lab2', {}, [LAB], false],
  ['a role with other run limits', 'lab', {}, [{ role: 'lab', max_priority: 9 }], false],
])('decides on the subscription of %s', (_, role, caller, limits, isRefused) => {
  const [first] = subscribe(role, { ...ANN, ...caller }, limits).scheduler.history;
  expect(first).toMatchObject(
    isRefused ? { error: { message: expect.stringContaining(REFUSAL) } } : { type: 'SUBSCRIBED' },
  );
});

it('lets a framework from before the limit reconnect, but refuses its launches and claims', () => {
  const { agent, harness, scheduler } = subscribe('lab', ANN, []);
  harness.send({ kind: 'run-limits', limits: [LAB] });
  scheduler.subscribe();
  harness.settle();
  const offer = scheduler.takeOffer();
  scheduler.launch(offer, taskInfo(offer, 't'));
  expect(scheduler.lastUpdate).toMatchObject({ state: 'TASK_ERROR', message: expect.stringContaining(REFUSAL) });
  expect(agent.received('run_tasks')).toEqual([]);
  const claim = { framework_id: { value: scheduler.id }, role: 'lab', resources: cpusMem(1, 128) };
  expect(JSON.stringify(harness.extensionCall({ type: 'CLAIM', claim }, ANN))).toContain(REFUSAL);
});

it('refuses a framework that changes to the role', () => {
  const { scheduler } = subscribe('lab2', ANN, [LAB]);
  const update_framework = { framework_info: { ...scheduler.info, role: 'lab' } };
  expect(JSON.stringify(scheduler.call({ type: 'UPDATE_FRAMEWORK', update_framework }))).toContain(REFUSAL);
});

it.each<[string, Caller, string[]]>([
  ['an unbound', { ...ANN, roles: undefined }, ['bob (deleted 2027-01-01T00:00:00.000Z)']],
  ['a bound', ANN, []],
])('decides whether %s account receives the deleted accounts with the run limits', (_, caller, expected) => {
  const harness = new Harness({ approver: createApprover({ hasAccounts: true }) });
  harness.caller = caller;
  const watcher = harness.watch({ kinds: ['AGENTS'], run_limits: true });
  harness.send({ kind: 'run-limits', limits: [], deletedAccounts: ['bob (deleted 2027-01-01T00:00:00.000Z)'] });
  harness.settle();
  expect(watcher.last('RUN_LIMITS_UPDATED').deleted_accounts ?? []).toEqual(expected);
});
