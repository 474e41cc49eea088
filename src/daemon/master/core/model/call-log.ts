/**
 * History of a scheduler's recent calls and their outcomes. Most invalid calls get 202 and would otherwise be
 * invisible. Only a few ids are retained per call, never whole messages, so memory per framework is limited.
 */
import { HTTP_STATUS_OF_REJECTION, type RejectionCode } from '../../../../base/rejection.js';
import type {
  Response_Named,
  Response_Refusal,
  Response_SchedulerCall_Outcome,
} from '../../../../wire/gen/mesoctl-api.js';
import type * as scheduler from '../../../../wire/gen/scheduler.js';
import { MAX_CALL_LOG_ENTRIES } from '../limits.js';
import { BoundedHistory } from './bounded-history.js';

const NOTHING: readonly Response_Named[] = [];
const MAX_NAMES = 3;
const MAX_REFUSALS = 5;
const MAX_NAME_CHARS = 256;
const MAX_MESSAGE_CHARS = 512;

export type CallOutcome = Exclude<Response_SchedulerCall_Outcome, 'UNKNOWN'>;
export type CallSubjectKind = Exclude<Response_Named['kind'], 'UNKNOWN'>;

/** Summary of a call: its type and the ids that it refers to. */
export interface CallSummary {
  readonly type: scheduler.Call_Type;
  readonly named: readonly Readonly<Response_Named>[];
  /** Number of parts (tasks, offers, operations) that can be rejected individually. */
  readonly parts: number;
  /** The call's `Filters.refuse_seconds`. */
  readonly refuseSeconds: number | undefined;
}

export interface CallRejection {
  readonly code?: RejectionCode;
  readonly message: string;
}

export interface CallRecord extends CallSummary {
  readonly atUnixMs: number;
  outcome: CallOutcome;
  /** Why the whole call was rejected or dropped, if it was. */
  reason: string | undefined;
  httpStatus: number | undefined;
  /** The first few of the `refusedTotal` rejected parts. */
  refused: Response_Refusal[] | undefined;
  refusedTotal: number;
}

/** A run of consecutive similar calls in one history, collapsed into a single entry. */
export interface CallLogEntry {
  newest: CallRecord;
  count: number;
  readonly firstAtUnixMs: number;
  /** Sequence number of the newest call among all calls of the framework. */
  ordinal: number;
}

export interface CallLogView {
  readonly total: number;
  readonly hasEarlier: boolean;
  /** Returns the entries, ordered by their newest call. */
  lines(): readonly Readonly<CallLogEntry>[];
}

/** High-volume call types. Consecutive calls with the same outcome are collapsed, whichever ids they refer to. */
const ROUTINE: ReadonlySet<scheduler.Call_Type> = new Set<scheduler.Call_Type>([
  'ACKNOWLEDGE',
  'ACKNOWLEDGE_OPERATION_STATUS',
  'DECLINE',
  'MESSAGE',
  'RECONCILE',
  'RECONCILE_OPERATIONS',
  'REQUEST',
  'REVIVE',
  'SUPPRESS',
]);

export class CallLog implements CallLogView {
  total = 0;
  /** Whether the framework predates this leader's term, so that earlier calls are missing from the log. */
  hasEarlier = false;
  /** Successful and failed calls have separate histories, so that successes never evict failures. */
  readonly #done = new CallHistory();
  readonly #failed = new CallHistory();
  /** The call being processed. */
  #current: CallRecord | undefined;

  /** Starts recording a call. `refuse` and `drop` apply to it until `end`. */
  begin(subject: CallSummary, atUnixMs: number): void {
    this.#current = recordOf(subject, atUnixMs, 'DONE');
  }

