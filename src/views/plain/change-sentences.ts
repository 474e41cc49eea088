/**
 * Announces cluster changes as sentences for screen reader users: one line per notable change, problems first, with a
 * limit on the number of lines. Pure.
 */
import { formatAge, formatClock, formatCount } from '../../base/text/format.js';
import { rankOf } from '../facts/health.js';
import type { EventRow } from '../facts/rows.js';
import type { ClusterModel, Connection } from '../model/cluster-model.js';

/** Records what has already been announced, so that only later changes are reported. */
export interface Heard {
  readonly sequence: number;
  readonly connection: Connection['kind'];
  /** The texts of the problems of apps and jobs, which the event log does not have. */
  readonly serviceProblems: readonly string[];
}

export interface Sentences {
  readonly lines: readonly string[];
  readonly heard: Heard;
}

export const NOTHING_HEARD: Heard = { sequence: 0, connection: 'connecting', serviceProblems: [] };
/** Maximum number of changes announced per call. The rest are summarized as a count. */
const MAX_SENTENCES = 5;
const MAX_FOLLOWED_PROBLEMS = 100;

/** Returns a cursor that marks the model's whole current state as announced. */
export function heardAll(model: ClusterModel): Heard {
  const { first } = model.problems(MAX_FOLLOWED_PROBLEMS);
  const serviceProblems = first.filter(({ table }) => table === 'apps' || table === 'jobs').map(({ text }) => text);
  return { sequence: model.events[0]?.sequence ?? 0, connection: model.connection.kind, serviceProblems };
}

/** Returns at most seven lines about the changes since the cursor, and the new cursor. Call every few seconds. */
export function changeSentences(model: ClusterModel, heard: Heard, nowUnixMs: number): Sentences {
  const worth = newEvents(model.events, heard.sequence)
    .filter(isWorthKnowing)
    .sort((a, b) => rankOf(a.severity) - rankOf(b.severity) || a.sequence - b.sequence);
  const next = heardAll(model);
  const problems = next.serviceProblems
    .filter((text) => !heard.serviceProblems.includes(text))
    .map((text) => ({ time: model.masterTime(nowUnixMs), text }));
  const said = [...problems, ...worth].slice(0, MAX_SENTENCES).map(({ time, text }) => `${formatClock(time)} ${text}`);
  const rest = problems.length + worth.length - said.length;
  const counted = rest > 0 ? [`and ${formatCount(rest)} more changes`] : [];
  const about = model.connection.kind === heard.connection ? [] : connectionSentence(model, nowUnixMs);
  return { lines: [...about, ...said, ...counted], heard: next };
}

function newEvents(events: readonly EventRow[], since: number): EventRow[] {
  const end = events.findIndex(({ sequence }) => sequence <= since);
  return events.slice(0, end < 0 ? events.length : end);
}

/** Whether to announce an event. Offers never are. Task and role events are frequent, so only their problems are. */
function isWorthKnowing({ kind, severity }: EventRow): boolean {
  if (kind === 'offer') return false;
  if (kind === 'task' || kind === 'role') return severity === 'bad' || severity === 'unknown';
  return true;
}

function connectionSentence({ connection, cluster }: ClusterModel, nowUnixMs: number): readonly string[] {
  const at = formatClock(nowUnixMs / 1000);
  switch (connection.kind) {
    case 'connecting':
      return [`${at} connecting`];
    case 'syncing':
      return [`${at} connected to ${cluster.leader}, reading the state of the cluster`];
    case 'live':
      return [`${at} live, the leader is ${cluster.leader}`];
    case 'stale': {
      const wait = formatAge((connection.retryAtUnixMs - nowUnixMs) / 1000);
      return [`${at} connection lost: ${connection.reason}; trying again in ${wait}`];
    }
  }
}
