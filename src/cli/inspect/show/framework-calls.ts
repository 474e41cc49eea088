/** Implements `framework show --calls`: prints a scheduler's recent calls and their outcomes. */

import { isUnknownCall, MesoError } from '../../../base/error.js';
import {
  formatAge,
  formatCount,
  formatCountWithNoun,
  formatLocalDateTime,
  formatTimeAndAge,
  formatTimeOfDay,
  shortId,
} from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { callRejectionReasons, formatCallArguments } from '../../../views/fields/entities/call-text.js';
import {
  FRAMEWORK_CALLS_JSON_FIELDS,
  type FrameworkCallHistory,
} from '../../../views/fields/entities/framework-calls.js';
import type { FrameworkFindMatch } from '../../../views/fields/entities/framework-detail.js';
import { toJsonRecord } from '../../../views/fields/json.js';
import { displayWidth, replaceControlChars, truncateEnd } from '../../../views/text/width.js';
import { wrapWords } from '../../../views/text/wrap.js';
import type { Response_FrameworkCalls, Response_SchedulerCall } from '../../../wire/gen/mesoctl-api.js';
import type { FrameworkID } from '../../../wire/gen/mesos.js';
import { formatTable } from '../../shared/output/table.js';
import { FRAMEWORK_REFERENCE_KIND } from '../../shared/sessions/resolve-reference.js';
import { type ShowContext, type ShowFlags, type ShowOutput, showEntity } from './show-one.js';

const WIDTH = 80;
const DAY = 86_400;
const HEADS = ['TIME', 'CALL', { head: 'COUNT', align: 'right' }, 'OUTCOME', 'SUBJECT'] as const;

export function showFrameworkCalls(reference: string, flags: ShowFlags): Promise<void> {
  return showEntity(FRAMEWORK_REFERENCE_KIND, reference, flags, async (match, context) => {
    const { framework } = match as FrameworkFindMatch;
    const answer = await fetchFrameworkCalls(framework.framework_id, context);
    return describeFrameworkCalls({ framework, answer }, context.now, flags.output === 'wide');
  });
}

/** Fetches a framework's recent calls. Throws PROTOCOL, naming the master's version, if the master is too old. */
export async function fetchFrameworkCalls(
  frameworkId: FrameworkID,
  { session: { client }, signal }: Pick<ShowContext, 'session' | 'signal'>,
): Promise<Response_FrameworkCalls> {
  try {
    return await client.frameworkCalls(frameworkId, { signal });
  } catch (error) {
    if (!isUnknownCall(error)) throw error;
    const { version = 'of an unknown version', api_version } = await client.getInfo({ signal });
    const text = `the master is mesoctl ${version} with extension API ${api_version}, but call history requires API 6`;
    throw new MesoError('PROTOCOL', text, {
      cause: error,
      details: { version, api_version },
      suggestions: ['upgrade the masters', 'search the master\'s log for "accept refused" and "kill ignored"'],
    });
  }
}

/** Builds the output. `isWide` prints each call on one untruncated line. */
export function describeFrameworkCalls(known: FrameworkCallHistory, now: number, isWide: boolean): ShowOutput {
  const id = known.framework.framework_id.value;
  return {
    id,
    record: () => toJsonRecord(FRAMEWORK_CALLS_JSON_FIELDS, known),
    text: () => `${[...headLines(known, now), ...callLines(known.answer, now, isWide)].join('\n')}\n`,
    next: [sh`mesoctl framework show ${id}`, sh`mesoctl task list --filter framework_id==${id}`],
  };
}

function headLines({ framework, answer }: FrameworkCallHistory, now: number): readonly string[] {
  const name = replaceControlChars(framework.name ?? framework.framework_id.value);
  const count = Number(answer.total);
  const calls = count === 0 ? 'no calls' : formatCountWithNoun(count, 'call');
  const head = `${name}: ${calls} since ${formatTimeAndAge(answer.since, now)}`;
  return answer.has_earlier ? [head, 'The leader changed at that time, so earlier calls are not available.'] : [head];
}

function callLines({ calls = [] }: Response_FrameworkCalls, now: number, isWide: boolean): readonly string[] {
  if (calls.length === 0) return [];
  return ['', ...(isWide ? wideLines(calls) : narrowLines(calls, now))];
}

function wideLines(calls: readonly Response_SchedulerCall[]): readonly string[] {
  const rows = calls.map((call) => [
    formatLocalDateTime(call.time),
    ...cellsOf(call),
    formatCallArguments(call, (id) => id),
    callRejectionReasons(call).join('; '),
  ]);
  return formatTable([...HEADS, 'WHY'], rows);
}

function cellsOf({ type, count, outcome }: Response_SchedulerCall): readonly string[] {
  return [type, formatCount(Number(count)), outcome];
}

/** Formats calls with their reasons on the following lines, indented to the CALL column. */
function narrowLines(calls: readonly Response_SchedulerCall[], now: number): readonly string[] {
  const rows = calls.map((call) => [timeText(call.time, now), ...cellsOf(call), formatCallArguments(call, shortId)]);
  const [head = '', ...lines] = formatTable(HEADS, rows);
  const indent = ' '.repeat(Math.max(0, head.indexOf('CALL')));
  return [
    head,
    ...lines.flatMap((line, i) => [
      truncateEnd(line, WIDTH),
      ...callRejectionReasons(calls[i] as Response_SchedulerCall).flatMap((reason) =>
        wrapWords(reason, WIDTH - displayWidth(indent)).map((piece) => indent + piece),
      ),
    ]),
  ];
}

function timeText(at: number, now: number): string {
  return now - at < DAY ? formatTimeOfDay(at) : `${formatAge(now - at)} ago`;
}
