/**
 * Implements `master transfer NAME`, which hands leadership to another master. It is reversible, so there is no
 * confirmation prompt.
 */
import { MesoError } from '../../../base/error.js';
import { memberStateText } from '../../../views/fields/cluster/member-columns.js';
import { findLeaderMember, type MemberRow } from '../../../views/fields/cluster/member-rows.js';
import { applyMembershipChange, type MembershipChangeOptions, memberByName } from './change-members.js';
import { fetchMembersFromLeader, type MastersSession } from './masters-session.js';

/** JSON output, specified by docs/schemas/master-transfer.json. */
interface TransferResult {
  readonly leader: string;
  /** The previous leader. It equals `leader` if no transfer was needed. */
  readonly from: string;
  readonly dry_run: boolean;
}

/** Transfers leadership to the named master and returns the exit status. */
export async function transferLeadership(
  name: string,
  options: MembershipChangeOptions,
  session: MastersSession,
): Promise<number> {
  const { console } = session;
  const rows = await fetchMembersFromLeader(session);
  const target = memberByName(name, rows);
  const from = findLeaderMember(rows)?.name ?? '';
  const isNeeded = !target.member.leader;
  if (isNeeded) validateTarget(target);
  if (isNeeded && !options.dryRun) {
    const outcome = await applyMembershipChange(transferTo(target), session);
    if (outcome.kind === 'left') return outcome.exitStatus;
  }
  const result: TransferResult = { leader: name, from, dry_run: options.dryRun };
  await console.print(options.json ? `${JSON.stringify(result, null, 2)}\n` : textOf(result, target, isNeeded));
  return 0;
}

/** Checks by the leader's rules that `target` can lead. Throws REFUSED. */
function validateTarget(target: MemberRow): void {
  const { member, state } = target;
  const suggestions = ['mesoctl master list'];
  if (member.role !== 'VOTER') {
    const what = member.role === 'LEARNER' ? 'a learner' : 'leaving';
    throw new MesoError('REFUSED', `${member.name} is ${what}: only a voter can lead`, { suggestions });
  }
  if (state !== 'connected')
    throw new MesoError('REFUSED', `${member.name} is ${memberStateText(target)}: it cannot lead now`, { suggestions });
}

function transferTo({ member: { name } }: MemberRow): Parameters<typeof applyMembershipChange>[0] {
  return {
    call: { type: 'TRANSFER_LEADERSHIP', transfer_leadership: { name } },
    what: `the transfer to ${name}`,
    progress: `Waiting for ${name} to take over`,
    continuationNote: `${name} may still take over`,
    isDone: ({ members = [] }) => members.some((member) => member.leader && member.name === name),
  };
}

function textOf({ leader, from, dry_run }: TransferResult, { lag }: MemberRow, isNeeded: boolean): string {
  if (!isNeeded) return `${leader} is already the leader\n`;
  if (!dry_run) return `Transferred leadership from ${from} to ${leader}\n`;
  const behind = lag === undefined || lag === 0 ? '' : `, which is ${lag} entries behind and catches up first`;
  return `would transfer leadership from ${from} to ${leader}${behind}\n`;
}
