/** Implements `why --at` and `problem list --since`. The JSON is specified by docs/schemas/history.json. */

import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { formatAge, formatCountWithNoun, formatLocalDateTime, formatTimeOfDay } from '../../../base/text/format.js';
import { jobIdOfName } from '../../../services/spec/app-id.js';
import { withNames } from '../../../views/fields/health/problems.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { GetHistory, History, ProblemPeriod } from '../../../wire/gen/mesoctl-history.js';
import type { ProblemSubject } from '../../../wire/gen/mesoctl-problems.js';
import { parsePastTime } from '../../shared/args/parse-time.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { callAccountApi } from '../../shared/sessions/account-calls.js';
import { type SessionFlags, withSession } from '../../shared/sessions/session.js';

type HistoryFlags = SessionFlags & Parameters<typeof resolveOutputFormat>[0];
type SubjectArgs = Partial<Record<'id' | 'kind', string | undefined>>;

const CHANGES_SECONDS = 30 * 60;
const MAX_SHOWN_SYMPTOMS = 10;
const PLACEMENT_FLAGS = [
  'cpus',
  'mem',
  'disk',
  'gpus',
  'ports',
  'revocable',
  'role',
  'framework',
  'on',
  'where',
  'agents',
];

export function listPastProblems(text: string, flags: HistoryFlags): Promise<void> {
  const since = parseTimeFlag('since', text);
  return show({ since }, flags, ({ omitted_problems, problems = [] }) => {
    const rows = problems.map(({ opened_at, problem, resolved_at }) => [
      formatLocalDateTime(opened_at).slice(0, 19),
      formatAge((resolved_at ?? Date.now() / 1000) - opened_at),
      resolved_at === undefined ? 'open' : 'resolved',
      problem.severity.toLowerCase(),
      problem.impact === undefined ? problem.title : `${problem.title} (${problem.impact})`,
    ]);
    if (rows.length === 0) return [`No problems were recorded since ${formatLocalDateTime(since)}.`];
    return [
      ...formatTable(['OPENED', 'FOR', 'STATE', 'SEVERITY', 'PROBLEM'], rows),
      ...formatOmitted(omitted_problems, 'problem'),
    ];
  });
}

export function runWhyAt(text: string, args: SubjectArgs, flags: HistoryFlags): Promise<void> {
  const [other] = Object.entries(flags).find(([name, value]) => value && PLACEMENT_FLAGS.includes(name)) ?? [];
  if (other !== undefined) throw new MesoError('BAD_INPUT', `--${other} does not apply to "why --at"`);
  const since = parseTimeFlag('at', text);
  const subject = toSubject(args);
  // A time without seconds stands for its whole minute.
  const until = since % 60 === 0 && !/:\d\d:\d\d/.test(text) ? since + 59.999 : since;
  const request = { since, until, changes_since: since - CHANGES_SECONDS, subject };
  return show(request, flags, ({ changes = [], gaps = [], omitted_changes, omitted_problems, problems = [] }) => {
    const isUnknown = gaps.some((gap) => gap.until > since);
    const rows = changes.map(({ author = '', time, title }) => [formatTimeOfDay(time), author, title]);
    return [
      `Problems${subject ? ` of ${args.kind} ${args.id}` : ''} at ${formatLocalDateTime(since)}:`,
      ...(problems.length === 0
        ? [isUnknown ? '  unknown' : '  none recorded']
        : [...problems].reverse().flatMap(formatPeriod)),
      ...formatOmitted(omitted_problems, 'problem'),
      '',
      'Changes in the 30 minutes before:',
      ...(rows.length === 0 ? ['none recorded'] : formatTable(['TIME', 'BY', 'CHANGE'], rows)).map(
        (line) => `  ${line}`,
      ),
      ...formatOmitted(omitted_changes, 'change'),
    ];
  });
}

function show(get_history: GetHistory, flags: HistoryFlags, toLines: (history: History) => readonly string[]) {
  const format = resolveOutputFormat(flags);
  return withSession(flags, async (session) => {
    const { console } = session;
    const history =
      (await callAccountApi({ type: 'GET_HISTORY', get_history }, 'history', 'the history', session)) ?? {};
    const { changes = [], gaps = [], omitted_changes = 0, omitted_problems = 0, problems = [] } = history;
    if (format === 'json' || format === 'yaml')
      return console.print(
        await formatJsonOrYaml(format, { problems, changes, gaps, omitted_problems, omitted_changes }),
      );
    const periods = problems.map((period) => ({ ...period, problem: withNames(period.problem) }));
    const shown = console.isTerminal ? { ...history, changes: changes.map(withNames), problems: periods } : history;
    const lines = format === 'name' ? [...new Set(problems.map(({ problem }) => problem.id))] : toLines(shown);
    await console.print(lines.map((line) => `${replaceControlChars(line)}\n`).join(''));
    for (const { reason, since, until } of gaps)
      console.printMessage(
        `Unknown from ${formatLocalDateTime(Math.max(1, since))} to ${formatLocalDateTime(until)}: ${replaceControlChars(reason)}`,
      );
  });
}

function formatPeriod({ opened_at, problem, resolved_at }: ProblemPeriod): string[] {
  const { impact, reason, severity, symptoms = [], title } = problem;
  const end = resolved_at === undefined ? 'still open' : `resolved after ${formatAge(resolved_at - opened_at)}`;
  const affected = symptoms.flatMap((one) => (one.title === title ? [] : one.title)).slice(0, MAX_SHOWN_SYMPTOMS);
  const details = [
    `opened ${formatLocalDateTime(opened_at)}, ${end}`,
    reason,
    impact && `affected ${impact}`,
    ...affected,
  ];
  return [`  ${severity.padEnd(9)} ${title}`, ...details.flatMap((line) => (line ? `${' '.repeat(12)}${line}` : []))];
}

function formatOmitted(count: number | undefined, noun: string): string[] {
  return count ? [`Not listed: ${formatCountWithNoun(count, `older ${noun}`)}`] : [];
}

/** Converts the arguments to a history filter. The name is not resolved, because the object may no longer exist. */
function toSubject({ id, kind }: SubjectArgs): ProblemSubject | undefined {
  if (kind === undefined) return undefined;
  if (id === undefined || !['project', 'app', 'job', 'agent'].includes(kind))
    throw new MesoError('BAD_INPUT', '"why --at" takes no object, or a project, app, job or agent with its name', {
      suggestions: ['mesoctl why --at 03:12 app shop/web'],
    });
  return { kind, id: kind === 'job' ? jobIdOfName(id) : id };
}

function parseTimeFlag(flag: string, text: string): number {
  const ms = parsePastTime(text, Date.now());
  if (isRejection(ms)) throw new MesoError('BAD_INPUT', `--${flag}: ${ms.message}`);
  return ms / 1000;
}
