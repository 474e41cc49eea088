/** Bugs that remove one rule of sharing each, with the outages and the seeds that show them. */
import type { SourceChange } from '../../../harness/planted.js';
import { REPORTED } from './reported.js';
import type { Scenario } from './scenario.js';
import type { Invariant } from './session.js';

interface SharingBug extends SourceChange {
  readonly name: string;
  readonly invariant: Invariant;
  /** The first seed that finds it. */
  readonly seed: number;
  readonly scenarios?: readonly Scenario[];
}

export const SHARING_BUGS: readonly SharingBug[] = [
  {
    name: 'a failed task has no place',
    ...{ file: 'offers/sharing/sharing.ts', from: "outcome === 'failed'", to: 'false' },
    invariant: 'replacement',
    seed: 1,
    scenarios: [REPORTED.marathonBesideGang, REPORTED.appBesideGang],
  },
  {
    name: 'a task that its framework has killed has no place',
    ...{ file: 'offers/sharing/sharing.ts', from: "outcome === 'killed'", to: 'false' },
    invariant: 'update',
    seed: 3,
    scenarios: [REPORTED.auroraBesideGang],
  },
  {
    name: 'no framework gets a turn',
    ...{ file: 'offers/sharing/turns.ts', from: 'nowMs < taker.restsUntilMs', to: 'true' },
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
    ...{ file: 'offers/sharing/turns.ts', from: 'tenant.mayTakeExtra(nowMs)', to: 'false' },
    invariant: 'extra instance',
    seed: 56,
  },
  {
    name: 'a stream of turns postpones a gang',
    ...{ file: 'offers/sharing/turns.ts', from: 'nowMs - taker.excludedSinceMs < windowMs + LAUNCH_MS', to: 'false' },
    invariant: 'gang',
    seed: 33,
  },
  {
    name: "the plan counts on the end of another framework's services",
    ...{
      file: 'services/core/offers/withheld-resources.ts',
      from: 'this.context.now.unixMs + OUTLAST_MS',
      to: 'known.since',
    },
    invariant: 'gang',
    seed: 494,
  },
];
