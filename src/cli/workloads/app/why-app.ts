/** Implements `why app`. */

import type { AppReport } from '../../../services/api/reports.js';
import { explainApp } from '../../../views/explain/explain-app.js';
import { findApp } from '../../../views/fields/services/app-name.js';
import { describeCheckOutput } from '../../shared/logs/check-output.js';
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

/** Throws BAD_INPUT for flags that describe a task, because an app defines its own requirements. */
export function runWhyApp(name: string | undefined, flags: WhyAppFlags & TaskFlags): Promise<void> {
  const { reference } = parseWhySubject({ kind: 'app', id: name }) ?? { reference: '' };
  rejectInapplicableTaskFlags('app', flags);
  return whyApp(reference, flags);
}

function whyApp(name: string, flags: WhyAppFlags): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async (session) => {
    const { cluster, console, services } = session;
    const { explanation: cause, report } = await withinTimeout(cluster.timeoutMs, 'the response', async (signal) => {
      const found = findApp(await services.apps(signal, name), name);
      const one = (await services.app(found.id, signal)) ?? found;
      return { report: one, explanation: await explainApp(one, cluster.client, signal) };
    });
    const taskId = findUnhealthyTaskId(report);
    const checkOutput = taskId === undefined ? undefined : await describeCheckOutput(taskId, cluster);
    const explanation = checkOutput === undefined ? cause : { ...cause, summary: `${cause.summary} ${checkOutput}` };
    const subject = { kind: 'app', id: report.id, state: report.state } as const;
    if (format === 'json' || format === 'yaml')
      return console.print(
        await formatJsonOrYaml(format, { ...whyExplanationToJson(subject, explanation), verdict: report.verdict }),
      );
    if (format === 'name') return console.print(`${explanation.reasons?.[0]?.code ?? report.state}\n`);
    return console.print(formatWhyExplanation(explanation, { agents: flags.agents }));
  });
}

/** Returns a task that fails its health check, or else the last failed task of an app that lacks ready instances. */
function findUnhealthyTaskId({ instances = [], lastFailure, ready, wanted }: AppReport): string | undefined {
  const unhealthy = instances.find(({ health }) => health.some((check) => !check.isAlive && check.lastFailureCause));
  return unhealthy?.taskId ?? (ready < wanted ? lastFailure?.taskId : undefined);
}
