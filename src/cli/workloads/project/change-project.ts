/** Implements `project promote`, `abort`, `restart`, `stop`, `start`, `rollback` and `delete`. */

import { getErrorMessage, MesoError } from '../../../base/error.js';
import { subjectName, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ActionRequest } from '../../../services/api/changes.js';
import type { ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { isRunFinished } from '../../../services/records/jobs.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { callSecretsApi } from '../../../views/operations/secrets.js';
import { confirm, confirmByName } from '../../shared/input/confirm.js';
import { withChangeSession } from '../../shared/sessions/change-session.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { waitForDeletions } from '../../shared/waiting/wait-for-changes.js';
import { printTaskWarnings } from '../../shared/waiting/wait-reports.js';
import { printWarnings } from '../app/apply-documents.js';
import type { AppDeleteFlags, RolloutControlFlags } from '../app/change-apps.js';
import { warnOfHiddenFiles } from './hidden-files.js';
import { printPlan } from './print-plan.js';
import { fetchProject } from './show-project.js';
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
async function showRollbackPlan(
  request: Extract<ActionRequest, { kind: 'project'; action: 'rollback' }>,
  isDryRun: boolean,
  session: ServicesSession,
) {
  const { console, services } = session;
  const { features } = await send(session, (signal) => services.native.info(signal));
  if (!features.includes('rollback-plans')) {
    if (isDryRun || request.keep_secrets)
      throw new MesoError('REFUSED', '--dry-run and --keep-secrets need the scheduler of 0.4.0: upgrade the masters');
    console.printMessage('warning: the scheduler is too old to show a plan. A rollback also restores secret versions.');
    return undefined;
  }
  const { plan } = await send(session, (signal) => services.native.act({ ...request, dry_run: true }, signal));
  if (plan === undefined) return undefined;
  printPlan(plan, session, isDryRun, 'Not in the restored release');
  await warnOfHiddenFiles(plan, (await fetchProject(plan.name, session)).definition as ProjectDocument, session);
  if (plan.secrets !== undefined && !request.keep_secrets)
    console.printMessage(
      `warning: the restored secret versions may have been revoked. ${isDryRun ? 'To keep the current ones, add' : 'If so, deploy the current ones again, and roll back with'} --keep-secrets.`,
    );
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
    const { definition, role, services } = await fetchProject(name, session);
    // Lists the stored volumes, which include those that are no longer in the project's definition.
    const all = (await send(session, (signal) => session.services.volumes(signal))).volumes.filter(
      (one) => one.role === role && one.appId.split(/[/:]/, 2)[1] === name && one.appId !== `/${name}`,
    );
    const stored = all.filter(({ state }) => state !== 'orphaned');
    const volumes = [...new Set(stored.map((one) => sharedVolumeIn(one) ?? `${one.appId.slice(1)}:${one.name}`))];
    const secrets = Object.keys(definition.secrets ?? {}).map((key) => `${name}/${key}`);
    const data = [...volumes.map((one) => `volume ${one}`), ...secrets.map((one) => `secret ${one}`)];
    const items = services.map(({ id, kind }) => `${kind} ${subjectName(kind, id)}`).concat(flags.volumes ? data : []);
    const options = { yes: flags.yes, confirm: flags.confirm, noInput: flags['no-input'] };
    const question = {
      text: `Delete the project ${name}${flags.volumes ? ' with all its data' : ''}?`,
      items,
      name,
      hasDryRun: false,
    };
    if (!(await (flags.volumes ? confirmByName(question, options, console) : confirm(question, options, cluster))))
      return 1;
    await send(session, (signal) =>
      session.services.native.delete({ kind: 'project', name, volumes: flags.volumes }, signal),
    );
    for (const secret of flags.volumes ? secrets : [])
      await callSecretsApi(cluster, (options) => cluster.client.deleteSecret({ name: secret }, options)).catch(
        (error) => console.printMessage(`warning: the secret ${secret} was not deleted: ${getErrorMessage(error)}`),
      );
    const apps = flags.detach ? [] : services.filter(({ kind }) => kind === 'app').map(({ id }) => ({ name: id }));
    const status = await waitForDeletions(change, apps, () => undefined);
    if (status !== 0) return status;
    console.printMessage(`${name} is ${flags.detach ? 'being ' : ''}deleted.`);
    if (stored.length < all.length)
      console.printMessage(
        `warning: ${name} has orphaned volumes, which stay. A new deployment waits until you import or delete them. See: mesoctl volume list --orphaned`,
      );
    if (!flags.volumes && data.length > 0)
      console.printMessage(
        `Kept for its next deployment: ${data.join(', ')}. To remove one, use "mesoctl volume delete" or "mesoctl secret delete".`,
      );
    if (!flags.volumes && volumes.length === 0 && secrets.length > 0)
      console.printMessage('Secrets do not reserve the name: any role can now use it for a project.');
    if (flags.json) await console.print(`${JSON.stringify({ name })}\n`);
    return 0;
  });
}
