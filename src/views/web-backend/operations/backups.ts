/** Lists, makes and restores backups with the logic of the `volume` commands. restic runs only in jobs on agents. */
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { isRunFinished } from '../../../services/records/jobs.js';
import { jobIdFromRunId } from '../../../services/records/run-id.js';
import { DESTRUCTIVE, NON_DESTRUCTIVE } from '../../operations/deleted-names.js';
import { resolveBackupScope } from '../../operations/volumes/backup-scope.js';
import {
  listRestoreTargets,
  listRestoreWarnings,
  type PreparedRestore,
  prepareRestore,
  requireUnusedTargets,
  restoreCommandOf,
  runRestore,
} from '../../operations/volumes/restore-backups.js';
import { selectBackups } from '../../operations/volumes/restore-plan.js';
import { runBackups } from '../../operations/volumes/run-backups.js';
import type { BackupList, BackupRequest } from '../../web/backups-protocol.js';
import { describeRestore, requireConfirmedItems } from '../backups/confirmed-restore.js';
import { FollowedRun } from '../backups/followed-run.js';
import { JobRepository } from '../backups/job-repository.js';
import {
  findOperation,
  type OperationReporter,
  outliveTab,
  type StartedOperation,
  startOperation,
} from '../backups/operation-tracker.js';
import { openVolumeCatalog } from '../backups/web-catalog.js';
import * as field from '../read-message.js';
import { defineRequest } from '../request-handler.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';

type Fields<Name> = Omit<Extract<BackupRequest, { readonly ask: Name }>, 'ask'>;

const MAX_LISTED_BACKUPS = 1_000;
/** How long a restore waits for the tasks of stopped services to exit. */
const STOP_TIMEOUT_MS = 120_000;
const STOP_POLL_MS = 1_000;
/** Exceeds the time for which a backup may wait for resources, and then run restic. */
const OPERATION_TIMEOUT_MS = 48 * 3_600_000;

const name = field.text.min(1);
/** The reference of a row can name one copy of a shared volume, but backups belong to the volume. */
const volume = name.transform((reference) => reference.replace(/^([^/:]+:[^/:]+)\/[\da-f]{8}$/, '$1'));
const choice = { volume, backup: name, agent: name.optional() };
const flag = z.boolean().default(false);

export const BACKUP_REQUESTS = [
  defineRequest('listBackups', { volume }, listBackups),
  defineRequest('backUpVolume', { volume, init: flag, acceptShrink: flag }, (context, request) =>
    outliveTab(context, startBackup(context, request)),
  ),
  defineRequest('planRestore', choice, async (context, request, signal) => {
    const { catalog, restore } = await openRestore(context, request, signal);
    return describeRestore(restore, catalog);
  }),
  defineRequest('restoreBackup', { ...choice, items: field.names }, (context, request) =>
    outliveTab(context, startRestore(context, request)),
  ),
  defineRequest('volumeOperation', { volume }, async (context, request) => {
    const rows = await (await openVolumeCatalog(context)).find(request.volume, NON_DESTRUCTIVE);
    return { operation: findOperation(rows, context.clock.unixMs()) };
  }),
];

async function listBackups(
  context: BrowserClientContext,
  { volume: reference }: Fields<'listBackups'>,
  signal: AbortSignal,
): Promise<BackupList> {
  const catalog = await openVolumeCatalog(context);
  const scope = await resolveBackupScope(reference, catalog, { ...NON_DESTRUCTIVE, includesExcluded: true });
  const command = sh`mesoctl volume backups ${reference}`;
  const { missingRepository, snapshots } = await new JobRepository({ context, catalog, scope, command, signal }).list();
  const backups = selectBackups(reference, scope, snapshots)
    .slice(0, MAX_LISTED_BACKUPS)
    .map(({ app, backup, bytes, instance, name, timeMs }) => ({
      id: backup,
      at: timeMs,
      app,
      instance,
      volume: name,
      bytes,
    }));
  return { backups, missingRepository, command };
}

