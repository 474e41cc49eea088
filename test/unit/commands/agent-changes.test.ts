/** Tests the prompts, calls and output of `agent drain`, `deactivate`, `reactivate` and `gone`. */
import { describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { type ChangeAgentOptions, changeAgentState } from '../../../src/cli/cluster/agent/change-agent.js';
import type { AgentStateChange } from '../../../src/views/operations/agents/agent-change.js';
import { schemaErrors } from '../../harness/schemas.js';
import { agentOf, FakeCluster, type FakeClusterState, frameworkOf, PREFIX, taskOf } from './support/fake-cluster.js';
import { FakeConsole, type FakeConsoleOptions } from './support/fake-console.js';

const ID = `${PREFIX}-S1`;
const NAME = `node-1 (${ID})`;
const OPTIONS: ChangeAgentOptions = {
  reference: 'node-1',
  dryRun: false,
  json: false,
  yes: false,
  noInput: false,
  confirm: undefined,
};
const DRAIN: AgentStateChange = { kind: 'drain', maxGraceMs: undefined, markGone: false };

function setUp(options: FakeConsoleOptions = {}, tasks = 3, things: FakeClusterState = {}) {
  const usage = { agent_id: { value: ID }, tasks };
  const cluster = new FakeCluster({ agents: [agentOf(1, { usage }), agentOf(2)], ...things });
  const console = new FakeConsole(options);
  const session = { client: cluster, console, timeoutMs: 300, nowMs: Date.now };
  const run = (change: AgentStateChange, more: Partial<ChangeAgentOptions> = {}) =>
    changeAgentState(change, { ...OPTIONS, ...more }, session);
  return { cluster, console, run };
}

describe('marking an agent gone', () => {
  const volumeOn = (agentId: string, name: string) => {
    const ids = { id: name, appId: `/shop:${name}`, instanceId: `${name}.instance-1` };
    return { ...ids, agentId, name, host: 'node', path: name, role: 'shop', state: 'in-use' } as const;
  };
  const volumes = async () => ({ volumes: [volumeOn(ID, 'data'), volumeOn(`${PREFIX}-S2`, 'pages')] });

  it.each([{ kind: 'gone' } as const, { ...DRAIN, markGone: true }])('names its volumes: $kind', async (change) => {
    const { console, run } = setUp({}, 0);
    await run(change, { dryRun: true, findScheduler: async () => ({ volumes }) });
    expect(console.stderr).toContain('unless its disk returns: shop:data. ');
  });

  it('works without the scheduler, and does not say that an unreachable agent has no tasks', async () => {
    const { console, run } = setUp({}, 0, { agents: [agentOf(1, { state: 'UNREACHABLE' })] });
    const findScheduler = () => Promise.reject(new MesoError('TIMEOUT', 'no response'));
    expect(await run({ kind: 'gone' }, { confirm: 'node-1', findScheduler })).toBe(0);
    expect(console.stderr).toContain('cannot check the agent for volumes');
    expect(console.stdout).toBe(`Marked ${NAME} gone, with its unreachable tasks\n`);
  });
});

describe('agent drain', () => {
  it('prompts with the number of tasks to kill, then drains', async () => {
    const { cluster, console, run } = setUp({ canPrompt: true, answers: ['y'] });
    expect(await run({ ...DRAIN, maxGraceMs: 90_500 })).toBe(0);
    expect(console.stderr).toBe(`  3 tasks will be killed\nDrain ${NAME} on prod? [y/N] `);
    const max_grace_period = { seconds: 90, nanos: 500_000_000 };
    const drain_agent = { agent_id: { value: ID }, max_grace_period, mark_gone: false };
    expect(cluster.calls).toEqual([{ type: 'DRAIN_AGENT', drain_agent }]);
    expect(console.stdout).toBe(`Draining ${NAME}: 3 tasks left\n`);
  });

  it('does not prompt for an idle agent or with --yes', async () => {
    const idle = setUp({}, 0);
    expect(await idle.run(DRAIN)).toBe(0);
    expect(idle.console.stdout).toBe(`Draining ${NAME}: no tasks left\n`);
    const busy = setUp();
    expect(await busy.run(DRAIN, { yes: true })).toBe(0);
    expect(busy.cluster.calls).toHaveLength(1);
  });

  it('does nothing if the user declines, in a dry run, or with --no-input', async () => {
    const { cluster, console, run } = setUp({ canPrompt: true, answers: ['n'] });
    expect(await run(DRAIN)).toBe(1);
    expect(await run(DRAIN, { dryRun: true })).toBe(0);
    expect(console.stdout).toBe(`would drain ${NAME}, kill 3 tasks\n`);
    expect(cluster.checks).toMatchObject([{ type: 'DRAIN_AGENT', drain_agent: { agent_id: { value: ID } } }]);
    await expect(run(DRAIN, { noInput: true })).rejects.toMatchObject({ code: 'BAD_INPUT' });
    expect(cluster.calls).toEqual([]);
  });

  it("reports the master's rejection in a dry run", async () => {
    const { cluster, run } = setUp();
    cluster.validateCall = () => Promise.reject(new MesoError('BAD_INPUT', 'm2:5050 refused CHECK: in the schedule'));
    await expect(run(DRAIN, { dryRun: true })).rejects.toMatchObject({ code: 'REFUSED' });
  });

  it('warns before the prompt and in a dry run if Singularity has tasks on the agent', async () => {
    const frameworks = [frameworkOf(1, { name: 'singularity-prod' }), frameworkOf(2, { name: 'marathon' })];
    const tasks = [
      taskOf('here'),
      taskOf('ended', { state: 'TASK_FINISHED' }),
      taskOf('elsewhere', { agent_id: { value: `${PREFIX}-S2` } }),
      taskOf('other', { framework_id: frameworkOf(2).framework_id }),
    ];
    const warning =
      /^mesoctl: warning: framework 'singularity-prod' has 1 task on this agent\. .*REASON_AGENT_DRAINING.*\n/;
    for (const dryRun of [false, true]) {
      const { console, run } = setUp({ canPrompt: true, answers: ['y'] }, 2, { frameworks, tasks });
      expect(await run(DRAIN, { dryRun })).toBe(0);
      expect(console.stderr).toMatch(warning);
    }
    const unaffected = setUp({}, 1, { frameworks, tasks: tasks.slice(1) });
    await unaffected.run(DRAIN, { yes: true });
    expect(unaffected.console.stderr).not.toContain('warning');
  });

  it("names other frameworks' tasks that fit on no other agent, with their executors", async () => {
    const usage = (number: number, cpus: number) => ({
      agent_id: agentOf(number).agent_id,
      tasks: 2,
      allocated: { cpus },
    });
    const agents = [
      agentOf(1, { usage: usage(1, 2.5) }),
      agentOf(2, { usage: usage(2, 1.9) }),
      agentOf(3, { state: 'DRAINED' }),
    ];
    const tasks = ['web', 'api'].map((name) => taskOf(name, { executor_id: { value: `thermos-${name}` } }));
    const { console, run } = setUp({}, 2, { agents, frameworks: [frameworkOf(1, { name: 'aurora' })], tasks });
    expect(await run(DRAIN, { dryRun: true })).toBe(0);
    expect(console.stderr).toContain("warning: no other agent has room now for 1 task of framework 'aurora': api.");
  });

  it('drains although the frameworks cannot be read', async () => {
    const { cluster, console, run } = setUp();
    cluster.watch = () => {
      throw new MesoError('REFUSED', 'not allowed');
    };
    expect(await run(DRAIN, { yes: true })).toBe(0);
    expect(console.stderr).toContain('cannot check which frameworks the drain affects: not allowed');
    expect(cluster.calls).toHaveLength(1);
  });

  it('requires the host name as confirmation with --mark-gone', async () => {
    const change = { ...DRAIN, markGone: true };
    const { cluster, console, run } = setUp({ canPrompt: true, answers: ['node-1'] });
    await expect(run(change, { yes: true })).rejects.toMatchObject({
      suggestions: ['--confirm node-1', expect.anything()],
    });
    expect(await run(change)).toBe(0);
    expect(console.stderr).toContain(`Drain and mark ${NAME} on prod gone?`);
    expect(console.stdout).toBe(`Draining ${NAME}: 3 tasks left; it will then be marked gone\n`);
    expect(cluster.calls).toMatchObject([{ drain_agent: { mark_gone: true } }]);
  });
});

describe('agent gone', () => {
  it('requires the host name, typed at the prompt or passed with --confirm', async () => {
    const { cluster, console, run } = setUp({ canPrompt: true, answers: ['node-2'] });
    expect(await run({ kind: 'gone' })).toBe(1);
    await expect(run({ kind: 'gone' }, { confirm: 'node-2' })).rejects.toMatchObject({ code: 'BAD_INPUT' });
    expect(cluster.calls).toEqual([]);
    expect(await run({ kind: 'gone' }, { confirm: 'node-1' })).toBe(0);
    expect(cluster.calls).toEqual([{ type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: { value: ID } } }]);
    expect(console.stdout).toBe(`Marked ${NAME} gone, with 3 tasks\n`);
  });
});

