import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { type EmulateFlags, planEmulation, planScaleSweep } from '../../../src/cli/tools/emulate/emulation-plan.js';
import { DurationHistogram } from '../../../src/daemon/emulator/durations.js';
import { Workload } from '../../../src/daemon/emulator/workload.js';

const plan = (flags: Partial<EmulateFlags>, openFiles = 20_000) =>
  planEmulation({ words: [], masterArgs: [], ...flags }, openFiles, seededRandom(1));

describe('planEmulation', () => {
  it('shares connections between agents only if the open file limit requires it', () => {
    const sharing = (flags: Partial<EmulateFlags>, files?: number) => plan(flags, files).agents.perConnection;
    expect([sharing({ agents: 12_000 }), sharing({ agents: 12_001 }), sharing({ agents: 12_000, masters: 3 })]).toEqual(
      [1, 2, 2],
    );
    expect(sharing({ agents: 1_000 }, 1024)).toBe(2);
  });

  it('runs for 30 s by default, without a time limit if only --tasks is given', () => {
    const durations = [{}, { tasks: 5 }, { tasks: 5, duration: '1m' }].map((flags) => plan(flags).durationMs);
    expect(durations).toEqual([30_000, undefined, 60_000]);
  });

  it("can describe Nomad's million-container benchmark and that of the Mesos paper", () => {
    const small = { 'task-resources': 'cpus:0.04;mem:128', 'task-length': 'forever' };
    expect(plan({ agents: 5_000, frameworks: 1_000, 'tasks-per-framework': 1_000, ...small })).toMatchObject({
      workload: { slots: 1_000_000, tasks: 1_000_000 },
      durationMs: undefined,
    });
    expect(plan({ agents: 50_000, 'task-resources': 'cpus:4;mem:128', probes: 100 })).toMatchObject({
      workload: { slots: 100_000, meanLengthMs: 30_000 },
      probes: { count: 100, lengthMs: 10_000 },
      durationMs: undefined,
    });
  });

  it('allows small agents if there are no emulated frameworks', () => {
    expect(plan({ frameworks: 0, 'agent-resources': 'cpus:0.5;mem:512' }).workload.slots).toBe(0);
  });

  it.each<[Partial<EmulateFlags>, RegExp]>([
    [{ words: ['5000'] }, /unexpected argument/],
    [{ master: 'm:1', 'kill-leader': '5s' }, /--kill-leader is only for masters/],
    [{ master: 'm:1', masterArgs: ['--x'] }, /after --/],
    [{ masterArgs: ['--cluster', 'lab', '--help'] }, /would print their help/],
    [{ frameworks: 0, tasks: 1 }, /requires at least one framework/],
    [{ agents: 30_000, 'agents-per-connection': 1 }, /at most 12,000 agent connections/],
    [{ 'task-resources': 'cpus:9' }, /no task fits/],
    [{ 'task-resources': 'ports:[1-2]' }, /accepts only positive amounts/],
    [{ 'task-resources': 'cpus(web):1' }, /must not specify a role/],
    [{ 'agent-resources': 'cpus(web):8;mem:32768' }, /no task fits/],
    [{ 'agent-resources': 'cpus' }, /--agent-resources/],
    [{ 'task-length': 'forever', tasks: 8_001 }, /capacity for only 8,000 tasks/],
    [{ master: 'm:1', secured: true }, /--secured is only for masters/],
    [{ 'stop-leader': '5s', masters: 2 }, /requires at least 3 masters/],
    [{ 'stop-leader': '5s', 'kill-leader': '5s' }, /cannot be used together/],
    [{ kills: 5 }, /requires --kill-leader or --stop-leader/],
    [{ tasks: 5, 'tasks-per-framework': 5 }, /cannot be used together/],
    [{ probes: 5, 'task-length': 'forever' }, /cannot be scheduled/],
    [{ master: 'm:1', churn: '1s' }, /--churn is only for masters/],
    [{ duration: '0s' }, /--duration/],
  ])('refuses %j', (flags, message) => {
    expect(() => plan(flags)).toThrow(message);
  });
});

describe('planScaleSweep', () => {
  const ladder = (flags: Partial<EmulateFlags>) =>
    planScaleSweep({ words: [], masterArgs: [], ...flags }, 20_000, seededRandom(1));

  it('fills each cluster size with tasks that never finish', () => {
    expect(ladder({ ladder: '10,30000' })).toMatchObject([
      { agents: { count: 10, perConnection: 1 }, workload: { slots: 80, meanLengthMs: undefined } },
      { agents: { count: 30_000, perConnection: 3 }, workload: { slots: 240_000 } },
    ]);
  });

  it.each<[Partial<EmulateFlags>, RegExp]>([
    [{ ladder: '10,,20' }, /invalid agent count ''/],
    [{ ladder: '10k' }, /invalid agent count '10k'/],
    [{ ladder: '2000000' }, /invalid agent count/],
    [{ ladder: '10', agents: 5 }, /--ladder and --agents/],
    [{ ladder: '10', rate: 5 }, /--ladder and --rate/],
    [{ ladder: '10', frameworks: 0 }, /requires at least one framework/],
  ])('refuses %j', (flags, message) => {
    expect(() => ladder(flags)).toThrow(message);
  });
});

describe('a workload', () => {
  const launchAll = (workload: Workload, nowMs: number) => {
    while (workload.canLaunch(nowMs)) workload.onLaunch(nowMs);
    return workload.inFlightCount;
  };

  it('launches at its rate, and catches up at most one second after a pause', () => {
    const workload = new Workload(plan({ rate: 100 }).workload);
    expect([0, 95, 10_000].map((nowMs) => launchAll(workload, nowMs))).toEqual([1, 10, 111]);
  });

  it('is ahead of its rate by a second at most, however many tasks an offer holds', () => {
    const workload = new Workload(plan({ rate: 10, tasks: 8_000 }).workload);
    while (workload.canLaunch(0, { isFilling: true })) workload.onLaunch(0);
    expect(workload.inFlightCount).toBe(10);
  });

  it('counts a task as lost unless it finished or was killed by a drain', () => {
    const workload = new Workload(plan({}).workload);
    workload.started = 5;
    workload.onEnd({ state: 'TASK_FINISHED' });
    workload.onEnd({ state: 'TASK_KILLED', reason: 'REASON_AGENT_DRAINING' });
    workload.onEnd({ state: 'TASK_KILLED' });
    workload.onEnd({ state: 'TASK_LOST', reason: 'REASON_AGENT_DRAINING' });
    expect(workload.tally()).toMatchObject({ running: 1, finished: 1, drained: 1, lost: 2 });
  });

  it('respects the --in-flight and --tasks limits', () => {
    expect(launchAll(new Workload(plan({ 'in-flight': 7 }).workload), 0)).toBe(7);
    expect(launchAll(new Workload(plan({ tasks: 3 }).workload), 0)).toBe(3);
  });
});

it('DurationHistogram reports quantiles to within 2 %', () => {
  const durations = new DurationHistogram();
  expect(durations.quantile(0.5)).toBeUndefined();
  for (let ms = 0; ms <= 1000; ms++) durations.add(ms);
  expect((durations.quantile(0.5) ?? 0) / 500).toSatisfy((ratio: number) => ratio >= 1 && ratio <= 1.02);
  expect(durations.quantile(1)).toBe(1000);
});
