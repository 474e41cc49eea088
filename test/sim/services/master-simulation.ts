/** Runs the services core against a real master core and allocator, in virtual time. It uses role `a` of `ClaimCluster`. */

import { assertPresent } from '../../../src/base/assert.js';
import { isRejection } from '../../../src/base/rejection.js';
import { createWhyHandler, type WhyContext } from '../../../src/daemon/master/http/extension/why.js';
import type { JobReport } from '../../../src/services/api/reports.js';
import { withJobVerdict } from '../../../src/services/compat/add-verdicts.js';
import { buildAppReport } from '../../../src/services/http/extension/apps.js';
import { measureOffers } from '../../../src/services/placement/capacity.js';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import { explainApp } from '../../../src/views/explain/explain-app.js';
import { explainJob } from '../../../src/views/explain/explain-job.js';
import type { ExplainClient } from '../../../src/views/explain/explanation.js';
import type { WhyExplanation } from '../../../src/views/fields/health/problems.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { ClaimCluster } from '../../unit/master/support/claim-cluster.js';
import { cpusMem } from '../../unit/master/support/harness.js';
import { JobSimulation, jobSpec } from './job-simulation.js';
import { MasterLink, PORTS, UnusedCluster } from './master-link.js';
import { appSpec } from './specs.js';

const ROLE = 'a';
const MEM = 4096;
const STEP_MS = 250;

export class MasterSimulation {
  readonly master = new ClaimCluster(0);
  readonly world = new JobSimulation({
    cluster: new UnusedCluster(),
    hasDigests: true,
    hasRequests: true,
    core: { measureOffers, match: matchOffersInTimeSlices },
    onEffect: (effect) => effect.kind !== 'reconcile' && this.#link.perform(effect, this.hasSeveralClaims),
  });
  /** The ids of the tasks that have started on any agent, oldest first. */
  readonly started: string[] = [];
  offerCount = 0;
  /** If false, the master ignores and omits the fields of claims that releases before 0.3.0 lack. */
  hasSeveralClaims = true;
  /** Returns the status with which a launch on the agent with this number fails, if it does. */
  launchFailureOf = (_agent: number, _taskId: string): Partial<mesos.TaskStatus> | undefined => undefined;
  readonly #link: MasterLink = new MasterLink(this.master.harness, this.world, {
    roles: [ROLE],
    capabilities: [{ type: 'MULTI_ROLE' }, { type: 'GPU_RESOURCES' }],
  });

  /** Creates the agents n0, n1 and so on with these sizes or numbers of CPUs. */
  constructor(sizes: readonly (number | { cpus: number; gpus: number })[]) {
    const changed = sizes.map((size, at) => {
      const { cpus, gpus } = typeof size === 'number' ? { cpus: size, gpus: 0 } : size;
      const host = `n${at}`;
      const { id } = this.master.harness
        .agent({
          hostname: host,
          resources: [...cpusMem(cpus, MEM), PORTS, { name: 'gpus', type: 'SCALAR', scalar: { value: gpus } }],
        })
        .register();
      return { id, host, isDraining: false, attributes: [], total: { cpus, mem: MEM, disk: 0, gpus } };
    });
    this.world.post({ kind: 'agents', changed, gone: [], isWhole: true });
    this.#link.subscribe();
  }

  submit(id: string, run: Partial<RunSpec> = {}): void {
    this.world.submitJobChange({ type: 'put-job', spec: { ...jobSpec([], { role: ROLE, ...run }), id } });
    this.world.submitJobChange({ type: 'run-job', jobId: id });
    this.advance(2_000);
  }

  /** Sets the only quota, on the master and as the scheduler has read it. */
  limit(name: string, value: number, role = ROLE): void {
    const quotas = [{ role, limits: { [name]: { value } } }];
    this.master.harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs: quotas } });
    this.world.post({ kind: 'quotas', quotas });
  }

  /** Creates or changes an app. */
  deploy(id: string, spec: Partial<AppSpec>): void {
    const basedOn = this.world.core.view.apps.get(id)?.version ?? null;
    const apps = [{ id, spec: appSpec(id, { role: ROLE, ...spec }), basedOn }];
    this.world.ask({ type: 'apps', apps, force: true });
    this.advance(2_000);
  }

  advance(ms: number): void {
    for (let elapsed = 0; elapsed < ms; elapsed += STEP_MS) {
      this.master.harness.advance(STEP_MS);
      this.#runAgents();
      for (const { offers } of this.#link.scheduler.events) this.offerCount += offers?.offers?.length ?? 0;
      this.#link.deliver();
      this.world.advance(STEP_MS);
    }
  }

  /** Returns the ids of the live tasks of a job or app, oldest first. */
  tasksOf(name: string): readonly string[] {
    const isLive = (id: string) =>
      this.master.harness.agents.some(({ tasks }) => !isTerminal(tasks.get(id)?.state ?? 'TASK_GONE'));
    return this.started.filter((id) => id.startsWith(`${name}.`) && isLive(id));
  }

  finish(taskId: string, state: mesos.TaskState = 'TASK_FINISHED'): void {
    this.master.harness.agents.find(({ tasks }) => tasks.has(taskId))?.update(taskId, state);
  }

  whyJob(id: string): Promise<WhyExplanation> {
    const { jobs } = this.world.core;
    const runs = jobs.runsOf(id).map((run) => ({ ...run, queued: jobs.queue.find(run.id) }));
    const report = { spec: { id, run: runs[0]?.spec.run, schedules: [] }, runs } as unknown as JobReport;
    return explainJob(withJobVerdict(report), this.#client, this.world.unixMs, new AbortController().signal);
  }

  whyApp(id: string): Promise<WhyExplanation> {
    const { view } = this.world.core;
    const report = buildAppReport(view, assertPresent(view.apps.get(id), 'the app exists'), this.world.unixMs);
    return explainApp(report, this.#client, new AbortController().signal);
  }

  async why(call: api.Call_Why): Promise<api.Response_Why> {
    const { harness } = this.master;
    const context = {
      clock: { now: () => harness.now() },
      leader: () => ({ kind: 'leading' }),
      view: () => harness.core.view,
      explainInSlices: harness.allocator.explainInSlices.bind(harness.allocator),
    };
    const result = await createWhyHandler()(context as WhyContext, call, () => false);
    if (isRejection(result)) throw new Error(`WHY failed: ${result.message}`);
    return result;
  }

  get #client(): ExplainClient {
    const client: Pick<ExplainClient, 'callExtension' | 'find' | 'why'> = {
      find: async () => ({ matches: [] }),
      callExtension: async (call) => this.master.send(call),
      why: (call) => this.why(call),
    };
    return client as ExplainClient;
  }

  /** Starts the launched tasks, and terminates the killed ones. */
  #runAgents(): void {
    for (const [at, agent] of this.master.harness.agents.entries()) {
      for (const [id, { state }] of agent.tasks) {
        if (state !== 'TASK_STAGING') continue;
        const failure = this.launchFailureOf(at, id);
        if (failure === undefined) this.started.push(id);
        agent.update(id, failure ? 'TASK_FAILED' : 'TASK_RUNNING', failure);
      }
      for (const { kill_task } of agent.messages.splice(0)) {
        if (kill_task === undefined || agent.tasks.get(kill_task.task_id.value)?.state !== 'TASK_RUNNING') continue;
        const reason = kill_task.preemption && 'REASON_CONTAINER_PREEMPTED';
        agent.update(kill_task.task_id.value, 'TASK_KILLED', { reason });
      }
    }
  }
}