describe('agent deactivate and reactivate', () => {
  it('run without a confirmation prompt', async () => {
    const { cluster, console, run } = setUp();
    expect([await run({ kind: 'deactivate' }), await run({ kind: 'reactivate' })]).toEqual([0, 0]);
    expect(cluster.calls.map(({ type }) => type)).toEqual(['DEACTIVATE_AGENT', 'REACTIVATE_AGENT']);
    expect(console.stdout).toBe(
      `Deactivated ${NAME}: its resources are no longer offered; 3 tasks still running\nReactivated ${NAME}: its resources are offered again\n`,
    );
  });
});

describe('commands that change an agent', () => {
  it.each(['deactivate', 'reactivate', 'gone'] as const)('%s --json matches the schema', async (kind) => {
    const { console, run } = setUp();
    await run({ kind }, { json: true, confirm: 'node-1' });
    const result = JSON.parse(console.stdout);
    expect(schemaErrors('agent-drain', result)).toEqual([]);
    expect(result).toEqual({ id: ID, hostname: 'node-1', change: kind, tasks: 3, dry_run: false });
  });

  it('report a rejection by the master as REFUSED', async () => {
    const { cluster, run } = setUp();
    cluster.refusal = new MesoError('BAD_INPUT', 'm2:5050 refused REACTIVATE_AGENT: Agent is not deactivated');
    await expect(run({ kind: 'reactivate' })).rejects.toMatchObject({
      code: 'REFUSED',
      message: expect.stringContaining('is not deactivated'),
      suggestions: [`mesoctl agent show ${ID}`],
    });
  });

  it('report a lost response as OUTCOME_UNKNOWN', async () => {
    const { cluster, run } = setUp();
    cluster.refusal = new MesoError('OUTCOME_UNKNOWN', 'lost');
    await expect(run({ kind: 'deactivate' })).rejects.toMatchObject({
      code: 'OUTCOME_UNKNOWN',
      message: expect.stringContaining('may or may not have been applied'),
    });
  });

  it('send nothing for an unknown or ambiguous agent', async () => {
    const { cluster, run } = setUp();
    await expect(run({ kind: 'gone' }, { reference: 'node-9' })).rejects.toMatchObject({ code: 'NOT_FOUND' });
    await expect(run({ kind: 'gone' }, { reference: 'node-' })).rejects.toMatchObject({ code: 'AMBIGUOUS' });
    expect(cluster.calls).toEqual([]);
  });
});
