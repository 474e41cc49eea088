/** Implements `why job`: explains the outcome of the last run, or what the run is waiting for. */

import { withJobName } from '../../../base/text/format.js';
import { explainJob } from '../../../views/explain/explain-job.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { formatWhyExplanation, whyExplanationToJson } from '../../shared/output/why-output.js';
import { withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import {
  parseWhySubject,
  rejectInapplicableTaskFlags,
  type TaskFlags,
  type WhyAppFlags,
} from '../../shared/sessions/why-request.js';
import { fetchJobOrRun } from './show-job.js';

/** Runs `why job`. Throws BAD_INPUT if given flags that describe a task. */
export function runWhyJob(name: string | undefined, flags: WhyAppFlags & TaskFlags): Promise<void> {
  const { reference } = parseWhySubject({ kind: 'job', id: name }) ?? { reference: '' };
  rejectInapplicableTaskFlags('job', flags);
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { cluster, console, nowMs } = session;
    const report = await fetchJobOrRun(reference, session);
    const explanation = await withinTimeout(cluster.timeoutMs, 'the response', (signal) =>
      explainJob(report, cluster.client, nowMs(), signal),
    );
    const subject = { kind: 'job', id: report.spec.id, state: report.runs[0]?.state ?? null } as const;
    if (format === 'json' || format === 'yaml')
      return console.print(
        await formatJsonOrYaml(format, { ...whyExplanationToJson(subject, explanation), verdict: report.verdict }),
      );
    if (format === 'name') return console.print(`${explanation.reasons?.[0]?.code ?? subject.state ?? '-'}\n`);
    const shown = withJobName(explanation, { kind: 'job', name: subject.id });
    return console.print(formatWhyExplanation(shown, { agents: flags.agents }));
  });
}