async function startBackup(
  context: BrowserClientContext,
  { acceptShrink, init, volume: reference }: Fields<'backUpVolume'>,
): Promise<StartedOperation> {
  const catalog = await openVolumeCatalog(context);
  const scope = await resolveBackupScope(reference, catalog, NON_DESTRUCTIVE);
  const command = `${sh`mesoctl volume backup ${reference}`}${init ? ' --init' : ''}${acceptShrink ? ' --accept-shrink' : ''}`;
  return startOperation(context, { command, kind: 'backup', scope }, async (reporter) => {
    const failures: string[] = [];
    await runBackups({ reference, init, acceptShrink, isAttached: false }, scope, {
      callServices: (request) => catalog.callServices(request),
      report: reporter.report,
      async follow(start) {
        const { name: id } = await start();
        reporter.begin();
        const run = new FollowedRun(context, catalog, { id, jobId: jobIdFromRunId(id) });
        if (await followBackup(run, reporter)) return 0;
        failures.push(await run.describeFailure());
        return 1;
      },
    });
    if (failures.length > 0) throw new MesoError('REFUSED', failures.join('\n'));
  });
}

/** Reports the run's output, and returns whether it has succeeded. */
async function followBackup(run: FollowedRun, { progress, report }: OperationReporter): Promise<boolean> {
  const { state } = await run.until(async (one) => {
    if (isRunFinished(one)) return true;
    progress((await run.readLog('stdout')).at(-1) ?? one.verdict.message);
    return false;
  }, AbortSignal.timeout(OPERATION_TIMEOUT_MS));
  for (const line of await run.readLog('stdout')) report(line);
  return state === 'succeeded';
}

/** Lists the repository and plans the restore. `replan` plans it again for the current volumes, without another job. */
async function openRestore(
  context: BrowserClientContext,
  { agent, backup: id, volume: reference }: Fields<'planRestore'>,
  signal: AbortSignal,
) {
  const catalog = await openVolumeCatalog(context);
  const request = { reference, id, agent, replace: true };
  const resolve = () => resolveBackupScope(reference, catalog, DESTRUCTIVE);
  const scope = await resolve();
  const options = { context, catalog, scope, command: restoreCommandOf(request), signal };
  const repository = new JobRepository(options);
  const replan = async () => prepareRestore(request, await resolve(), repository);
  return { catalog, options, replan, restore: await prepareRestore(request, scope, repository) };
}

async function startRestore(
  context: BrowserClientContext,
  request: Fields<'restoreBackup'>,
): Promise<StartedOperation> {
  const signal = AbortSignal.timeout(OPERATION_TIMEOUT_MS);
  const { catalog, options, replan } = await openRestore(context, request, signal);
  const planned = await replan();
  requireConfirmedItems(planned, request.items);
  const { command, mustStop, needsAgent } = await describeRestore(planned, catalog);
  if (mustStop.length > 0) requireUnusedTargets(planned);
  if (needsAgent)
    throw new MesoError('REFUSED', `cannot restore ${request.volume}, because its agent is gone: choose another agent`);
  return startOperation(context, { command, kind: 'restore', scope: planned.scope }, async (reporter) => {
    const { begin, progress, report } = reporter;
    begin();
    progress('Waiting for the tasks that use the volumes to exit.');
    const restore = await untilUnused(context, replan, signal);
    requireConfirmedItems(restore, request.items);
    const repository = new JobRepository({ ...options, onProgress: progress });
    await runRestore(restore, { catalog, report, repository, signal });
    for (const warning of listRestoreWarnings(restore)) report(`Warning: ${warning}`);
  });
}

async function untilUnused(
  { clock }: BrowserClientContext,
  replan: () => Promise<PreparedRestore>,
  signal: AbortSignal,
): Promise<PreparedRestore> {
  const deadlineMs = clock.unixMs() + STOP_TIMEOUT_MS;
  let restore = await replan();
  while (listRestoreTargets(restore).some(({ state }) => state === 'in-use') && clock.unixMs() < deadlineMs) {
    await clock.pause(STOP_POLL_MS, signal);
    restore = await replan();
  }
  requireUnusedTargets(restore);
  return restore;
}
