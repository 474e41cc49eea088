/** Implements `why app`. */

import type { AppReport } from '../../../services/api/reports.js';
import { GRACE_MS } from '../../../services/records/grace-periods.js';
import { explainApp, findUnhealthyTask } from '../../../views/explain/explain-app.js';
import { findApp } from '../../../views/fields/services/app-name.js';
import { printExplanation } from '../../shared/logs/print-explanation.js';
import { resolveOutputFormat } from '../../shared/output/output-format.js';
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
    const { cluster, services } = session;
    const { explanation, report } = await withinTimeout(cluster.timeoutMs, 'the response', async (signal) => {
      const found = findApp(await services.apps(signal, name), name);
      const one = (await services.app(found.id, signal)) ?? found;
      return { report: one, explanation: await explainApp(one, cluster.client, signal) };
    });
    const subject = { kind: 'app', id: report.id, state: report.state } as const;
    const explained = { subject, explanation, verdict: report.verdict, task: findFailedTask(report, session.nowMs()) };
    return printExplanation(explained, { agents: flags.agents, format }, session);
  });
}

/** Returns the task whose output explains the app's verdict, or the failure from which it has recently recovered. */
function findFailedTask(report: AppReport, nowMs: number): string | undefined {
  const { lastFailure, problem, rollout, verdict } = report;
  const { code, state, subject } = verdict;
  if (state === 'failed' && subject.task !== undefined) return subject.task;
  const unhealthy = findUnhealthyTask(report);
  if (unhealthy !== undefined) return unhealthy;
  const isRolledBack = code === 'rolling-back' || problem?.code === 'rolled-back';
  if (isRolledBack && rollout?.failure?.taskId !== undefined) return rollout.failure.taskId;
  if (problem?.taskId !== undefined) return problem.taskId;
  if (state !== 'ok') return subject.task;
  const isRecent = lastFailure?.state === 'TASK_FAILED' && nowMs - lastFailure.at < GRACE_MS.recentOutcome;
  return isRecent || problem?.code === 'restarted' ? lastFailure?.taskId : undefined;
}
