/** Implements `app deploy`: applies definition files as one deployment, reports what restarts, and waits for it. */

import { sh } from '../../base/text/shell-word.js';
import { fileEncodingWarnings, formatFileDiff } from '../../services/api/messages/describe-files.js';
import type { AppReport } from '../../services/api/reports.js';
import { appDisplayName } from '../../views/fields/services/app-name.js';
import type { AppDeployPlan } from '../../views/operations/plan-app.js';
import { planDeployment } from '../../views/operations/plan-deployment.js';
import { replaceControlChars } from '../../views/text/width.js';
import { withinTimeout } from '../cluster/session.js';
import { InterruptSignalListener } from '../input/interrupts.js';
import { formatAppUrls } from '../route/route-messages.js';
import { type ServicesSession, type ServicesSessionFlags, withServicesSession } from '../services/services-session.js';
import { appToJson } from './app-json.js';
import { type DefinitionSource, definitionsOf } from './definition-files.js';
import { pausedRolloutMessage } from './rollout/paused-rollout.js';
import { RolloutWait } from './rollout/rollout-wait.js';

export interface AppDeployFlags extends ServicesSessionFlags {
  readonly detach: boolean;
  readonly force: boolean;
  readonly 'dry-run': boolean;
  readonly json: boolean;
}

/** Deploys the apps and jobs of definition files and returns the exit status. */
export function deployApps(sources: readonly DefinitionSource[], flags: AppDeployFlags): Promise<number> {
  const warnings: string[] = [];
  const definitions = definitionsOf(sources, (warning) => warnings.push(warning));
  return withServicesSession(flags, async (session) => {
    const warn = (warning: string) => session.console.printMessage(`warning: ${replaceControlChars(warning)}`);
    warnings.forEach(warn);
    const plan = await planDeployment(definitions, session, warn);
    printPlans(plan.apps, session, flags);
    if (plan.jobs.length > 0)
      await (await import('../job/deploy-jobs.js')).deployJobs(plan.jobs, session, flags['dry-run']);
    if (!flags['dry-run']) return applyPlans(plan.apps, session, flags);
    await checkPlans(plan.apps, session, flags);
    return printReports(session, plan.apps, flags);
  });
}

/** Throws the error with which the scheduler would refuse the plans. */
export async function checkPlans(
  plans: readonly AppDeployPlan[],
  { cluster, services }: ServicesSession,
  { force }: AppDeployFlags,
): Promise<void> {
  const changed = plans.filter(({ hasChanges }) => hasChanges).map(({ json }) => json);
  if (changed.length > 0)
    await withinTimeout(cluster.timeoutMs, 'the response', (signal) => services.checkApps(changed, { force }, signal));
}

/** Submits the plans as one deployment, waits for it, and returns the exit status. */
export async function applyPlans(
  plans: readonly AppDeployPlan[],
  session: ServicesSession,
  flags: AppDeployFlags,
): Promise<number> {
  // Also wait for unchanged apps that are still deploying, so that rerunning an interrupted command does not report
  // success early.
  const due = plans.filter(
    ({ before, hasChanges }) => hasChanges || (!flags.detach && activeDeploymentOf(before) !== undefined),
  );
  if (due.length === 0) return printReports(session, plans, flags);
  const interrupts = new InterruptSignalListener(1);
  try {
    return await deploy(due, session, { ...flags, interrupts, timeoutMs: session.cluster.timeoutMs });
  } finally {
    interrupts.close();
  }
}

export function printPlans(plans: readonly AppDeployPlan[], { console }: ServicesSession, flags: AppDeployFlags): void {
  for (const { before, id, spec, text } of plans) {
    console.printMessage(`${appDisplayName(id)}: ${text}`);
    for (const warning of fileEncodingWarnings(before?.spec, spec))
      console.printMessage(`${appDisplayName(id)}: warning: ${warning}`);
    if (flags['dry-run']) for (const line of formatFileDiff(before?.spec, spec)) console.printMessage(line);
  }
}

function activeDeploymentOf(report: AppReport | undefined): string | undefined {
  return report?.deployments.at(-1);
}

interface DeployOptions extends AppDeployFlags {
  readonly interrupts: InterruptSignalListener;
  readonly timeoutMs: number;
}

async function deploy(
  plans: readonly AppDeployPlan[],
  session: ServicesSession,
  options: DeployOptions,
): Promise<number> {
  const { detach, force, interrupts, timeoutMs } = options;
  const { console, services } = session;
  const apps = plans.filter(({ hasChanges }) => hasChanges).map(({ json }) => json);
  const send = () => withinTimeout(timeoutMs, 'the response', (signal) => services.putApps(apps, force, signal));
  if (detach) {
    const { deploymentId } = await send();
    console.printMessage(`Accepted as deployment ${deploymentId}. See: mesoctl app list`);
    return printReports(session, plans, options);
  }
  const wait = await RolloutWait.open({ session, interrupts, timeoutMs });
  try {
    const sent = apps.length === 0 ? undefined : (await send()).deploymentId;
    const ends = await Promise.allSettled(
      plans.map((plan) =>
        follow(plan, (plan.hasChanges ? sent : activeDeploymentOf(plan.before)) ?? '', wait, session),
      ),
    );
    const failed = ends.find((end) => end.status === 'rejected');
    if (failed !== undefined) throw failed.reason;
    if (interrupts.first !== undefined) return 128 + interrupts.first.signal;
    return printReports(session, plans, options);
  } finally {
    wait.close();
  }
}

async function follow(
  { before, id }: AppDeployPlan,
  deploymentId: string,
  wait: RolloutWait,
  { console }: ServicesSession,
): Promise<void> {
  const report = await wait.ready(id, deploymentId, { isNew: before === undefined });
  if (report === undefined) return;
  const name = appDisplayName(id);
  const pausedMessage = pausedRolloutMessage(report);
  if (pausedMessage !== undefined) return console.printMessage(pausedMessage);
  const isFirst = before === undefined || report.versions.length === 1;
  const next = isFirst ? `Logs: ${sh`mesoctl app logs -f ${name}`}` : `Roll back: ${sh`mesoctl app rollback ${name}`}`;
  console.printMessage(`${name}: done, ${report.ready} of ${report.wanted} ready (${wait.span}). ${next}`);
  for (const line of formatAppUrls(report)) console.printMessage(line);
}

export async function printReports(
  session: ServicesSession,
  plans: readonly AppDeployPlan[],
  { json }: Pick<AppDeployFlags, 'json'>,
): Promise<number> {
  if (!json) return 0;
  const { cluster, console, services } = session;
  const reports = await withinTimeout(cluster.timeoutMs, 'the list of apps', (signal) => services.apps(signal));
  const planned = new Set(plans.map(({ id }) => id));
  const named = reports.filter(({ id }) => planned.has(id));
  await console.print(`${JSON.stringify(named.map(appToJson))}\n`);
  return 0;
}