  /** Records that the whole current call was dropped. */
  drop(reason: string): void {
    if (this.#current === undefined) return;
    this.#current.outcome = 'DROPPED';
    this.#current.reason = truncate(reason, MAX_MESSAGE_CHARS);
  }

  /** Records that one part of the current call was rejected. */
  refuse(kind: CallSubjectKind, name: string, message: string): void {
    const record = this.#current;
    if (record === undefined) return;
    record.refusedTotal++;
    if (record.refusedTotal > MAX_REFUSALS) return;
    const stored = { kind, name: truncate(name, MAX_NAME_CHARS), message: truncate(message, MAX_MESSAGE_CHARS) };
    record.refused = [...(record.refused ?? []), stored];
  }

  end(): void {
    const record = this.#current;
    if (record === undefined) return;
    this.#current = undefined;
    if (record.outcome === 'DONE' && record.refusedTotal > 0)
      record.outcome = record.refusedTotal < record.parts ? 'PARTLY' : 'DROPPED';
    this.#add(record);
  }

  /** Records a call that succeeded completely. */
  addDone(subject: CallSummary, atUnixMs: number): void {
    this.#add(recordOf(subject, atUnixMs, 'DONE'));
  }

  /** Records a call that was rejected with an HTTP error or, if there is no `code`, with an ERROR event. */
  addRefused(subject: CallSummary, atUnixMs: number, { code, message }: CallRejection): void {
    const record = recordOf(subject, atUnixMs, 'REFUSED');
    record.reason = truncate(message, MAX_MESSAGE_CHARS);
    record.httpStatus = code === undefined ? undefined : HTTP_STATUS_OF_REJECTION[code];
    this.#add(record);
  }

  lines(): readonly CallLogEntry[] {
    return [...this.#done.all(), ...this.#failed.all()].sort((a, b) => a.ordinal - b.ordinal);
  }

  #add(record: CallRecord): void {
    this.total++;
    (record.outcome === 'DONE' ? this.#done : this.#failed).add(record, this.total);
  }
}

/** Lists every field explicitly, because a spread is ten times slower. */
function recordOf(
  { type, named, parts, refuseSeconds }: CallSummary,
  atUnixMs: number,
  outcome: CallOutcome,
): CallRecord {
  return {
    type,
    named,
    parts,
    refuseSeconds,
    atUnixMs,
    outcome,
    reason: undefined,
    httpStatus: undefined,
    refused: undefined,
    refusedTotal: 0,
  };
}

class CallHistory {
  readonly #lines = new BoundedHistory<CallLogEntry>(MAX_CALL_LOG_ENTRIES);
  #last: CallLogEntry | undefined;

  all(): Iterable<CallLogEntry> {
    return this.#lines;
  }

  add(record: CallRecord, ordinal: number): void {
    const last = this.#last;
    if (last !== undefined && isRepeated(last.newest, record)) {
      last.newest = record;
      last.count++;
      last.ordinal = ordinal;
      return;
    }
    this.#last = { newest: record, count: 1, firstAtUnixMs: record.atUnixMs, ordinal };
    this.#lines.push(this.#last);
  }
}

function isRepeated(before: CallRecord, record: CallRecord): boolean {
  if (before.type !== record.type || before.outcome !== record.outcome || before.reason !== record.reason) return false;
  if (ROUTINE.has(record.type)) return before.refused?.[0]?.message === record.refused?.[0]?.message;
  return record.outcome !== 'DONE' && isAlike(before.named, record.named) && isAlike(before.refused, record.refused);
}

function isAlike(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** Summarizes `items` as a count and the first few names. Returns an empty list if there are none. */
export function summarizeCallSubjects<T>(
  kind: CallSubjectKind,
  items: readonly T[] | undefined,
  nameOf: (item: T) => string,
): readonly Response_Named[] {
  if (items === undefined || items.length === 0) return NOTHING;
  const first = items.slice(0, MAX_NAMES).map((item) => truncate(nameOf(item), MAX_NAME_CHARS));
  return [{ kind, total: items.length, first }];
}

/**
 * Truncates text without splitting a surrogate pair. The result is copied, because a V8 slice would retain the whole
 * string.
 */
export function truncate(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text;
  const isHalf = (text.codePointAt(maxChars - 2) ?? 0) > 0xffff;
  return `${Array.from(text.slice(0, isHalf ? maxChars - 2 : maxChars - 1)).join('')}…`;
}
