/** Prints the result of `why`, with the last output of the task that failed. */
import { withJobName } from '../../../base/text/format.js';
import { taskLogsCommand } from '../../../services/api/messages/failure-remedy.js';
import type { Verdict } from '../../../services/records/verdict.js';
import { withEvidence } from '../../../views/explain/explanation.js';
import type { WhyExplanation } from '../../../views/fields/health/problems.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { formatJsonOrYaml, type OutputFormat } from '../output/output-format.js';
import { formatWhyExplanation, type WhySubject, whyExplanationToJson } from '../output/why-output.js';
import type { ClusterSession } from '../sessions/session.js';
import { formatLastLines, formatOutputFile, type LastOutput, type OutputFile, readLastOutput } from './last-output.js';

interface Explained {
  readonly subject: WhySubject;
  readonly explanation: WhyExplanation;
  readonly verdict?: Verdict;
  /** The ID of the task whose output to show, and its record if the caller has it. */
  readonly task: string | undefined;
  readonly match?: Response_Match | undefined;
  /** The files to which that task has redirected its output. */
  readonly files?: readonly OutputFile[] | undefined;
}

/** The longest delay that an unreachable agent can add. */
const LOG_TIMEOUT_MS = 3_000;

export async function printExplanation(
  { explanation, files = [], match, subject, task, verdict }: Explained,
  { agents, format }: { readonly agents: boolean; readonly format: OutputFormat },
  { cluster, console }: { readonly cluster: ClusterSession; readonly console: ClusterSession['console'] },
): Promise<void> {
  if (format === 'name') return console.print(`${explanation.reasons?.[0]?.code ?? subject.state ?? '-'}\n`);
  const { check, error, log }: LastOutput =
    task === undefined ? { log: [] } : await readLastOutput(task, { ...cluster, timeoutMs: LOG_TIMEOUT_MS }, match);
  const full = withEvidence(explanation, check);
  if (format === 'json' || format === 'yaml') {
    const json = {
      ...whyExplanationToJson(subject, full),
      verdict,
      ...(task !== undefined && { task, log }),
      ...(files.length > 0 && { output_files: files }),
    };
    return console.print(await formatJsonOrYaml(format, json));
  }
  const shown = withJobName(full, subject.kind === 'job' ? { kind: 'job', name: subject.id ?? '' } : verdict?.subject);
  if (task === undefined) return console.print(formatWhyExplanation(shown, { agents }));
  const ofLog = log.length > 0 ? [taskLogsCommand(task)] : [];
  const commands = [...new Set([...(shown.commands ?? []), ...ofLog])];
  const lines = [
    ...files.flatMap(formatOutputFile),
    ...(error === undefined ? formatLastLines(task, log) : [`The last log lines are unavailable: ${error}`]),
  ];
  await console.print(formatWhyExplanation({ ...shown, commands }, { agents }));
  if (lines.length > 0) await console.print(`\n${lines.join('\n')}\n`);
}
