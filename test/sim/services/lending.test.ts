/** Two roles with a guarantee of 8 GPUs each share 16, with the real scheduler, master core and allocator. */

import { expect, it } from 'vitest';
import { describeWaitReason } from '../../../src/services/api/messages/queue-messages.js';
import { measureOffers } from '../../../src/services/placement/capacity.js';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import type { FakeAgent } from '../../unit/master/support/fake-agent.js';
import { cpusMem, Harness, resource } from '../../unit/master/support/harness.js';
import { realAllocator } from '../../unit/master/support/real-allocator.js';
import { JobSimulation, jobSpec } from './job-simulation.js';
import { MasterLink, PORTS, UnusedCluster } from './master-link.js';
import { START_UNIX_MS } from './services-simulation.js';
import { appSpec } from './specs.js';

const STEP_MS = 250;
const GRACE_SECONDS = 20;
/** Work claims after 5 s, and the repetition of the claim preempts. */
const RETURN_SECONDS = GRACE_SECONDS + 10;
const SWEEP = { array: '1-1000', preemptible: true };

/** Tasks run for one to two minutes, or forever if `isEndless`. Victims use all of their grace period. */
class GpuLab {
  readonly harness = new Harness({ allocator: realAllocator(), config: { agentPingTimeoutMs: 1e9 } });
  readonly world: JobSimulation = new JobSimulation({
    cluster: new UnusedCluster(),
    hasDigests: true,
    core: { measureOffers, match: matchOffersInTimeSlices },
    onEffect: (effect) => this.link.perform(effect),
  });
  readonly link = new MasterLink(this.harness, this.world, {
    roles: ['a', 'b', 'c'],
    capabilities: [{ type: 'MULTI_ROLE' }, { type: 'GPU_RESOURCES' }],
  });
  readonly tasks = new Map<string, { agent: FakeAgent; gpus: number; endsAtMs: number; isVictim?: boolean }>();
  launches = 0;
  victims = 0;

  constructor(
    private readonly isEndless: boolean,
    owners = ['a', 'b'],
  ) {
    const { harness } = this;
    harness.aheadMs = START_UNIX_MS - harness.now().unixMs;
    const changed = ['n0', 'n1', 'n2', 'n3'].map((host) => {
      const { id } = harness
        .agent({ hostname: host, resources: [...cpusMem(16, 8192), resource('gpus', 4), PORTS] })
        .register();
      return { id, host, isDraining: false, attributes: [], total: { cpus: 16, mem: 8192, disk: 0, gpus: 4 } };
    });
    const quota_configs = owners.map((role) => ({ role, guarantees: { gpus: { value: 8 }, cpus: { value: 32 } } }));
    harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { quota_configs } });
    this.world.post({ kind: 'agents', changed, gone: [], isWhole: true });
    this.link.subscribe();
  }

  submit(id: string, role: string, run: Partial<RunSpec>): void {
    const spec = jobSpec([], { role, cpus: 3, gpus: 1, taskKillGracePeriodSeconds: GRACE_SECONDS, ...run });
    this.world.submitJobChange({ type: 'put-job', spec: { ...spec, id } });
    this.world.submitJobChange({ type: 'run-job', jobId: id });
  }

  gpusOf(prefix = ''): number {
    return [...this.tasks].reduce((sum, [id, { gpus }]) => sum + (id.startsWith(prefix) ? gpus : 0), 0);
  }

  /** Returns the mean allocated fraction of all GPUs, and the mean and highest number that `prefix` had. */
  advance(seconds: number, prefix = ''): { allocated: number; mean: number; highest: number } {
    const steps = (seconds * 1000) / STEP_MS;
    const result = { allocated: 0, mean: 0, highest: 0 };
    for (let step = 0; step < steps; step++) {
      this.harness.advance(STEP_MS);
      this.#runAgents();
      this.link.deliver();
      this.world.advance(STEP_MS);
      result.allocated += this.gpusOf() / 16 / steps;
      result.mean += this.gpusOf(prefix) / steps;
      result.highest = Math.max(result.highest, this.gpusOf(prefix));
    }
    expect(this.link.scheduler.history.filter(({ update }) => update?.status.state === 'TASK_ERROR')).toEqual([]);
    return result;
  }

  #runAgents(): void {
    const { agents, nowMs } = this.harness;
    for (const agent of agents)
      for (const { kill_task, run_tasks } of agent.messages.splice(0)) {
        for (const { resources = [], task_id } of run_tasks?.tasks ?? []) {
          const gpus = resources.reduce(
            (sum, { name, scalar }) => sum + (name === 'gpus' ? (scalar?.value ?? 0) : 0),
            0,
          );
          const endsAtMs = this.isEndless ? Infinity : nowMs + 60_000 + ((this.launches++ * 7919) % 60_000);
          this.tasks.set(task_id.value, { agent, gpus, endsAtMs });
          agent.update(task_id.value, 'TASK_RUNNING');
        }
        const victim = kill_task?.preemption && this.tasks.get(kill_task.task_id.value);
        if (victim === undefined) continue;
        Object.assign(victim, { isVictim: true, endsAtMs: nowMs + GRACE_SECONDS * 1000 });
        this.victims++;
      }
    for (const [id, { agent, endsAtMs, isVictim }] of this.tasks) {
      if (endsAtMs > nowMs) continue;
      this.tasks.delete(id);
      if (isVictim) agent.update(id, 'TASK_KILLED', { reason: 'REASON_CONTAINER_PREEMPTED' });
      else agent.update(id, 'TASK_FINISHED');
    }
  }
}

