/**
 * Implements `master remove NAME`. Removal is irreversible, because the cluster refuses the removed master's work
 * directory afterwards, so the user must type the name to confirm.
 */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import {
  computeFailureTolerance,
  type FailureTolerance,
  failureToleranceText,
  filterVoterRows,
  findLeaderMember,
  type MemberRow,
  memberRows,
  quorumSize,
} from '../../../views/fields/cluster/member-rows.js';
import { confirmByName, type NameConfirmationOptions } from '../../shared/input/confirm.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import {
  applyMembershipChange,
  formatMemberSummary,
  type MembershipChangeOptions,
  memberByName,
} from './change-members.js';
import { fetchMembersFromLeader, type MastersSession, pollLeaderForMembers } from './masters-session.js';

export interface RemoveOptions extends MembershipChangeOptions, NameConfirmationOptions {
  /** Value of `--yes`, which is not sufficient for this command. */
  readonly yes: boolean;
}

/** JSON output, specified by docs/schemas/master-remove.json. */
interface RemoveResult {
  readonly name: string;
  readonly id: string;
  readonly raft_address: string;
  readonly before: FailureTolerance;
  readonly after: FailureTolerance;
  /** The leader after the removal. Null in a dry run that removes the leader, or if no configured master knows it. */
  readonly leader: string | null;
  readonly dry_run: boolean;
}

interface Removal {
  readonly target: MemberRow;
  readonly stay: readonly MemberRow[];
  readonly before: FailureTolerance;
}

/** Removes a master from the Raft cluster and returns the exit status. */
export async function removeMember(name: string, options: RemoveOptions, session: MastersSession): Promise<number> {
  const { console } = session;
  const removal = validateRemoval(name, await fetchMembersFromLeader(session));
  const { target, stay, before } = removal;
  const expected = computeFailureTolerance(filterVoterRows(stay));
  if (options.dryRun) {
    const leader = findLeaderMember(stay)?.name;
    await console.print(
      options.json
        ? jsonOf(removal, expected, leader, true)
        : `would remove ${formatMemberSummary(target)}: ${failureToleranceText(before)}, then ${failureToleranceText(expected)}\n`,
    );
    return 0;
  }
  if (!(await confirmRemoval(removal, options, session))) return 1;
  const outcome = await applyMembershipChange(removalOf(target), session);
  if (outcome.kind === 'left') return outcome.exitStatus;
  const now = memberRows({ ...outcome, isLeader: true });
  const leader = target.member.leader ? await successorOf(name, session) : findLeaderMember(now)?.name;
  const after = computeFailureTolerance(filterVoterRows(now.length === 0 ? stay : now));
  await console.print(
    options.json
      ? jsonOf(removal, after, leader, false)
      : `Removed ${name} (${target.member.raft_address}). ${leadText(leader)}; ${failureToleranceText(after)}\n`,
  );
  console.hint(`Stop ${name} if it is still running, and delete its work directory, which cannot be used to rejoin.`);
  return 0;
}

/** Validates the removal by the leader's rules. Throws NOT_FOUND or REFUSED. */
function validateRemoval(name: string, rows: readonly MemberRow[]): Removal {
  const target = memberByName(name, rows);
  const stay = rows.filter((row) => row !== target);
  const voters = filterVoterRows(rows);
  const remaining = filterVoterRows(stay);
  const removal = { target, stay, before: computeFailureTolerance(voters) };
  if (remaining.length === voters.length) return removal;
  if (remaining.length === 0)
    throw new MesoError('REFUSED', `${name} is the only voter; add another master before removing it`, {
      suggestions: ['mesoctl master add NAME=HOST:PORT'],
    });
  const away = remaining.filter(({ state }) => state !== 'connected');
  if (remaining.length - away.length >= quorumSize(remaining.length)) return removal;
  const names = away.map(({ member }) => member.name).join(', ');
  throw new MesoError('REFUSED', `removing ${name} would lose quorum: ${names} cannot be reached`, {
    details: { name, away: away.map(({ member }) => member.name) },
    suggestions: away
      .slice(0, 2)
      .map(({ member }) => `start ${member.name}, or: ${sh`mesoctl master remove ${member.name}`}`),
  });
}

async function confirmRemoval(
  { target, stay, before }: Removal,
  options: RemoveOptions,
  session: MastersSession,
): Promise<boolean> {
  const cluster = await fetchClusterDisplayName(session);
  const { name, leader } = target.member;
  const items = [
    formatMemberSummary(target),
    `now ${failureToleranceText(before)}, then ${failureToleranceText(computeFailureTolerance(filterVoterRows(stay)))}`,
    ...(leader ? ['it is the leader: a new leader will be elected'] : []),
  ];
  if (options.yes && options.confirm === undefined)
    throw new MesoError(
      'BAD_INPUT',
      `Remove ${name} from ${cluster}? This requires --confirm instead of --yes; nothing was changed.`,
      {
        details: { items },
        suggestions: [sh`--confirm ${name}`, '--dry-run to preview the change'],
      },
    );
  return confirmByName({ text: `Remove ${name} from ${cluster}?`, items, name }, options, session.console);
}

function removalOf({ member: { name, id } }: MemberRow): Parameters<typeof applyMembershipChange>[0] {
  return {
    call: { type: 'REMOVE_MEMBER', remove_member: { name } },
    what: `the removal of ${name}`,
    progress: `Waiting for a quorum to commit the removal of ${name}`,
    continuationNote: 'the leader keeps trying, for up to a minute in total',
    isDone: ({ members = [] }) => !members.some((member) => member.id === id),
  };
}

/** Waits for a leader other than `name` and returns its name, or undefined if no reachable master knows one. */
async function successorOf(name: string, session: MastersSession): Promise<string | undefined> {
  const isOther = (rows: readonly MemberRow[]) => findLeaderMember(rows)?.name !== name;
  const seen = await pollLeaderForMembers(session, (one) => isOther(memberRows(one))).catch(() => undefined);
  const rows = seen === undefined ? [] : memberRows(seen);
  return isOther(rows) ? findLeaderMember(rows)?.name : undefined;
}

function leadText(leader: string | undefined): string {
  return leader === undefined ? 'Query another master for the new leader' : `${leader} is the leader`;
}

function jsonOf(
  { target, before }: Removal,
  after: FailureTolerance,
  leader: string | undefined,
  dryRun: boolean,
): string {
  const { name, id, raft_address } = target.member;
  const result: RemoveResult = { name, id, raft_address, before, after, leader: leader ?? null, dry_run: dryRun };
  return `${JSON.stringify(result, null, 2)}\n`;
}
