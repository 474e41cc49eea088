/** Bugs that break one invariant of members each. An entry replaces one expression of the product. */
import type { SourceChange } from '../../../harness/planted.js';
import type { Invariant } from './oracle.js';

interface MemberBug extends SourceChange {
  readonly name: string;
  readonly invariant: Invariant;
  /** A seed that has found the bug. The search starts there, which saves time while the scenarios stay the same. */
  readonly seed: number;
}

const IS_ANY_APP_BLOCKED =
  'found.some(({ app, members }) => findMissingMember(state, app, members, now.unixMs) !== undefined)';

export const MEMBER_BUGS: readonly MemberBug[] = [
  {
    name: 'an index is the position of the volume, so that a deletion renumbers the others',
    file: 'services/core/state/member-indexes.ts',
    from: 'own.memberIndex',
    to: `reservations.filter(isReservationRetained).sort((a, b) => a.memberIndex - b.memberIndex).indexOf(own)`,
    invariant: 'an index belongs to the data',
    seed: 32,
  },
  {
    name: 'an unreachable member is replaced',
    file: 'services/core/volumes/residents.ts',
    from: "instance?.phase === 'unreachable'",
    to: `instance?.phase === 'unreachable' &&
      [releaseReservation(context, { ...reservation, memberIndex: undefined }), removeInstance(context, appEntry, instance, 'Killed')]`,
    invariant: 'an index has one task',
    seed: 18,
  },
  {
    name: 'an update stops a member while another is missing',
    file: 'services/core/reconcile/member-stops.ts',
    from: 'findMissingMember(state, app, [one], now.unixMs) === undefined',
    to: 'true',
    invariant: 'one member at a time',
    seed: 88,
  },
  {
    name: 'a drain stops a member while another is missing',
    file: 'services/core/agents/maintenance-drain.ts',
    from: IS_ANY_APP_BLOCKED,
    to: 'false',
    invariant: 'one member at a time',
    seed: 8,
  },
  {
    name: 'a drain kills the members at its deadline',
    file: 'views/operations/agents/evacuation.ts',
    from: '!hasMoved && this.tasks.some(isRunningMember)',
    to: 'false',
    invariant: 'one member at a time',
    seed: 18,
  },
  {
    name: 'the leader does not wait for a member that cannot be updated yet',
    file: 'services/core/reconcile/member-stops.ts',
    from: 'one.isLeader && one.isHealthy !== false && outdated.length > 1',
    to: 'false',
    invariant: 'the leader goes last',
    seed: 9,
  },
  {
    name: 'a drain decides for each service separately',
    file: 'services/core/agents/maintenance-drain.ts',
    from: IS_ANY_APP_BLOCKED,
    to: '!found.splice(0, Infinity, ...found.filter((one) => !findMissingMember(state, one.app, one.members, now.unixMs)))',
    invariant: 'a drain stops all or none',
    seed: 17,
  },
  {
    name: 'silence removes the leader name',
    file: 'services/core/status/leader-check.ts',
    from: 'status !== undefined && instance.isLeader',
    to: 'instance.isLeader',
    invariant: 'the name leads to the leader',
    seed: 13,
  },
  {
    name: 'the later of two passing members gets the leader name',
    file: 'services/core/status/leader-check.ts',
    from: 'rivals.length === 0 ? id : undefined',
    to: 'id',
    invariant: 'the name leads to the leader',
    seed: 47,
  },
  {
    name: 'a takeover forgets the holder of the leader name',
    file: 'services/core/takeover/take-over.ts',
    from: 'stored.isLeader',
    to: 'undefined',
    invariant: 'the name leads to the leader',
    seed: 3,
  },
  {
    name: 'a member that has never been ready waits for its peers too',
    file: 'services/core/decisions/missing-member.ts',
    from: "hasBeenReady !== true && phase !== 'unreachable'",
    to: 'false',
    invariant: 'progress',
    seed: 1,
  },
];
