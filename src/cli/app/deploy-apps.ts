/** Implements `app deploy`: applies definition files as one deployment, reports what restarts, and waits for it. */

import { sh } from '../../base/text/shell-word.js';
import { fileEncodingWarnings, formatFileDiff } from '../../services/api/messages/describe-files.js';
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
import { waitForChanges } from './rollout/wait-for-changes.js';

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
  // Unchanged apps are awaited too, so that repeating an interrupted or failed command does not report success.
  const due = plans.filter(({ hasChanges }) => hasChanges || !flags.detach);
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
  if (apps.length > 0) await send();
  const changes = plans.map(({ before, hasChanges, id }) => ({
    name: appDisplayName(id),
    change: hasChanges ? undefined : 'none',
    before,
  }));
  const status = await waitForChanges({ session, interrupts, timeoutMs }, changes, {
    onSettled({ change: { before, name }, isPaused, report, span }) {
      if (isPaused) return;
      const isFirst = before === undefined || report.versions.length === 1;
      const next = isFirst
        ? `Logs: ${sh`mesoctl app logs -f ${name}`}`
        : `Roll back: ${sh`mesoctl app rollback ${name}`}`;
      console.printMessage(`${name}: done, ${report.ready} of ${report.wanted} ready (${span}). ${next}`);
      for (const line of formatAppUrls(report)) console.printMessage(line);
    },
  });
  return status === 0 ? printReports(session, plans, options) : status;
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
