/** Bugs that break one invariant of network volumes each. An entry replaces one expression of the product. */
import type { SourceChange } from '../../../harness/planted.js';
import type { Invariant } from './oracle.js';

interface StorageBug extends SourceChange {
  readonly name: string;
  readonly invariant: Invariant;
  /** A seed that has found the bug. The search starts there, which saves time while the scenarios stay the same. */
  readonly seed: number;
}

export const STORAGE_BUGS: readonly StorageBug[] = [
  {
    name: 'a volume is detached before its unmount has finished',
    file: 'services/core/storage/volume-steps.ts',
    from: 'mount !== undefined || isListed || (isDeparting && isReserved)',
    to: 'isListed || (isDeparting && isReserved)',
    invariant: 'no detach without a proof',
    seed: 2,
  },
  {
    name: 'the silence of an unreachable agent counts as an unmount',
    file: 'services/core/storage/storage-reconciler.ts',
    from: 'advanceVolume(context, index, reservation, before, this.#calls.isDue(context, before))',
    to: `context.state.isStranded(reservation) && before.step === 'held' ? { ...before, step: 'detaching' } :
      advanceVolume(context, index, reservation, before, this.#calls.isDue(context, before))`,
    invariant: 'no detach without a proof',
    seed: 1,
  },
  {
    name: 'a task starts before the mount is confirmed',
    file: 'services/records/network-volumes.ts',
    from: "step === 'held' && successor === undefined",
    to: "step === 'held' || step === 'mounting'",
    invariant: 'tasks run on mounted volumes',
    seed: 1,
  },
  {
    name: 'a record is deleted while the provider has its volume',
    file: 'services/core/reservations/transitions.ts',
    from: 'reservation.networkVolumes !== undefined || reservation.move !== undefined',
    to: 'false',
    invariant: 'no leaked volume',
    seed: 1,
  },
  {
    name: 'a second call is made while one is in flight',
    file: 'services/core/storage/controller-calls.ts',
    from: 'this.#progress.get(id)?.isCalling === true',
    to: 'false',
    invariant: 'one call at a time',
    seed: 1,
  },
  {
    name: 'the old agent keeps the resources of a service that has moved',
    file: 'services/core/storage/storage-operations.ts',
    from: 'agentId === place.agentId ? reservation.move?.isLeaving : !isDestination',
    to: 'agentId === place.agentId && reservation.move?.isLeaving',
    invariant: 'no leftover reservation',
    seed: 1,
  },
  {
    name: 'a restored record does not follow its mount',
    file: 'services/core/storage/locate-volumes.ts',
    from: 'index.mountsOf(reservation, volume).toSorted(compareMounts)',
    to: '[]',
    invariant: 'progress',
    seed: 105,
  },
  {
    name: 'a class with manual failover is detached from an unreachable agent',
    file: 'services/core/storage/moves.ts',
    from: 'storageClass?.failsOver === true && hasSameSettings(storageClass, volume)',
    to: 'true',
    invariant: 'no detach without a proof',
    seed: 1,
  },
];
