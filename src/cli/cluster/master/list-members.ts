/** Implements `master list`: prints the leader's view of the masters, or another master's view with a warning. */
import type { SeenMembers } from '../../../client/operator-client.js';
import { formatAddress } from '../../../net/address.js';
import { MEMBER_COLUMNS, shortMemberId } from '../../../views/fields/cluster/member-columns.js';
import {
  computeFailureTolerance,
  failureToleranceText,
  filterVoterRows,
  findLeaderMember,
  type MemberRow,
} from '../../../views/fields/cluster/member-rows.js';
import { plainCellFormatContext } from '../../../views/fields/field.js';
import { chooseColumns, type ListFlags } from '../../shared/list/list-options.js';
import { ListTable } from '../../shared/list/list-table.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';
import type { MastersSession } from './masters-session.js';
import { fetchMemberRowsWithVersions } from './member-releases.js';

export type MemberListFlags = SessionFlags & Pick<ListFlags, 'output' | 'json' | 'columns' | 'no-header'>;

export function listMembers(flags: MemberListFlags): Promise<void> {
  checkFlags(flags);
  return withSession(flags, (session) => printMembers(flags, session));
}

/** Throws BAD_INPUT for invalid flags before the cluster is contacted. */
function checkFlags(flags: MemberListFlags): void {
  chooseColumns(flags.columns, resolveOutputFormat(flags), MEMBER_COLUMNS);
}

export async function printMembers(flags: MemberListFlags, session: MastersSession): Promise<void> {
  const { client, console, timeoutMs } = session;
  const format = resolveOutputFormat(flags);
  const { seen, rows } = await withinTimeout(timeoutMs, 'the list of masters', async (signal) => {
    const seen = await client.members({ signal });
    return { seen, rows: await fetchMemberRowsWithVersions(client, seen, signal) };
  });
  const caveat = caveatOf(seen, rows);
  if (caveat !== undefined) console.printMessage(caveat);
  if (format === 'json' || format === 'yaml') {
    await console.print(
      await formatJsonOrYaml(
        format,
        rows.map((row) => memberRecord(row, seen)),
      ),
    );
    return;
  }
  if (rows.length === 0) return;
  const lines = format === 'name' ? rows.map(({ member }) => member.name) : tableLines(flags, rows, console);
  await console.print(`${lines.join('\n')}\n`);
  console.hint(
    `${failureToleranceText(computeFailureTolerance(filterVoterRows(rows)))}${seen.isLeader ? '' : ', according to a non-leader'}`,
  );
}

function tableLines(
  flags: MemberListFlags,
  rows: readonly MemberRow[],
  console: MastersSession['console'],
): readonly string[] {
  const format = resolveOutputFormat(flags);
  const isUntruncated = flags.columns !== undefined || format === 'wide';
  const context = plainCellFormatContext(0, format === 'wide' ? (id) => id : shortMemberId);
  const table = new ListTable(rows, context, {
    columns: chooseColumns(flags.columns, format, MEMBER_COLUMNS),
    available: isUntruncated ? undefined : console.columns,
    color: console.color,
  });
  return [...(flags['no-header'] ? [] : [table.header()]), ...rows.map((row) => table.line(row, context))];
}

/** Returns a warning about the list's reliability, or undefined if it comes from the leader. */
function caveatOf(seen: SeenMembers, rows: readonly MemberRow[]): string | undefined {
  const self = rows.find(({ member }) => member.self)?.member.name ?? formatAddress(seen.master);
  if (seen.members.cluster_id === undefined)
    return `${self} has not joined a cluster yet: it is waiting for its --peers, or to be added.`;
  if (seen.isLeader) return undefined;
  const leader = findLeaderMember(rows);
  const who = leader === undefined ? 'No leader is elected' : `The leader, ${leader.name}, is not responding`;
  return `${who}: showing the view of ${self}. Replication lag is available only from a leader.`;
}

/** Returns a member as specified by docs/schemas/master-list.json. */
function memberRecord({ member, state, lag, severity }: MemberRow, { isLeader, members }: SeenMembers): object {
  return {
    name: member.name,
    id: member.id,
    raft_address: member.raft_address,
    role: member.role,
    leader: member.leader,
    state: state.toUpperCase(),
    silent_seconds: member.silent_seconds ?? null,
    lag: lag ?? null,
    durable_index: member.durable_index === undefined ? null : Number(member.durable_index),
    features: member.features ?? null,
    mesoctl_version: member.version ?? null,
    asked: member.self,
    by_leader: isLeader,
    term: Number(members.term),
    severity,
  };
}
