/** The drains that wait in the background of the web UI and `top`, with a scripted master and scheduler. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import type { EvacuatedTask } from '../../../../src/services/api/reports.js';
import {
  AgentChanger,
  type AgentChangerSession,
  type ConfirmedAgentChange,
  previewAgentChange,
} from '../../../../src/views/operations/agents/agent-changer.js';
import { agentOf, FakeCluster } from '../../commands/support/fake-cluster.js';

function setUp() {
  const { agent_id } = agentOf(10);
  const agent = { ...agentOf(10, { usage: { agent_id, tasks: 1 } }) };
  const cluster = new FakeCluster({ agents: [agent] });
  const calls: string[] = [];
  cluster.call = async ({ type = '' }) => {
    calls.push(type);
    agent.state = type === 'REACTIVATE_AGENT' ? 'ACTIVE' : 'DEACTIVATED';
    return {};
  };
  const scheduler = {
    evacuate: async () => undefined,
    evacuation: async () => ({ tasks: [{ id: '/web', state: 'moving' }] as readonly EvacuatedTask[] }),
    powerOff: async () => undefined,
    volumes: async () => ({ volumes: [] }),
  };
  const exit = new AbortController();
  onTestFinished(() => exit.abort());
  const session: AgentChangerSession = {
    client: cluster,
    timeoutMs: 60_000,
    nowMs: () => 0,
    findScheduler: async () => scheduler,
    displayName: () => undefined,
    signal: exit.signal,
  };
  const changer = new AgentChanger();
  const start = (more: Partial<ConfirmedAgentChange> = {}) =>
    changer.start({ agentId: agent_id.value, kind: 'drain', acceptsUnmovedApps: false, ...more }, session);
  return {
    agent,
    calls,
    changer,
    cluster,
    exit,
    scheduler,
    session,
    start,
    drain: () => changer.drainOf(agent_id.value, 0),
  };
}

it('announces an outage only for apps that cannot move, or if the tasks are killed at once', async () => {
  const { agent, scheduler, session } = setUp();
  const request = { agentId: agent.agent_id.value, kind: 'drain' } as const;
  const moving = await previewAgentChange(request, session);
  expect(moving.outages).toEqual([]);
  expect(moving.steps.join()).toContain('stay available');
  const killing = await previewAgentChange({ ...request, now: true }, session);
  expect(killing.outages).toHaveLength(1);
  expect(killing.steps.join()).not.toContain('stay available');
  scheduler.evacuation = async () => ({
    tasks: [
      { id: '/shop/db', state: 'staying', reason: 'persistent-volumes' },
      { id: '/logs', state: 'staying', reason: 'all-agents' },
    ],
  });
  expect((await previewAgentChange(request, session)).outages).toEqual([
    'shop/db will be down until the agent is reactivated, unless it also has instances elsewhere.',
  ]);
});

it('does not kill apps that cannot be moved, unless the user has seen that warning', async () => {
  const { calls, scheduler, start } = setUp();
  scheduler.evacuation = () => Promise.reject(new MesoError('TIMEOUT', 'no response'));
  await expect(start().accepted).rejects.toMatchObject({ code: 'REFUSED' });
  expect(calls).toEqual([]);
  await start({ acceptsUnmovedApps: true }).accepted;
  expect(calls).toEqual(['DRAIN_AGENT']);
});

it('ends a waiting drain at a reactivation, even if the agent is deactivated again at once', async () => {
  const { calls, changer, start } = setUp();
  const first = start();
  await first.accepted;
  await start({ kind: 'reactivate' }).accepted;
  expect(changer.waiting).toEqual([]);
  await start({ kind: 'deactivate' }).accepted;
  await first.ended;
  expect(calls).not.toContain('DRAIN_AGENT');
});

it('replaces a waiting drain with a later one, but not with a refused one', async () => {
  const { calls, changer, cluster, start } = setUp();
  const first = start();
  await first.accepted;
  await start({ deadline: '1h' }).accepted;
  await first.ended;
  cluster.validateCall = () => Promise.reject(new MesoError('NOT_ALLOWED', 'denied'));
  await expect(start().accepted).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  expect(changer.waiting).toMatchObject([{ deadlineAtMs: 3_600_000 }]);
  expect(calls).not.toContain('DRAIN_AGENT');
});

it('records why a drain failed, and does not drain when the process exits', async () => {
  const { calls, drain, exit, scheduler, start } = setUp();
  const { evacuation } = scheduler;
  const first = start();
  await first.accepted;
  scheduler.evacuation = () => Promise.reject(new MesoError('NOT_AUTHENTICATED', 'the session has ended'));
  await first.ended;
  expect(drain()?.end).toMatchObject({ state: 'failed', error: { code: 'NOT_AUTHENTICATED' } });

  scheduler.evacuation = evacuation;
  const second = start();
  await vi.waitFor(() => expect(drain()).toMatchObject({ awaited: [{ id: '/web' }] }));
  await second.accepted;
  exit.abort();
  await second.ended;
  expect(calls).not.toContain('DRAIN_AGENT');
});

it('does not mistake an agent for a removed one whose ID is a prefix of its own', async () => {
  const { agent, calls, start } = setUp();
  const agentId = agent.agent_id.value.slice(0, -1);
  await expect(start({ agentId, now: true }).accepted).rejects.toMatchObject({ code: 'NOT_FOUND' });
  expect(calls).toEqual([]);
});
