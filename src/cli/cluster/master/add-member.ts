/**
 * Implements `master add NAME=HOST:PORT`, which makes a master started with `--join` a voting member. The cluster
 * refuses unannounced masters, so this command runs first and waits for it.
 */

import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { sh } from '../../../base/text/shell-word.js';
import { type NamedAddress, parseNamedAddress } from '../../../daemon/config/flag-kinds.js';
import {
  computeFailureTolerance,
  type FailureTolerance,
  failureToleranceText,
  filterVoterRows,
  findLeaderMember,
  type MemberRow,
  memberRows,
} from '../../../views/fields/cluster/member-rows.js';
import { applyMembershipChange, type MembershipChangeOptions } from './change-members.js';
import { fetchMembersFromLeader, type MastersSession } from './masters-session.js';

/** JSON output, specified by docs/schemas/master-add.json. */
interface AddResult {
  readonly name: string;
  /** Member ID, or null in a dry run. */
  readonly id: string | null;
  readonly raft_address: string;
  readonly before: FailureTolerance;
  readonly after: FailureTolerance;
  readonly dry_run: boolean;
}

/** Parses `NAME=HOST:PORT`. Throws BAD_INPUT. */
export function parseNewMember(text: string): NamedAddress {
  const newcomer = parseNamedAddress(text);
  if (!isRejection(newcomer)) return newcomer;
  throw new MesoError('BAD_INPUT', newcomer.message, { suggestions: ['mesoctl master add m4=10.0.0.4:5060'] });
}

/** Adds a master to the Raft cluster and returns the exit status. */
export async function addMember(
  newcomer: NamedAddress,
  options: MembershipChangeOptions,
  session: MastersSession,
): Promise<number> {
  const { console } = session;
  const rows = await fetchMembersFromLeader(session);
  const existing = rows.find(({ member }) => member.name === newcomer.name);
  if (existing !== undefined) throw alreadyMemberError(existing, newcomer);
  const voters = filterVoterRows(rows);
  const before = computeFailureTolerance(voters);
  const expected = computeFailureTolerance([...voters, { state: 'connected' }]);
  if (options.dryRun) {
    await console.print(
      options.json
        ? jsonOf(newcomer, { id: null, before, after: expected, dryRun: true })
        : `would add ${newcomer.name} at ${newcomer.address}: ${failureToleranceText(before)}, then ${failureToleranceText(expected)}\n`,
    );
    return 0;
  }
  const leader = findLeaderMember(rows)?.raft_address ?? 'HOST:PORT';
  console.hint(
    `Start ${newcomer.name} now if it is not running: ${sh`mesoctl master start --name ${newcomer.name} --join ${leader}`}`,
  );
  const outcome = await applyMembershipChange(additionOf(newcomer), session);
  if (outcome.kind === 'left') return outcome.exitStatus;
  const now = memberRows({ ...outcome, isLeader: true });
  const id = now.find(({ member }) => member.name === newcomer.name)?.member.id ?? null;
  const after = computeFailureTolerance(filterVoterRows(now));
  await console.print(
    options.json
      ? jsonOf(newcomer, { id, before, after, dryRun: false })
      : `Added ${newcomer.name} (${newcomer.address}) as a voter. ${failureToleranceText(after)}\n`,
  );
  if (after.voters % 2 === 0)
    console.hint(`${after.voters} voters tolerate no more failures than ${after.voters - 1}: use an odd number.`);
  return 0;
}

function additionOf({ name, address }: NamedAddress): Parameters<typeof applyMembershipChange>[0] {
  return {
    call: { type: 'ADD_MEMBER', add_member: { name, raft_address: address } },
    what: `the addition of ${name}`,
    progress: `Waiting for ${name} at ${address} to join`,
    continuationNote: `the leader keeps waiting for ${name}, for up to a minute in total`,
    isDone: ({ members = [] }) => members.some((member) => member.name === name && member.role === 'VOTER'),
  };
}

function alreadyMemberError({ member }: MemberRow, { name, address }: NamedAddress): MesoError {
  const isSame = member.raft_address === address;
  const text =
    member.role === 'LEARNER'
      ? `${name} is already a member and is catching up; it will become a voter automatically`
      : `${name} is already a member${isSame ? '' : `, at ${member.raft_address}`}`;
  return new MesoError('REFUSED', text, {
    details: { name, raft_address: member.raft_address, role: member.role },
    suggestions: ['mesoctl master list', 'another name'],
  });
}

interface AdditionDetails {
  readonly id: string | null;
  readonly before: FailureTolerance;
  readonly after: FailureTolerance;
  readonly dryRun: boolean;
}

function jsonOf({ name, address }: NamedAddress, { id, before, after, dryRun }: AdditionDetails): string {
  const result: AddResult = { name, id, raft_address: address, before, after, dry_run: dryRun };
  return `${JSON.stringify(result, null, 2)}\n`;
}
