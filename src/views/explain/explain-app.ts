/**
 * Explains an app's state by combining the scheduler's verdict, the allocator's placement data and diagnostics from
 * agents.
 */

import { formatAge, formatCountWithNoun, formatLocalDateTime } from '../../base/text/format.js';
import { simplifyFailureMessage } from '../../services/api/messages/plain-cause.js';
import type { AppReport } from '../../services/api/reports.js';
import { liveTaskIds } from '../../services/records/instances.js';
import { isRequestProblem } from '../../services/records/problems.js';
import type { WhyExplanation } from '../fields/health/problems.js';
import { targetsText } from '../fields/services/app.js';
import { describeNetworkVolumes } from '../fields/services/app-volumes.js';
import { withAppWarnings } from './app-warnings.js';
import { describePrivatePorts, explainBlockedBridge } from './blocked-bridge.js';
import { explainAppPlacement } from './explain-placement.js';
import { type ExplainClient, explainVerdict, withEvidence } from './explanation.js';
import { explainForeignReservations } from './foreign-reservations.js';
import { describeActivity, explainImpairedTasks } from './impaired-tasks.js';
import {
  addsToVerdict,
  concernsApp,
  explainListedProblems,
  fetchProblems,
  isReportedByScheduler,
  type ListedProblem,
  selectProblems,
} from './listed-problems.js';
import { explainOccupiedReservation } from './occupied-reservation.js';
import { explainSilentAgents } from './silent-agents.js';

export async function explainApp(
  report: AppReport,
  client: ExplainClient,
  signal: AbortSignal,
): Promise<WhyExplanation> {
  const { instances = [], problem, spec, verdict } = report;
  const taskIds = instances
    .filter(({ isAgentAway, phase }) => phase === 'running' && !isAgentAway)
    .flatMap(liveTaskIds);
  const unhealthy = findUnhealthyTask(report);
  const taskId = unhealthy ?? (problem?.code === 'restarted' ? taskIds[0] : problem?.taskId);
  const workload = {
    ...spec,
    name: verdict.subject.name,
    taskIds: taskIds.toSorted((a, b) => Number(b === taskId) - Number(a === taskId)),
    isFailing: unhealthy !== undefined || (problem !== undefined && isRequestProblem(problem)),
    hasAdvice: (verdict.advice ?? problem) !== undefined,
  };
  const [problems, activity, ofPorts, ofMaster, ...ofAgents] = await Promise.all([
    fetchProblems(client, signal),
    taskId && taskIds.includes(taskId) && describeActivity(client, { reservedCpus: spec.cpus, taskId }, signal),
    describePrivatePorts(client, report, signal),
    explainAppPlacement(client, report, signal),
    explainOccupiedReservation(client, report, signal),
    explainSilentAgents(client, report, signal).then(
      (silent) => silent ?? explainImpairedTasks(client, workload, signal),
    ),
    explainBlockedBridge(client, [report], signal),
  ]);
  const ofReservations = await explainForeignReservations(client, report, ofMaster, signal);
  const ofAgent = ofAgents.find((one) => one?.first_step) ?? ofAgents.find(Boolean);
  const listed = selectProblems(problems, concernsApp(report)).filter((one) => addsToReport(report, one));
  const isMostUrgent = problem === undefined || (problem.severity !== 'bad' && listed[0]?.severity === 'CRITICAL');
  const ofList = explainListedProblems(listed, verdict.advice === undefined && isMostUrgent);
  return withEvidence(explainAppState(report), ofMaster, ofReservations, ofList, ofAgent, activity, ofPorts);
}

/** Whether the listed problem is still current, and says something that the report does not. */
function addsToReport({ id, problem, verdict }: AppReport, listed: ListedProblem): boolean {
  const { isRootCause, symptom } = listed;
  if (symptom === undefined || !isReportedByScheduler(listed)) return true;
  if (problem === undefined) return false;
  return isRootCause ? addsToVerdict(verdict, listed) : symptom.id !== `app${id}` && symptom.code !== problem.code;
}

export function findUnhealthyTask({ instances = [] }: AppReport): string | undefined {
  return instances.find(({ health }) => health.some((check) => !check.isAlive && check.lastFailureCause))?.taskId;
}

/** Explains an app from its report alone. Pure. */
export function explainAppState(report: AppReport): WhyExplanation {
  const targets = targetsText(report);
  const delayMs = report.wait?.delayLeftMs ?? 0;
  const explanation = withEvidence(
    explainVerdict(report.verdict),
    targets && `Ready instances of ${targets}.`,
    report.autoscaling,
    describeNetworkVolumes(report),
    awayText(report),
    maintenanceText(report),
    lastFailureText(report),
    report.wait?.avoidance,
    delayMs > 0 && `It restarts in ${formatAge(delayMs / 1000)}.`,
    report.areHealthKillsHeld &&
      'Most health checks in the cluster are failing at once, so the scheduler is not killing unhealthy tasks.',
  );
  return withAppWarnings(report, explanation);
}

function awayText({ instances = [], verdict }: AppReport): string | undefined {
  const away = instances.filter(({ isAgentAway, phase }) => isAgentAway || phase === 'unreachable');
  if (verdict.code !== 'agent-unreachable' || away.length < 2) return undefined;
  return `${away.length} instances are on agents that are not connected.`;
}

/**
 * Describes an upcoming drain or maintenance. This explains why replacement instances are waiting even if all current
 * instances are ready.
 */
function maintenanceText({ instances = [], wait }: AppReport): string | undefined {
  const live = wait === undefined ? [] : instances.filter(({ phase }) => phase !== 'stopping');
  const drained = live.find(({ isEvacuating }) => isEvacuating)?.place;
  if (drained !== undefined) return `The app is moving off ${drained.host}, which is about to be drained.`;
  const times = live.flatMap(({ leavingAt }) => leavingAt ?? []);
  if (times.length === 0) return undefined;
  const first = formatLocalDateTime(times.reduce((a, b) => Math.min(a, b)) / 1000);
  return `Maintenance starting at ${first} will stop ${formatCountWithNoun(times.length, 'instance')}, even without a replacement.`;
}

/**
 * Describes the last task failure, if any. Returns undefined if the verdict is about that failure, or if there is no
 * rollout and no instance has the failed version.
 */
function lastFailureText({ instances = [], lastFailure, rollout, verdict }: AppReport): string | undefined {
  if (lastFailure === undefined || lastFailure.taskId === verdict.subject.task) return undefined;
  const isCurrent = rollout !== undefined || instances.some(({ version }) => version === lastFailure.version);
  return isCurrent ? `Last failure: ${simplifyFailureMessage(lastFailure.message || lastFailure.state)}` : undefined;
}
