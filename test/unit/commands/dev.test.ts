/** Tests the input validation and progress messages of `mesoctl dev --local --fault`. */
import { describe, expect, it } from 'vitest';
import { parseFaults } from '../../../src/cli/tools/dev/fault-plan.js';
import { startFaultInjection } from '../../../src/cli/tools/dev/run-faults.js';
import { validateLocalCommand } from '../../../src/cli/tools/dev/run-local.js';
import type { DevFaultInjector } from '../../../src/daemon/dev/dev-faults.js';

const TASK = { words: ['true'], cpus: '0.1', mem: '256', disk: '0', env: ['A=b'], role: '*' };

describe('planned faults', () => {
  it('are sorted by time and may repeat', () => {
    const plan = parseFaults('leader@10s, agent@1m,rescind@500ms,agent@0s');
    expect(plan.map(({ atMs, kind }) => [kind, atMs])).toEqual([
      ['agent', 0],
      ['rescind', 500],
      ['leader', 10_000],
      ['agent', 60_000],
    ]);
  });

  it.each([
    ['disk@10s', /"disk@10s": expected one of leader, agent, rescind/],
    ['leader', /invalid fault "leader": expected leader@TIME, as in leader@10s/],
    ['leader@soon', /leader@10s/],
    ['agent@1s@2s', /agent@10s/],
    ['', /--fault/],
  ])('%j is refused', (text, message) => {
    expect(() => parseFaults(text)).toThrow(message);
  });

  it('are reported when they are injected, when they fail, and when the run stops first', async () => {
    const said: string[] = [];
    const faults = {
      rescindOffers: () => Promise.resolve(),
      replaceLeader: () => Promise.reject(new Error('no room')),
    } as unknown as DevFaultInjector;
    const run = startFaultInjection(parseFaults('rescind@0s,leader@20ms,agent@1h'), faults, (line) => said.push(line));
    await expect.poll(() => said).toHaveLength(3);
    run.stop();
    const lines = said.map((line) => line.replace(/^after \S+: /, ''));
    expect(lines).toEqual([
      'all offers were rescinded',
      'killing the leading master',
      'failed to inject leader@20ms: no room',
      'finished before injecting agent@1h',
    ]);
  });
});

describe('a local command', () => {
  it('is required and rejects flags that apply only to tasks', () => {
    expect(() => validateLocalCommand(undefined)).toThrow(/nothing to run/);
    expect(() => validateLocalCommand({ ...TASK, mem: '1G', health: { tcp: '80' } })).toThrow(
      /^--mem, --health-\*: not supported with --local/,
    );
    expect(() => validateLocalCommand({ ...TASK, health: { tcp: undefined } })).not.toThrow();
  });
});
