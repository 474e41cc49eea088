/** Lists, makes and restores backups with the logic of the `volume` commands. restic runs only in jobs on agents. */
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { isRunFinished } from '../../../services/records/jobs.js';
import { jobIdFromRunId } from '../../../services/records/run-id.js';
import { describeBackupLoss } from '../../../wire/backup-snapshot.js';
import { backupCommandOf, backupReferenceOf } from '../../fields/services/backup-commands.js';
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
import { checkRestore, requireConfirmedItems } from '../backups/confirmed-restore.js';
import { FollowedRun } from '../backups/followed-run.js';
import { JobRepository } from '../backups/job-repository.js';
import {
  findOperation,
  type OperationReporter,
  outliveTab,
  type StartedOperation,
  startOperation,
} from '../backups/operation-tracker.js';
import { requireOperatorOf } from '../backups/require-operator.js';
import { VolumeUsers } from '../backups/volume-users.js';
import { openVolumeCatalog } from '../backups/web-catalog.js';
import { withUsersStopped } from '../backups/with-users-stopped.js';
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
const volume = name.transform(backupReferenceOf);
const choice = { volume, backup: name, agent: name.optional() };
const consent = { items: field.names, stop: field.names.default([]), start: field.names.default([]) };
const flag = z.boolean().default(false);

export const BACKUP_REQUESTS = [
  defineRequest('listBackups', { volume }, listBackups),
  defineRequest('backUpVolume', { volume, init: flag, acceptShrink: flag }, (context, request) =>
    outliveTab(context, startBackup(context, request)),
  ),
  defineRequest('planRestore', choice, async (context, request, signal) => {
    const { catalog, restore } = await openRestore(context, request, signal);
    return checkRestore(restore, catalog, context.clock.unixMs());
  }),
  defineRequest('restoreBackup', { ...choice, ...consent }, (context, request) =>
    outliveTab(context, startRestore(context, request)),
  ),
  defineRequest('volumeOperation', { volume }, async (context, request) => ({
    operation: (await readOperation(context, request.volume)).operation,
  })),
  defineRequest('startVolumeUsers', { volume }, async (context, request) => {
    const { operation, users } = await readOperation(context, request.volume);
    if (operation?.state === 'running')
      throw new MesoError(
        'REFUSED',
        `a ${operation.kind} of ${request.volume} is still running: wait until it has finished`,
      );
    const stopped = operation?.stopped ?? [];
    if (stopped.length === 0)
      throw new MesoError(
        'NOT_FOUND',
        `this master knows of no app or project that a restore of ${request.volume} has left stopped`,
      );
    for (const user of stopped) await users.start(user);
    return { started: stopped };
  }),
];

/** Returns the latest operation. Once it has ended, its `stopped` has only the users that are still stopped. */
async function readOperation(context: BrowserClientContext, reference: string) {
  const catalog = await openVolumeCatalog(context);
  const users = new VolumeUsers(catalog);
  const operation = findOperation(await catalog.find(reference, NON_DESTRUCTIVE), context.clock.unixMs());
  if (operation === undefined || operation.state === 'running') return { operation, users };
  return { operation: { ...operation, stopped: await users.filterStopped(operation.stopped) }, users };
}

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
    .map(({ app, backup, bytes, instance, loss, name, timeMs }) => ({
      id: backup,
      at: timeMs,
      app,
      instance,
      volume: name,
      bytes,
      loss: loss && describeBackupLoss(loss),
    }));
  return { backups, missingRepository, command };
}

async function startBackup(
  context: BrowserClientContext,
  { acceptShrink, init, volume: reference }: Fields<'backUpVolume'>,
): Promise<StartedOperation> {
  const catalog = await openVolumeCatalog(context);
  const scope = await resolveBackupScope(reference, catalog, NON_DESTRUCTIVE);
  await requireOperatorOf(scope, catalog);
  const command = backupCommandOf(reference, { acceptShrink, init });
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
  { start = [], stop = [], ...request }: Fields<'restoreBackup'>,
): Promise<StartedOperation> {
  const signal = AbortSignal.timeout(OPERATION_TIMEOUT_MS);
  const { catalog, options, replan } = await openRestore(context, request, signal);
  const planned = await replan();
  requireConfirmedItems(planned, request.items);
  const plan = await checkRestore(planned, catalog, context.clock.unixMs());
  if (plan.needsAgent)
    throw new MesoError(
      'REFUSED',
      `cannot restore ${request.volume}, because its agent is unavailable: choose another agent`,
    );
  if (plan.mustStop.some((user) => !stop.includes(user.name))) requireUnusedTargets(planned);
  return startOperation(context, { command: plan.command, kind: 'restore', scope: planned.scope }, (reporter) => {
    const { begin, progress, report } = reporter;
    begin();
    return withUsersStopped({ plan, reporter, start, users: new VolumeUsers(catalog) }, async (onChange) => {
      progress('Waiting for the tasks that use the volumes to exit.');
      const restore = await untilUnused(context, replan, signal);
      requireConfirmedItems(restore, request.items);
      const repository = new JobRepository({ ...options, onChange, onProgress: progress });
      await runRestore(restore, { catalog, report, repository, signal });
      for (const warning of listRestoreWarnings(restore)) report(`Warning: ${warning}`);
    });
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
