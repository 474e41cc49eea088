/**
 * The compact form of the outcomes of ended members. A page stays one string in memory, so that a takeover does not
 * parse it and an outcome takes about 25 bytes. The store deflates it.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import type { OutcomePage } from '../core/protocol/job-archive.js';
import type { OutcomeCounts, Run, RunMember, RunState } from '../records/jobs.js';
import { formatMemberId, taskNumberOf } from '../records/run-id.js';

export const OUTCOMES_PER_PAGE = 1_000;
/** Only the first distinct results of a page keep their message, because messages may differ for every task. */
const MAX_MESSAGES = 50;
const MAX_MESSAGE_CHARS = 200;

type Agent = Pick<RunMember, 'agentId' | 'host'>;
type Result = Pick<RunMember, 'state' | 'exitStatus' | 'cause' | 'endCause' | 'message' | 'isAgentLost' | 'stoppedBy'>;
/** `agent` and `result` are positions in the page's lists of distinct values. */
type Row = [index: number, agent: number, result: number, task: number, attempt: number, preemptions: number];

export function toRunMember(member: Run): RunMember {
  const { attempt, cause, exitStatus, index = 0, isAgentLost, message, place, preemptions, state, taskId } = member;
  const { agentId, host } = place ?? {};
  const { endCause, isDownloading, stoppedBy } = member;
  const result = { state, exitStatus, cause, endCause, message, isAgentLost, isDownloading, stoppedBy };
  return { index, attempt, taskId, agentId, host, containerId: member.containerId, preemptions, ...result };
}

export function outcomeOf(state: RunState): keyof OutcomeCounts {
  return state === 'succeeded' || state === 'stopped' ? state : 'failed';
}

/** `members` must be in ascending order. */
export function encodeOutcomePage(runId: string, number: number, members: readonly RunMember[]): OutcomePage {
  const agents = new Map<string, number>();
  const results = new Map<string, number>();
  const counts = { succeeded: 0, failed: 0, stopped: 0 };
  const rows = members.map((member): Row => {
    const { agentId, attempt, cause, exitStatus, host, index, isAgentLost, preemptions = 0, state, taskId } = member;
    counts[outcomeOf(state)]++;
    const message = results.size < MAX_MESSAGES ? member.message?.slice(0, MAX_MESSAGE_CHARS) : undefined;
    const { endCause, stoppedBy } = member;
    const result = intern(results, { state, exitStatus, cause, endCause, message, isAgentLost, stoppedBy });
    return [index, intern(agents, { agentId, host }), result, taskNumberOf(taskId), attempt, preemptions];
  });
  const text = `[[${[...agents.keys()].join()}],[${[...results.keys()].join()}],${JSON.stringify(rows)}]`;
  return { runId, number, counts, text };
}

export function decodeOutcomePage({ runId, text }: OutcomePage): RunMember[] {
  const [agents, results, rows] = JSON.parse(text) as [Agent[], Result[], Row[]];
  return rows.map(([index, agent, result, task, attempt, preemptions]) => ({
    index,
    attempt,
    taskId: `${formatMemberId(runId, index)}.${task}`,
    preemptions: preemptions || undefined,
    ...agents[agent],
    ...(results[result] as Result),
  }));
}

function intern(known: Map<string, number>, value: Agent | Result): number {
  const text = JSON.stringify(value);
  return getOrInsert(known, text, () => known.size);
}
