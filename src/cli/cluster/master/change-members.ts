/**
 * Applies one Raft membership change and shows progress. If the response is lost, it reads the member list to determine
 * the outcome.
 *
 * Invariants: a change is never sent twice, and success is reported only when a leader confirms it.
 */
import { isTransient, MesoError } from '../../../base/error.js';
import { findNearest } from '../../../base/text/nearest.js';
import { outcomeUnknownError } from '../../../client/outcome-unknown.js';
import { memberStateText } from '../../../views/fields/cluster/member-columns.js';
import type { MemberRow } from '../../../views/fields/cluster/member-rows.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { Progress } from '../../shared/output/progress.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { type MastersSession, pollLeaderForMembers } from './masters-session.js';

/** Options that all membership commands share. */
export interface MembershipChangeOptions {
  readonly dryRun: boolean;
  readonly json: boolean;
}

export interface MembershipChange {
  readonly call: api.Call;
  /** Names the change in errors, such as "the addition of m4". */
  readonly what: string;
  /** Progress text, such as "Waiting for m4 to join". */
  readonly progress: string;
  /** Explains what continues on the leader after the command stops waiting. */
  readonly continuationNote: string;
  isDone(members: api.Response_Members): boolean;
}

export type ChangeOutcome =
  | { readonly kind: 'done'; readonly members: api.Response_Members }
  /** The user interrupted the wait. */
  | { readonly kind: 'left'; readonly exitStatus: number };

export async function applyMembershipChange(change: MembershipChange, session: MastersSession): Promise<ChangeOutcome> {
  const { client, console, timeoutMs, nowMs } = session;
  const interrupts = new InterruptSignalListener(1);
  const progress = new Progress(console, change.progress, nowMs);
  const stopped = interrupts.stage(0);
  try {
    const members = await withinTimeout(timeoutMs, change.what, (deadline) =>
      client.changeMembers(change.call, { signal: AbortSignal.any([deadline, stopped]), timeoutMs }),
    );
    return { kind: 'done', members };
  } catch (error) {
    if (stopped.aborted) {
      console.printMessage(`mesoctl: stopped waiting; ${change.continuationNote}`);
      return { kind: 'left', exitStatus: 128 + (interrupts.first?.signal ?? 0) };
    }
    return { kind: 'done', members: await resolveOutcome(change, error, session) };
  } finally {
    progress.end();
    interrupts.close();
  }
}

/**
 * Checks the outcome after an error. Resolves if the change was applied anyway, and otherwise rejects with the most
 * specific error.
 */
async function resolveOutcome(
  change: MembershipChange,
  error: unknown,
  session: MastersSession,
): Promise<api.Response_Members> {
  if (!(error instanceof MesoError)) throw error;
  if (error.code === 'TIMEOUT')
    throw new MesoError('TIMEOUT', `${error.message}; ${change.continuationNote}`, {
      suggestions: ['mesoctl master list'],
    });
  if (!isTransient(error, 'membership')) throw error;
  // The change may have been applied, or may still be in progress.
  const seen = await pollLeaderForMembers(session).catch(() => undefined);
  if (seen?.isLeader === true && change.isDone(seen.members)) return seen.members;
  if (error.code === 'OUTCOME_UNKNOWN') throw outcomeUnknownError(change.what, error, 'mesoctl master list');
  // There is a leader, so its temporary refusal means that it timed out waiting for the change.
  if (error.code === 'NO_LEADER' && seen?.isLeader === true)
    throw new MesoError('TIMEOUT', error.message, { details: error.details, suggestions: ['mesoctl master list'] });
  throw error;
}

/** Returns the member with the given name. Throws NOT_FOUND if there is none. */
export function memberByName(name: string, rows: readonly MemberRow[]): MemberRow {
  const found = rows.find(({ member }) => member.name === name);
  if (found !== undefined) return found;
  const names = rows.map(({ member }) => member.name);
  const near = findNearest(name, names);
  const hint = near === undefined ? `The masters are ${names.join(', ')}.` : `Did you mean ${near}?`;
  throw new MesoError('NOT_FOUND', `master "${name}" not found. ${hint}`, {
    details: { name, members: names },
    suggestions: ['mesoctl master list'],
  });
}

/** Describes a member, such as `m3 voter 10.0.0.3:5060 silent 3s`. */
export function formatMemberSummary(row: MemberRow): string {
  const { name, role, leader, raft_address } = row.member;
  return `${name} ${leader ? 'leader' : role.toLowerCase()} ${raft_address} ${memberStateText(row)}`;
}
