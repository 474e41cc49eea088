/**
 * Implements `app scale`, `restart`, `rollback`, `delete` and the rollout controls, and waits for the resulting
 * deployment.
 */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ActionRequest, ChangeResponse, RolloutControlAction } from '../../../services/api/changes.js';
import type { AppHistory, AppReport } from '../../../services/api/reports.js';
import { withConflictAdvice } from '../../../services/api/services-error.js';
import { previousReleaseOf, withInferredHealth, withVersionNumbers } from '../../../services/records/app-versions.js';
import { uuidOf } from '../../../services/records/instance-id.js';
import { hasPersistentVolumes } from '../../../services/spec/app-traits.js';
import type { InstanceCount } from '../../../services/spec/rules/instance-count.js';
import { unmountedVolumeWarnings } from '../../../views/fields/services/app-volumes.js';
import { DESTRUCTIVE, type NameUse, NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { resolveApp, resolveApps } from '../../../views/operations/resolve-app.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { withChangeSession } from '../../shared/sessions/change-session.js';
import type { ServicesSession, ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { waitForChanges, waitForDeletions } from '../../shared/waiting/wait-for-changes.js';
import { appToJson, type Change, changeToJson } from './app-json.js';

export interface RolloutControlFlags extends ServicesSessionFlags {
  readonly detach: boolean;
  readonly json: boolean;
}

export interface AppChangeFlags extends RolloutControlFlags {
  readonly force: boolean;
}

/**
 * Submits a change to one app. `sent` is undefined if there is nothing to wait for. `change` is the scheduler's
 * description of an edit.
 */
type Send = (
  report: AppReport,
  session: ServicesSession,
  signal: AbortSignal,
  interrupt?: AbortSignal,
) => Promise<{ readonly sent: Omit<ChangeResponse, 'warnings'> | undefined; readonly change?: Change | undefined }>;

function sendAction(toAction: (app: { kind: 'app'; name: string }) => ActionRequest): Send {
  return async ({ id }, { services }, signal) => ({
    sent: await services.native.act(toAction({ kind: 'app', name: workloadName(id) }), signal),
  });
}

export function scaleApp(name: string, instances: InstanceCount, flags: AppChangeFlags): Promise<number> {
  const { force } = flags;
  const send = sendAction((app) => ({ ...app, action: 'scale', instances, force }));
  return changeAppAndWait(name, { isDestructive: instances === 0 }, flags, async (report, session, signal) => {
    const isScaleDown = typeof instances === 'number' && instances > 0 && instances < report.wanted;
    if (isScaleDown && report.project !== undefined) await warnOfLostInstance(report.id, session, signal);
    const result = await send(report, session, signal);
    if (report.spec.autoscale !== undefined && report.wanted > 0 && instances !== 0)
      session.console.printMessage(
        `${workloadName(report.id)} no longer autoscales. To resume, deploy its file again.`,
      );
    return result;
  });
}

async function warnOfLostInstance(id: string, { console, services }: ServicesSession, signal: AbortSignal) {
  const lost = (await services.app(id, signal))?.reservations?.find(({ isAwaited, isSpare }) => isAwaited && !isSpare);
  if (lost === undefined) return;
  const wipe = sh`mesoctl app wipe ${`${workloadName(id)}/${uuidOf(lost.instanceId).slice(0, 8)}`}`;
  console.printMessage(
    `${workloadName(id)}: warning: a scale-down keeps the oldest data, even if that was lost with ${lost.place.host}, and may stop a running instance. To give up the lost one instead, run: ${wipe}`,
  );
}

export function restartApp(
  name: string,
  flags: AppChangeFlags & { readonly 'accept-data-risk'?: boolean },
): Promise<number> {
  const accepted = flags['accept-data-risk'] ? { accept_data_risk: true } : undefined;
  return changeAppAndWait(
    name,
    NON_DESTRUCTIVE,
    flags,
    sendAction((app) => ({ ...app, action: 'restart', force: flags.force, ...accepted })),
  );
}

/**
 * Rolls an app back and keeps its instance count. `version` is a unique prefix of the target version, and defaults to
 * the last healthy release before the current one.
 */
export function rollBackApp(
  name: string,
  version: string | undefined,
  flags: AppChangeFlags & { readonly 'accept-data-risk'?: boolean },
): Promise<number> {
  return changeAppAndWait(name, NON_DESTRUCTIVE, flags, async (report, { console, services }, signal) => {
    const target =
      version === undefined
        ? previousVersionOf(report, await services.history(report.id, signal))
        : versionFrom(report, version);
    const accepted = flags['accept-data-risk'] ? { accept_data_risk: true } : undefined;
    const options = { version: target, force: flags.force, if_version: report.version, ...accepted };
    const shown = workloadName(report.id);
    // The blocking deployment is usually the failed one, so waiting for it does not help.
    const suggestions = [
      `roll back anyway: ${sh`mesoctl app rollback ${shown} ${target} --force`}${accepted ? ' --accept-data-risk' : ''}`,
      `see the deployment: ${sh`mesoctl app show ${shown}`}`,
    ];
    const sent = await services.native
      .act({ kind: 'app', name: shown, action: 'rollback', ...options }, signal)
      .catch((error) => {
        throw withConflictAdvice(error, 'locked', suggestions);
      });
    console.printMessage(
      version === undefined && target === report.version
        ? `${shown}: the failed update was already rolled back. To go further back, name a version: ${sh`mesoctl app history ${shown}`}`
        : `${shown}: rolling back to ${target}.`,
    );
    return { sent };
  });
}

/** Promotes, pauses, resumes or aborts an app's current rollout. */
export function controlRollout(name: string, step: RolloutControlAction, flags: RolloutControlFlags): Promise<number> {
  const send = sendAction((app) => ({ ...app, action: step }));
  return changeAppAndWait(name, NON_DESTRUCTIVE, flags, send);
}

function previousVersionOf({ id, rollout }: AppReport, { versions }: AppHistory): string {
  // A scheduler of an earlier release does not report which versions were healthy.
  const previous = previousReleaseOf(withInferredHealth(versions, rollout));
  if (previous !== undefined) return previous.version;
  const name = workloadName(id);
  const message =
    versions.length > 1
      ? `${name} has no other version that was healthy. To restore a version anyway, name it.`
      : `${name} has no older version`;
  throw new MesoError('NOT_FOUND', message, { suggestions: [sh`mesoctl app history ${name}`] });
}

function versionFrom({ id, version: now, versions }: AppReport, wanted: string): string {
  const name = workloadName(id);
  const numbered = withVersionNumbers(versions).find(({ number }) => String(number) === wanted.replace(/^v/, ''));
  if (numbered?.version === now)
    throw new MesoError('BAD_INPUT', `${wanted} is the current version of ${name}`, {
      suggestions: [sh`mesoctl app history ${name}`],
    });
  if (numbered !== undefined) return numbered.version;
  // A mistyped number such as 20 must not match the year of a timestamp.
  const isPrefix = !/^\d{1,3}$/.test(wanted);
  const [first, ...others] = versions.filter(
    ({ version }) => isPrefix && version !== now && version.startsWith(wanted),
  );
  if (first === undefined)
    throw new MesoError('NOT_FOUND', `${name} has no version ${wanted}`, {
      suggestions: [sh`mesoctl app history ${name}`],
    });
  if (others.length > 0)
    throw new MesoError('AMBIGUOUS', `${others.length + 1} versions of ${name} begin with ${wanted}`, {
      suggestions: [sh`mesoctl app history ${name}`],
    });
  return first.version;
}

/** Resolves an app, submits a change and waits for its deployment unless detached. Returns the exit status. */
export async function changeAppAndWait(
  name: string,
  use: NameUse,
  flags: RolloutControlFlags,
  send: Send,
): Promise<number> {
  return withChangeSession(flags, async (change) => {
    const { session, timeoutMs } = change;
    const { console } = session;
    const report = await withinTimeout(timeoutMs, 'the list of apps', (signal) =>
      resolveApp(session.services, name, { ...use, signal }),
    );
    const shown = workloadName(report.id);
    const { change: edit, sent } = await withinTimeout(timeoutMs, 'the response', (signal) =>
      send(report, session, signal, change.interrupts.stage(0)),
    );
    if (sent !== undefined && flags.detach)
      console.printMessage(`${shown}: change accepted. See: ${sh`mesoctl app show ${shown}`}`);
    let after = report;
    const status = await waitForChanges(change, sent === undefined || flags.detach ? [] : [sent], {
      onSettled({ isPaused, report: settled, span }) {
        after = settled;
        for (const warning of unmountedVolumeWarnings(report.spec, after.spec))
          console.printMessage(`${shown}: warning: ${warning}`);
        if (!isPaused) console.printMessage(`${shown}: ${after.ready} of ${after.wanted} ready (${span})`);
      },
    });
    if (status === 0 && flags.json)
      await console.print(`${JSON.stringify({ ...appToJson(after), ...(edit && changeToJson(edit)) })}\n`);
    return status;
  });
}

export interface AppDeleteFlags extends RolloutControlFlags {
  readonly yes: boolean;
  readonly confirm?: string | undefined;
  readonly 'no-input': boolean;
}

export function deleteApps(names: readonly string[], flags: AppDeleteFlags): Promise<number> {
  return withChangeSession(flags, async (change) => {
    const { session, timeoutMs } = change;
    const { cluster, console, services } = session;
    const reports = await withinTimeout(timeoutMs, 'the list of apps', (signal) =>
      resolveApps(services, names, { ...DESTRUCTIVE, signal }),
    );
    if (!(await confirmDelete(reports, names, flags, { console, context: cluster.context }))) return 1;
    for (const { id } of reports)
      await withinTimeout(timeoutMs, 'the response', (signal) =>
        services.native.delete({ kind: 'app', name: workloadName(id) }, signal),
      );
    const deleted = reports.map(({ id, ready }) => ({ name: workloadName(id), ready }));
    if (flags.detach) for (const { name } of deleted) console.printMessage(`${name} is being deleted.`);
    const status = await waitForDeletions(change, flags.detach ? [] : deleted, ({ name, ready }) =>
      console.printMessage(
        `${name} is deleted${ready === 0 ? '' : `, ${formatCountWithNoun(ready, 'instance')} stopped`}.`,
      ),
    );
    if (status === 0 && flags.json) await console.print(`${JSON.stringify(reports.map(({ id }) => ({ id })))}\n`);
    return status;
  });
}

/** Prompts for confirmation, except for a single, fully named app without persistent volumes. */
function confirmDelete(
  reports: readonly AppReport[],
  names: readonly string[],
  flags: AppDeleteFlags,
  promptContext: Parameters<typeof confirm>[2],
): Promise<boolean> {
  const [first] = reports;
  const isExplicit =
    reports.length === 1 &&
    first !== undefined &&
    !hasPersistentVolumes(first.spec) &&
    names.every((name) => [first.id, workloadName(first.id)].includes(name));
  if (isExplicit && promptContext.context?.confirm !== 'name') return Promise.resolve(true);
  const options: ConfirmOptions = { yes: flags.yes, noInput: flags['no-input'], confirm: flags.confirm };
  const items = reports.map(describeDeletion);
  return confirm(
    { text: `Delete ${formatCountWithNoun(reports.length, 'app')}?`, items, hasDryRun: false },
    options,
    promptContext,
  );
}

export function describeDeletion({ id, spec, wanted }: AppReport): string {
  const data = hasPersistentVolumes(spec) ? ', and all data in its persistent volumes' : '';
  const provider = spec.volumeClasses === undefined ? '' : ', which are deleted at the storage provider';
  return `${workloadName(id)}, ${formatCountWithNoun(wanted, 'instance')}${data}${provider}`;
}
