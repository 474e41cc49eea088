/** Implements `project promote`, `abort`, `restart`, `stop`, `start`, `rollback` and `delete`. */

import { getErrorMessage } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ActionRequest } from '../../../services/api/changes.js';
import { isRunFinished } from '../../../services/records/jobs.js';
import {
  applyProjectDeletion,
  describeRemains,
  listDeletedItems,
  planProjectDeletion,
} from '../../../views/operations/projects/deletion.js';
import { planRollback, type RollbackRequest } from '../../../views/operations/projects/rollback.js';
import { fetchProject } from '../../../views/operations/projects/session.js';
import { confirm, confirmByName } from '../../shared/input/confirm.js';
import { withChangeSession } from '../../shared/sessions/change-session.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { waitForDeletions } from '../../shared/waiting/wait-for-changes.js';
import { printTaskWarnings } from '../../shared/waiting/wait-reports.js';
import { printPlanLines, printWarnings } from '../app/apply-documents.js';
import type { AppDeleteFlags, RolloutControlFlags } from '../app/change-apps.js';
import { CliVolumeCatalog } from '../volume/volume-catalog.js';
import { awaitRelease } from './wait-for-release.js';

/** Sends a project action, waits for the resulting release, and returns the exit status. */
export function actOnProject(
  request: Extract<ActionRequest, { kind: 'project' }>,
  flags: RolloutControlFlags & { readonly 'dry-run'?: boolean },
): Promise<number> {
  return withChangeSession(flags, async (change) => {
    const { session } = change;
    const isDryRun = flags['dry-run'] === true;
    const plan = request.action === 'rollback' ? await showRollbackPlan(request, isDryRun, session) : undefined;
    if (isDryRun) {
      if (flags.json) await session.console.print(`${JSON.stringify({ plan, release: null })}\n`);
      return 0;
    }
    // Another release in between would make the printed plan wrong.
    const guarded = plan?.new ? { ...request, if_version: String(plan.release - 1) } : request;
    const response = await send(session, (signal) => session.services.native.act(guarded, signal));
    printWarnings(response, session);
    const { release, status } = await awaitRelease(change, response.name, response.release ?? 0, {
      detach: flags.detach,
      isNew: response.new !== false || request.action === 'promote',
      isAborted: request.action === 'abort',
    });
    if (status === 0 && !flags.detach)
      for (const report of await fetchApps(release?.services ?? [], session))
        printTaskWarnings(report, undefined, change);
    // The stop was accepted, so a failure of this check must not change the exit status.
    if (status === 0 && request.action === 'stop')
      await warnOfActiveRuns(response.name, session).catch((error: unknown) =>
        session.console.printMessage(
          `warning: cannot check ${response.name} for active job runs: ${getErrorMessage(error)}. See: mesoctl job list`,
        ),
      );
    if (status === 0 && flags.json) await session.console.print(`${JSON.stringify(release)}\n`);
    return status;
  });
}

/** Prints and returns the plan of a rollback, or throws its refusal. A scheduler before 0.4.0 has no such plan. */
async function showRollbackPlan(request: RollbackRequest, isDryRun: boolean, session: ServicesSession) {
  const { cluster, console, services } = session;
  const catalog = new CliVolumeCatalog(cluster, services);
  const { lines, plan } = await planRollback(request, { isDryRun, keepsIds: !console.isTerminal }, session, catalog);
  printPlanLines(lines, console);
  return plan;
}

/** Returns the reports of the apps among `services`, for warnings. It skips those that it cannot read. */
async function fetchApps(services: readonly { id: string; kind: string }[], session: ServicesSession) {
  const reads = services
    .filter(({ kind }) => kind === 'app')
    .map(({ id }) => send(session, (signal) => session.services.app(`/${id}`, signal)).catch(() => undefined));
  return (await Promise.all(reads)).filter((report) => report !== undefined);
}

/** Names the jobs with active runs. These outlast a stop of their project, and keep its volumes in use. */
async function warnOfActiveRuns(name: string, session: ServicesSession): Promise<void> {
  const { services } = await fetchProject(name, session);
  for (const { id } of services.filter(({ kind }) => kind === 'job')) {
    // The job's verdict is not enough, because it describes only the newest run.
    const job = await send(session, (signal) => session.services.job(id, signal));
    if (job?.runs.some((run) => !isRunFinished(run)))
      session.console.printMessage(
        `warning: ${workloadName(id)} still has an active run. Wait for it, or stop it with: ${sh`mesoctl job stop ${workloadName(id)}`}`,
      );
  }
}

export function deleteProject(name: string, flags: AppDeleteFlags & { readonly volumes: boolean }): Promise<number> {
  return withChangeSession(flags, async (change) => {
    const { session } = change;
    const { cluster, console } = session;
    const deletion = await planProjectDeletion(name, session);
    const { data, services } = listDeletedItems(deletion);
    const items = flags.volumes ? [...services, ...data] : services;
    const options = { yes: flags.yes, confirm: flags.confirm, noInput: flags['no-input'] };
    const question = {
      text: `Delete the project ${name}${flags.volumes ? ' with all its data' : ''}?`,
      items,
      name,
      hasDryRun: false,
    };
    if (!(await (flags.volumes ? confirmByName(question, options, console) : confirm(question, options, cluster))))
      return 1;
    for (const warning of await applyProjectDeletion(deletion, flags.volumes, session)) console.printMessage(warning);
    const awaited = flags.detach ? [] : deletion.project.services;
    const apps = awaited.filter(({ kind }) => kind === 'app').map(({ id }) => ({ name: id }));
    const status = await waitForDeletions(change, apps, () => undefined);
    if (status !== 0) return status;
    console.printMessage(`${name} is ${flags.detach ? 'being ' : ''}deleted.`);
    for (const message of describeRemains(deletion, flags.volumes)) console.printMessage(message);
    if (flags.json) await console.print(`${JSON.stringify({ name })}\n`);
    return 0;
  });
}
