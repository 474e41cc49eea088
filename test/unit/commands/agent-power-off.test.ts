/** Tests `agent gone` for an agent with network volumes, with and without `--powered-off`. */
import { expect, it, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { type ChangeAgentOptions, changeAgentState } from '../../../src/cli/cluster/agent/change-agent.js';
import type { VolumeReport, VolumesReport } from '../../../src/services/api/reports.js';
import { previewAgentChange } from '../../../src/views/operations/agents/agent-changer.js';
import { schemaErrors } from '../../harness/schemas.js';
import { agentOf, FakeCluster, PREFIX } from './support/fake-cluster.js';
import { FakeConsole } from './support/fake-console.js';

const ID = `${PREFIX}-S1`;
const MARK_GONE = { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: { value: ID } } };
const STRANDED: VolumeReport = {
  ...{ id: 'data', appId: '/shop:data', instanceId: 'data.instance-1', name: 'data', path: 'data', role: 'shop' },
  ...{ agentId: ID, host: 'node-1', state: 'in-use', storage: { className: 'cloud', state: 'stranded' } },
};

function setUp(agents = [agentOf(1, { state: 'UNREACHABLE' })], report: Partial<VolumesReport> = {}) {
  const cluster = new FakeCluster({ agents });
  const console = new FakeConsole({ canPrompt: true, answers: ['node-1'] });
  const session = { client: cluster, console, timeoutMs: 60_000, nowMs: () => 0 };
  const powerOff = vi.fn(async (id: string) => void cluster.calls.push({ powerOff: id } as never));
  const findScheduler = async () => ({
    powerOff,
    volumes: async () => ({ volumes: [STRANDED], mayPowerOff: true, ...report }),
  });
  const options = { reference: 'node-1', dryRun: false, json: false, yes: false, noInput: false, confirm: undefined };
  const run = (more: Partial<ChangeAgentOptions> = {}, isPoweredOff = true) =>
    changeAgentState(
      { kind: 'gone', powerOff: isPoweredOff ? { findScheduler } : undefined },
      { ...options, findScheduler, ...more },
      session,
    );
  return { cluster, console, findScheduler, powerOff, run, session };
}

it('releases nothing without the flag, and does not call network volumes lost', async () => {
  const { cluster, console, run } = setUp();
  expect(await run({}, false)).toBe(0);
  expect(cluster.calls).toEqual([MARK_GONE]);
  expect(console.stderr).toMatch(/stay stranded .*: shop:data\. .*--powered-off/);
  expect(console.stderr).not.toContain('lost');
});

it('states the risk, marks the agent gone, and then releases its volumes', async () => {
  const { cluster, console, run } = setUp();
  expect(await run()).toBe(0);
  expect(cluster.calls).toEqual([MARK_GONE, { powerOff: ID }]);
  expect(console.stderr).toContain('corrupts their data');
  expect(console.stderr).not.toContain('stranded');
  expect(console.stdout).toContain('gone, with its unreachable tasks, and released 1 volume\n');
});

it('changes nothing in a dry run', async () => {
  const { cluster, console, run } = setUp();
  await run({ dryRun: true, json: true });
  expect(cluster.calls).toEqual([]);
  expect(schemaErrors('agent-drain', JSON.parse(console.stdout))).toEqual([]);
  expect(JSON.parse(console.stdout).released_volumes).toEqual(['shop:data']);
});

it.each(['node-1', 'S1', ID])('finds a gone agent by %s, and leaves its namesake alone', async (reference) => {
  const { cluster, console, run } = setUp([agentOf(10, { hostname: 'node-1' })]);
  expect(await run({ reference })).toBe(0);
  expect(cluster.calls).toEqual([{ powerOff: ID }]);
  expect(console.stdout).toBe(`Released 1 volume of node-1 (${ID})\n`);
});

it('needs the ID if two agents with stranded volumes have the same host name', async () => {
  const { run } = setUp([], { volumes: [STRANDED, { ...STRANDED, agentId: `${PREFIX}-S2` }] });
  await expect(run()).rejects.toMatchObject({ code: 'AMBIGUOUS' });
});

it.each([
  ['a connected agent', 'ACTIVE', true, /still connected/],
  ['an earlier scheduler', 'UNREACHABLE', undefined, /earlier version/],
  ['a caller who is no administrator', 'UNREACHABLE', false, /level admin/],
] as const)('refuses %s before it marks the agent gone', async (_, state, mayPowerOff, message) => {
  const { cluster, run } = setUp([agentOf(1, { state })], { mayPowerOff });
  await expect(run()).rejects.toThrow(message);
  expect(cluster.calls).toEqual([]);
});

it('names the command to repeat if the release fails', async () => {
  const { powerOff, run } = setUp();
  powerOff.mockRejectedValue(new MesoError('NO_LEADER', 'no scheduler'));
  await expect(run()).rejects.toMatchObject({
    message: expect.stringContaining('is marked gone, but'),
    suggestions: [`mesoctl agent gone ${ID} --powered-off`],
  });
});

it('previews the same choice for the web UI', async () => {
  const { findScheduler, session } = setUp();
  const changer = { ...session, findScheduler: findScheduler as never, displayName: () => undefined };
  const plain = await previewAgentChange({ agentId: ID, kind: 'gone' }, changer);
  const poweredOff = await previewAgentChange({ agentId: ID, kind: 'gone', poweredOff: true }, changer);
  expect(plain).toMatchObject({ hasNetworkVolumes: true, warnings: [expect.stringContaining('stranded')] });
  expect([poweredOff.warnings, poweredOff.steps.at(-1)]).toEqual([[], expect.stringContaining('corrupts')]);
});