it('keeps the GPUs above 95 % allocated before, while and after the idle role takes its share', () => {
  const lab = new GpuLab(false);
  lab.submit('sweep', 'b', SWEEP);
  expect(lab.advance(150).allocated).toBeGreaterThan(0.95);
  lab.submit('owner', 'a', { array: '1-8' });
  expect(lab.advance(RETURN_SECONDS, 'owner').highest).toBe(8);
  expect(lab.advance(130).allocated).toBeGreaterThan(0.95);
  expect(lab.gpusOf('owner')).toBe(0);
});

it.each<[string, Partial<RunSpec>, Partial<RunSpec> | 'app', number]>([
  ['an array from an array', SWEEP, { array: '1-100' }, 8],
  ['a preemptible array from an array', SWEEP, SWEEP, 8],
  ['a gang from an array', SWEEP, { nodes: 2, gpus: 4 }, 8],
  ['an app from an array', SWEEP, 'app', 8],
  ['an array from a gang on all GPUs', { preemptible: true, nodes: 4, gpus: 4 }, { array: '1-100' }, 4],
])('returns the guarantee in time, whatever the priorities, to %s', (_, borrower, owner, victims) => {
  const lab = new GpuLab(true);
  lab.submit('sweep', 'b', { ...borrower, priority: 100 });
  expect(lab.advance(5).highest).toBe(16);
  const spec = appSpec('/owner', { role: 'a', instances: 8, cpus: 1, gpus: 1, priority: 1 });
  if (owner === 'app') lab.world.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn: null }], force: false });
  else lab.submit('owner', 'a', { ...owner, priority: 1 });
  expect(lab.advance(RETURN_SECONDS, 'owner').highest).toBe(8);
  lab.advance(15);
  expect([lab.gpusOf('owner'), lab.victims]).toEqual([8, victims]);
});

it('returns the guarantee to runs of different sizes at the same time, and says what they wait for', () => {
  const lab = new GpuLab(true);
  lab.submit('sweep', 'b', SWEEP);
  lab.advance(5);
  for (const gpus of [1, 3, 4]) lab.submit(`owner${gpus}`, 'a', { gpus });
  lab.advance(15);
  const [first = ''] = lab.world.core.jobs.queue.list('a').map(describeWaitReason);
  expect(first).toContain("its role's lent guarantee is being returned");
  expect(lab.advance(RETURN_SECONDS - 15, 'owner').highest).toBe(8);
});

it("gives ordinary runs only their role's guarantee, and lends the rest to the runs behind them", () => {
  const lab = new GpuLab(false);
  lab.submit('ordinary', 'b', { array: '1-1000' });
  lab.advance(20);
  lab.submit('sweep', 'b', SWEEP);
  const { allocated, highest, mean } = lab.advance(130, 'ordinary');
  expect(highest).toBe(8);
  expect(Math.min(allocated, mean / 8)).toBeGreaterThan(0.95);
});

it('does not let borrowers keep a third role from the GPUs that no role has guaranteed', () => {
  const lab = new GpuLab(false, ['a']);
  lab.submit('sweep', 'b', SWEEP);
  lab.advance(10);
  lab.submit('ordinary', 'c', { array: '1-1000' });
  const { allocated, highest } = lab.advance(130, 'ordinary');
  expect([highest, allocated > 0.95]).toEqual([8, true]);
});
