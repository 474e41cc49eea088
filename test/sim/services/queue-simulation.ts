/** Simulates jobs with real placement. The test decides how the leader responds to claims and which offers it marks. */

import type {
  ClaimRequest,
  ClaimResult,
  ServicesEffect,
  ServicesEvent,
} from '../../../src/services/core/protocol/protocol.js';
import { measureOffers } from '../../../src/services/placement/capacity.js';
import { matchOffersInTimeSlices } from '../../../src/services/placement/matching/match-offers.js';
import type { PlacementInput } from '../../../src/services/placement/placement.js';
import type { WaitReason } from '../../../src/services/records/queues.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import type { RunSpec } from '../../../src/services/spec/job-spec.js';
import { CLAIM_OFFER_ATTRIBUTE } from '../../../src/wire/claims.js';
import type * as claims from '../../../src/wire/gen/mesoctl-claims.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { attributesOf, offerOf } from '../../unit/services/placement/small-cluster.js';
import { JobSimulation, jobSpec } from './job-simulation.js';
import { appSpec } from './specs.js';

const MEM = 1_000_000;

export function claimStatus(status: Omit<claims.ClaimStatus, 'claim'>): ClaimResult {
  return { type: 'status', status: { claim: { framework_id: { value: 'services' }, role: '*' }, ...status } };
}

export class QueueSimulation {
  /** The claims that were sent. Undefined stands for a release. */
  readonly calls: (ClaimRequest | undefined)[] = [];
  readonly launched: mesos.TaskInfo[] = [];
  readonly passes: PlacementInput[] = [];
  /** The claim attribute of each agent's offers. */
  readonly marks = new Map<string, 'ready' | 'backfill'>();
  /** The time that passes after each submission. The default includes the next review of the claims. */
  submitMs = 300;
  respond = (_request: ClaimRequest): ClaimResult => claimStatus({ state: 'HOLDING' });
  readonly world = new JobSimulation({
    core: {
      measureOffers,
      match: (input) => {
        this.passes.push(input);
        return matchOffersInTimeSlices(input);
      },
    },
    arrange: (events) => [events.map((event) => this.#complete(event))],
    onEffect: (effect) => this.#perform(effect),
  });

  /** Creates the agents a1, a2 and so on with these numbers of CPUs. They alternate between the racks r0 and r1. */
  constructor(cpus: readonly number[]) {
    for (const [at, count] of cpus.entries()) this.world.cluster.addAgent(`a${at + 1}`, count, { rack: `r${at % 2}` });
    this.postAgents();
  }

  postAgents(): void {
    const changed = Array.from(this.world.cluster.agents.values(), ({ attributes, cpus, id }) => {
      return { id, host: id, isDraining: false, attributes, total: { cpus, mem: MEM, disk: 0, gpus: 0 } };
    });
    this.world.post({ kind: 'agents', changed, gone: [], isWhole: true });
  }

  submit(
    id: string,
    run: Partial<RunSpec> = {},
    { account, count = 1 }: { account?: string; count?: number } = {},
  ): void {
    this.world.submitJobChange({
      type: 'put-job',
      spec: { ...jobSpec([], { maxLaunchDelaySeconds: 1e6, ...run }), id },
    });
    for (let i = 0; i < count; i++) this.world.submitJobChange({ type: 'run-job', jobId: id, account });
    this.advance(this.submitMs);
  }

  deploy(id: string, spec: Partial<AppSpec>): void {
    const basedOn = this.world.core.view.apps.get(id)?.version ?? null;
    this.world.ask({
      type: 'apps',
      apps: [{ id, spec: appSpec(id, { cpus: 1, ...spec }), basedOn }],
      force: basedOn !== null,
    });
    this.advance(this.submitMs);
  }

  advance(ms: number): void {
    this.world.advance(ms);
    this.world.begin();
  }

  /** Terminates up to `count` tasks of a job or app, and returns the names of the tasks that start next. */
  end(name: string, count = Number.POSITIVE_INFINITY, status: Partial<mesos.TaskStatus> = {}): readonly string[] {
    const { cluster } = this.world;
    const before = this.launched.length;
    for (const id of [...cluster.tasks.keys()].filter((one) => one.startsWith(`${name}.`)).slice(0, count))
      cluster.update(id, status.state ?? 'TASK_FINISHED', status);
    this.advance(300);
    return this.names.slice(before);
  }

  get names(): readonly string[] {
    return this.launched.map(({ name }) => name);
  }

  reasonOf(jobId: string): WaitReason | undefined {
    return this.world.core.jobs.queue.list().find((run) => run.jobId === jobId)?.reason;
  }

  #complete(event: ServicesEvent): ServicesEvent {
    if (event.kind !== 'offers') return event;
    const offers = event.offers.map((offer) => {
      const mark = this.marks.get(offer.hostname);
      const { resources } = offerOf(offer.hostname, { cpus: offer.resources?.[0]?.scalar?.value ?? 0, mem: MEM });
      const marks = attributesOf(mark === undefined ? '' : `${CLAIM_OFFER_ATTRIBUTE}:${mark}`);
      return { ...offer, resources, attributes: [...(offer.attributes ?? []), ...marks] };
    });
    return { ...event, offers };
  }

  #perform(effect: ServicesEffect): void {
    if (effect.kind === 'accept')
      this.launched.push(...effect.operations.flatMap(({ launch }) => launch?.task_infos ?? []));
    if (effect.kind !== 'claim') return;
    const { id, request, role } = effect;
    this.calls.push(request);
    this.world.post({ kind: 'claim-result', role, id, result: request ? this.respond(request) : { type: 'released' } });
  }
}
