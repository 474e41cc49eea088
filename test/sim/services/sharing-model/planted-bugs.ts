/** Bugs that remove one rule of sharing each, with the outages and the seeds that show them. */
import type { SourceChange } from '../../../harness/planted.js';
import { REPORTED } from './reported.js';
import { type Scenario, scenarioOf } from './scenario.js';
import type { Invariant } from './session.js';

interface SharingBug extends SourceChange {
  readonly name: string;
  readonly invariant: Invariant;
  /** A seed that finds it, from which the search starts. Undefined if such seeds are too rare. */
  readonly seed?: number;
  /** True if the seeds are those of `demandScenarioOf`. */
  readonly needsDemand?: true;
  readonly scenarios?: readonly Scenario[];
}

/** Returns a seed's scenario with ordinary offers and some changes. */
function variantOf(seed: number, changes: Partial<ReturnType<typeof scenarioOf>>): Scenario {
  return { ...scenarioOf(seed), requestsOffers: false, ...changes };
}

export const SHARING_BUGS: readonly SharingBug[] = [
  {
    name: 'a failed task has no place',
    ...{
      file: 'offers/sharing/sharing.ts',
      from: 'KEEP_MS[outcome]',
      to: "(outcome === 'failed' ? -1 : KEEP_MS.killed)",
    },
    invariant: 'replacement',
    seed: 11,
    scenarios: [REPORTED.marathonBesideGang, REPORTED.appBesideGang],
  },
  {
    name: 'a task that its framework has killed has no place',
    ...{ file: 'offers/sharing/sharing.ts', from: "outcome === 'killed' && this.isBatchWaiting", to: 'false' },
    invariant: 'update',
    seed: 3,
    scenarios: [REPORTED.auroraBesideGang],
  },
  {
    name: 'no framework gets a turn',
    ...{ file: 'offers/sharing/taker.ts', from: 'nowMs >= this.restsUntilMs', to: 'false' },
    invariant: 'fair share',
    seed: 13,
    scenarios: [REPORTED.marathonBesideArray, REPORTED.auroraBesideArray],
  },
  {
    name: 'a run takes the place of an app in its role',
    ...{ file: 'services/core/offers/agent-loads.ts', from: 'count <= 0', to: 'true' },
    invariant: 'replacement',
    seed: 7,
  },
  {
    name: 'no framework gets an extra task',
    ...{ file: 'offers/sharing/turns.ts', from: 'nowMs >= this.#extraAtMs(taker.tenant, nowMs)', to: 'false' },
    invariant: 'extra instance',
    seed: 56,
  },
  {
    name: 'a stream of turns postpones a gang',
    ...{ file: 'offers/precedence.ts', from: 'tenant.longestTaskMs + LAUNCH_MS', to: '0' },
    invariant: 'gang',
    seed: 37,
  },
  {
    name: "the plan counts on the end of another framework's services",
    ...{
      file: 'services/core/offers/withheld-resources.ts',
      from: '(this.context.options.jobs?.queue.roles.length ?? 0) <= 1',
      to: 'false',
    },
    invariant: 'gang',
    seed: 494,
  },
  {
    name: 'the claims of an array overtake a gang forever',
    ...{
      file: 'offers/precedence.ts',
      from: 'holder.arrivedAtMs - claim.arrivedAtMs >= CLAIM_OVERTAKE_MS',
      to: 'false',
    },
    invariant: 'gang',
    seed: 40_392,
  },
  {
    name: 'a paused gang stays on an agent that is full of services',
    ...{ file: 'offers/claims/agent-search.ts', from: '!isFree && overdueAgents.has(agent)', to: 'false' },
    invariant: 'gang',
    seed: 71_088,
  },
  {
    name: 'an app waits for a distant time limit',
    ...{ file: 'offers/claims/agent-search.ts', from: 'this.#isDistant(rated, nth)', to: 'false' },
    invariant: 'extra instance',
    seed: 80_346,
  },
  {
    name: 'a stream of turns postpones an app',
    ...{
      file: 'offers/precedence.ts',
      from: '!claim.request.together && !isService(claim)',
      to: '!claim.request.together',
    },
    invariant: 'extra instance',
    seed: 40_311,
  },
  {
    name: 'a stream of turns starves an array',
    ...{ file: 'offers/precedence.ts', from: 'claim.tenant.load < tenant.load - EPSILON', to: 'false' },
    invariant: 'idle resources',
    seed: 4071,
  },
  {
    name: 'one stream always wins the room for one task',
    ...{ file: 'offers/sharing/tenant.ts', from: 'this.share + this.#recent.share', to: 'this.share' },
    invariant: 'idle resources',
    seed: 200_124,
  },
  {
    name: "one framework's turns keep another from an agent",
    ...{ file: 'offers/sharing/turns.ts', from: 'a.lastTurnAtMs - b.lastTurnAtMs', to: '0' },
    invariant: 'fair share',
    seed: 200_138,
  },
  {
    name: 'a run borrows the place of an app',
    ...{
      file: 'offers/sharing/sharing.ts',
      from: 'isService !== true && isBuiltInFrameworkId(frameworkId)',
      to: 'false',
    },
    invariant: 'replacement',
    scenarios: [
      variantOf(63_945, {
        seed: 33,
        toil: { role: '*', cpus: 0.5, seconds: 90 },
        steps: [
          { do: 'wait', seconds: 90 },
          { do: 'exit', service: 's0', backoff: 20 },
        ],
      }),
    ],
  },
  {
    name: 'a place and a turn on one agent are offered separately',
    ...{ file: 'offers/sharing/keeps.ts', from: 'other.client === client', to: 'other === keep' },
    invariant: 'replacement',
    seed: 100_576,
  },
  {
    name: 'backfill postpones a gang that also waits for another framework',
    ...{ file: 'services/placement/backfill/timeline.ts', from: '!this.#leavesUnknownNeed(step, need)', to: 'false' },
    invariant: 'gang',
    scenarios: [variantOf(102_622, { seed: 43 })],
  },
  {
    name: 'backfill counts on the end of services',
    ...{ file: 'services/placement/backfill/timeline.ts', from: 'use.mayBeService ? 0 : 1', to: '1' },
    invariant: 'gang',
    scenarios: [
      variantOf(121_491, {
        seed: 24,
        owner: 'marathon',
        steps: [
          { do: 'wait', seconds: 14 },
          { do: 'gang', nodes: 2, role: 'shop' },
        ],
      }),
    ],
  },
  {
    name: 'a new service blocks updates for an hour',
    ...{ file: 'offers/sharing/tenant.ts', from: 'backoffMs(FORGIVEN_MS.min, FORGIVEN_MS.max, kept)', to: 'Infinity' },
    invariant: 'extra instance',
    seed: 897,
    scenarios: [REPORTED.marathonAboveShare],
  },
  {
    name: 'a replacement cannot be larger than its predecessor',
    ...{
      file: 'offers/sharing/taker.ts',
      from: '(this.isUntried(agent) || this.vacatedAgents.has(agent))',
      to: 'false',
    },
    invariant: 'growth',
    seed: 35,
    needsDemand: true,
    scenarios: [REPORTED.largerUpdate],
  },
  {
    name: 'a drained task is not replaced above the fair share',
    ...{ file: 'offers/sharing/taker.ts', from: 'elsewhere.length < this.tenant.losses.unplaced.size', to: 'false' },
    invariant: 'drain',
    scenarios: [REPORTED.lastingDrain],
  },
  {
    name: 'a service that exits with 0 is not lost',
    ...{ file: 'offers/sharing/sharing.ts', from: 'isUnusual && !isGivenBack', to: 'false' },
    invariant: 'exit',
    seed: 23,
    needsDemand: true,
    scenarios: [
      {
        ...REPORTED.exitsWithZero,
        array: { role: '*', cpus: 0.5, mem: 32, seconds: 3600, hasLimit: false },
        services: [{ name: 's0', cpus: 1, instances: 11 }],
      },
    ],
  },
  {
    name: 'a rest lasts four times as long as its turn',
    ...{ file: 'offers/sharing/taker.ts', from: 'isAboveShare ? nowMs - sinceMs : 0', to: '4 * (nowMs - sinceMs)' },
    invariant: 'new job',
    scenarios: [REPORTED.newJobDuringRest],
  },
  {
    name: 'a framework gets a second offer beside that of its turn',
    ...{ file: 'offers/allocator/allocation-run.ts', from: 'agent.keptFor?.includes(client) === true', to: 'false' },
    invariant: 'single offer',
    scenarios: [REPORTED.secondOffer],
  },
];
