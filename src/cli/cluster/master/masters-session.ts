/** The session type of the `master` commands, and helpers that fetch the member list from the leader. */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import type { OperatorClient, SeenMembers } from '../../../client/operator-client.js';
import { formatAddress } from '../../../net/address.js';
import {
  filterVoterRows,
  findLeaderMember,
  type MemberRow,
  memberRows,
  quorumSize,
} from '../../../views/fields/cluster/member-rows.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export type MastersClient = Pick<
  OperatorClient,
  'changeMembers' | 'getInfo' | 'members' | 'memberVersions' | 'openSnapshot'
>;
export type MastersSession = ClusterSession<MastersClient>;

/** Maximum wait for a leader, which is much longer than an election. */
const LEADER_WAIT_MS = 10_000;
const POLL_MS = 250;

/**
 * Polls until a leader returns a member list that satisfies `isWanted`. When the wait expires, returns the last list,
 * which may come from a follower.
 */
export async function pollLeaderForMembers(
  { client, timeoutMs, nowMs }: Omit<MastersSession, 'console'>,
  isWanted: (seen: SeenMembers) => boolean = () => true,
): Promise<SeenMembers> {
  const untilMs = nowMs() + Math.min(LEADER_WAIT_MS, timeoutMs / 2);
  return withinTimeout(timeoutMs, 'the list of masters', async (signal) => {
    for (;;) {
      const seen = await client.members({ signal });
      if ((seen.isLeader && isWanted(seen)) || nowMs() + POLL_MS > untilMs) return seen;
      await pause(POLL_MS, signal);
    }
  });
}

/** Returns the leader's member list. Rejects with NO_LEADER if no leader responds. */
export async function fetchMembersFromLeader(session: MastersSession): Promise<readonly MemberRow[]> {
  const seen = await pollLeaderForMembers(session);
  const rows = memberRows(seen);
  if (seen.isLeader) return rows;
  throw new MesoError('NO_LEADER', noLeaderText(seen, rows), {
    details: { asked: formatAddress(seen.master) },
    suggestions: ['mesoctl master list'],
  });
}

function noLeaderText({ master, members }: SeenMembers, rows: readonly MemberRow[]): string {
  const self = rows.find(({ member }) => member.self)?.member.name ?? formatAddress(master);
  if (members.cluster_id === undefined) return `${self} has not joined a cluster yet, so changes are not possible.`;
  const leader = findLeaderMember(rows);
  if (leader !== undefined)
    return `the leader, ${leader.name}, is not responding.\nRunning tasks are unaffected; changes are not possible until it responds or a new leader is elected.`;
  const voters = filterVoterRows(rows);
  const present = voters.filter(({ state }) => state === 'connected');
  const names = present.map(({ member }) => member.name).join(', ');
  return [
    `the masters have no leader. ${self} can reach ${present.length} of ${voters.length} voters (${names}); a quorum needs ${quorumSize(voters.length)}.`,
    'Running tasks are unaffected; changes are not possible until quorum is restored.',
  ].join('\n');
}
