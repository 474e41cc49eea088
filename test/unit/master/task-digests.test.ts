import { expect, it } from 'vitest';
import { TASKS_PER_DIGEST_ANSWER } from '../../../src/daemon/master/core/limits.js';
import { parseTaskDigest } from '../../../src/wire/task-digests.js';
import type { FakeScheduler } from './support/fake-scheduler.js';
import { Harness } from './support/harness.js';
import { runningPair } from './support/scenarios.js';

function subscribe(harness: Harness, { info }: FakeScheduler) {
  const scheduler = harness.scheduler(info);
  scheduler.wantsDigests = true;
  scheduler.subscribe();
  return () => {
    scheduler.reconcile();
    harness.settle();
    return scheduler.events.splice(0).flatMap(({ message }) => (message ? [parseTaskDigest(message)] : []));
  };
}

it('groups the tasks of an agent by their health and addresses', () => {
  const { agent, harness, scheduler } = runningPair(['a', 'b', 'sick', 'own']);
  const network_infos = [{ ip_addresses: [{ ip_address: '10.1.2.3' }] }];
  agent.update('b', 'TASK_RUNNING', { container_status: { executor_pid: 7 } });
  agent.update('sick', 'TASK_RUNNING', { healthy: false });
  agent.update('own', 'TASK_RUNNING', { container_status: { network_infos } });
  const groups = [
    { task_ids: ['a', 'b'], status: { state: 'TASK_RUNNING', agent_id: { value: agent.id } } },
    { task_ids: ['sick'], status: { healthy: false } },
    { task_ids: ['own'], status: { container_status: { network_infos } } },
  ];
  expect(subscribe(harness, scheduler)()).toMatchObject([{ groups }, { end: {} }]);
});

it('names an agent as awaited, and then sends its digest once for each registration and stream', () => {
  const before = runningPair(['t'], { checkpoint: true, failover_timeout: 600 });
  const harness = new Harness({ store: before.harness.store, masterId: 'm2' });
  const reconcile = subscribe(harness, before.scheduler);
  expect(reconcile()).toEqual([{ end: { awaited_agent_ids: [before.agent.id] } }]);
  const answer = [{ groups: [{ task_ids: ['t'] }] }, { end: {} }];
  const agent = before.agent.moveTo(harness).reregister();
  expect(reconcile()).toMatchObject(answer);
  expect(reconcile()).toEqual([{ end: {} }]);
  harness.advance(1_000);
  agent.reregister();
  expect(reconcile()).toMatchObject(answer);
  expect(subscribe(harness, before.scheduler)()).toMatchObject(answer);
});

it('continues a long answer at the next call', () => {
  const { agent, harness: first, scheduler } = runningPair(['t'], { checkpoint: true, failover_timeout: 600 });
  for (const task of [...agent.tasks.values()])
    for (let i = 0; i < TASKS_PER_DIGEST_ANSWER; i++)
      agent.tasks.set(`t${i}`, { ...task, task_id: { value: `t${i}` } });
  const harness = new Harness({ store: first.store, masterId: 'm2' });
  agent.moveTo(harness).reregister();
  harness.agent({ hostname: 'second' }).register();
  const reconcile = subscribe(harness, scheduler);
  expect(reconcile().slice(1)).toEqual([{ has_more: true }]);
  expect(reconcile()).toEqual([{ end: {} }]);
});
