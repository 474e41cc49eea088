/** Compares what `app list`, `why app` and the problem list say about an app with the tasks that really run. */
import type { AppReport } from '../../../../src/services/api/reports.js';
import { type Definition, isGood } from './definitions.js';
import type { LiveCluster, Task } from './live-cluster.js';
import { Violation } from './reference-model.js';

export interface Reports {
  /** The row of `app list`, with the app's entry in the problem list. */
  readonly app: AppReport;
  /** Whether `why app` says that nothing needs to be done. */
  readonly isFine: boolean;
}

export interface ReportContext {
  readonly cluster: LiveCluster;
  readonly definition: Definition;
  /** The time since the last step of the scenario. The product may need some of it to notice a change. */
  readonly quietMs: number;
}

/** The time within which the scheduler detects a partition or a failing check. */
const NOTICE_MS = 20_000;
/** A deployment may be short of instances for a minute before that is a problem. */
const PROBLEM_MS = 90_000;

export function checkReports({ app, isFine }: Reports, { cluster, definition, quietMs }: ReportContext): void {
  const { instances, release } = definition;
  const isNoticed = quietMs >= NOTICE_MS;
  const isUp = ({ agent, runningSinceMs }: Task) =>
    runningSinceMs !== undefined && !(isNoticed && cluster.states.get(agent) === 'lost');
  const up = cluster.tasksOf(app.id).filter(isUp);
  const current = up.filter(({ build }) => build === release.build).length;
  const fail = (what: string): never => {
    const facts = `${up.length} tasks run, ${current} of them v${release.build}, and ${instances} are wanted`;
    throw new Violation('reports', `${app.id} (${app.state}, ${app.ready}/${app.wanted}): ${what}, but ${facts}`);
  };
  if (app.wanted !== instances) fail('the wanted count is reported');
  // The scheduler cannot know yet that a task on an unreachable agent has terminated.
  if (!isNoticed && [...cluster.states.values()].some((state) => state === 'lost' || state === 'recovering')) return;
  // A successor reports the stored readiness until it has subscribed.
  if (app.ready > up.length && !cluster.world.awaitsSubscription) fail('too many instances are reported ready');
  if (app.state === 'running' && current < instances) fail('app list says "running"');
  // Readiness is only checked during a deployment.
  if (app.state === 'running' && !isGood(release) && !release.checks.includes('readiness') && isNoticed)
    fail('app list says "running" although the health checks fail');
  if (isFine && instances > 0 && current < instances) fail('why says that nothing needs to be done');
  if (app.verdict.state === 'ok' && current < instances) fail('the verdict is ok');
  if (app.verdict.state === 'failed' && app.problem === undefined) fail('a failed verdict is not a problem');
  if (app.problem?.code === 'down' && app.ready > 0) fail('the problem list says "down"');
  if (app.problem !== undefined) return;
  const isAtRest = app.state !== 'deploying';
  if (isAtRest && current < instances) fail('the problem list is empty');
  if (quietMs >= PROBLEM_MS && instances > 0 && up.length === 0 && app.deployments.length === 0)
    fail('the problem list is empty');
}

/** Checks that an app which has run as defined for more than a minute is reported as healthy. */
export function checkAllIsWell({ app, isFine }: Reports): void {
  const expected = app.wanted === 0 ? 'suspended' : 'running';
  const problem = app.problem?.code === 'rolled-back' ? undefined : app.problem;
  if (app.state !== expected || app.ready !== app.wanted || problem !== undefined)
    throw new Violation(
      'reports',
      `${app.id} runs as defined, but is reported ${app.state}: ${JSON.stringify(problem)}`,
    );
  if (app.verdict.state !== 'ok')
    throw new Violation('reports', `${app.id} runs as defined, but its verdict is: ${app.verdict.message}`);
  if (!isFine && app.wanted > 0 && app.problem === undefined)
    throw new Violation('reports', `${app.id} runs as defined, but why asks for action`);
}
