/** Restores volumes from their backups. `restore-plan.ts` chooses the backups. */
import { MesoError } from '../../../base/error.js';
import { formatLocalDateTime } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { describeBackupLoss, differ, type Snapshot } from '../../../wire/backup-snapshot.js';
import { instanceReference, type VolumeRow } from '../../fields/services/volume-rows.js';
import { NON_DESTRUCTIVE } from '../deleted-names.js';
import { volumeInUseError } from '../volumes.js';
import { AgentVolumes } from './agent-volumes.js';
import type { BackupRepository } from './backup-repository.js';
import type { BackupScope } from './backup-scope.js';
import { importArchive } from './import-archive.js';
import { type ImportTarget, withNewReservation } from './import-target.js';
import { findUnresolvedLoss } from './restore-loss.js';
import {
  listUnmatched,
  planRestore,
  type RestoreChoice,
  type RestoreStep,
  suggestRenames,
  withFullSource,
} from './restore-plan.js';
import { withUnfinishedRestore } from './unfinished-restore.js';
import type { VolumeCatalog } from './volume-catalog.js';
import { requireOne } from './volume-reference.js';

/** The arguments and flags of `volume restore`. */
interface RestoreRequest extends RestoreChoice {
  readonly reference: string;
  readonly replace: boolean;
}

export interface PreparedRestore {
  readonly request: RestoreRequest;
  readonly scope: BackupScope;
  /** All snapshots of the repository, newest first. */
  readonly all: readonly Snapshot[];
  readonly steps: readonly RestoreStep[];
}

interface RestoreContext {
  readonly catalog: VolumeCatalog;
  readonly repository: Pick<BackupRepository, 'importSnapshot'>;
  readonly signal: AbortSignal;
  report(message: string): void;
}

/** Reads the repository, and chooses a backup for each volume. Changes nothing. */
export async function prepareRestore(
  request: RestoreRequest,
  scope: BackupScope,
  repository: Pick<BackupRepository, 'snapshots'>,
): Promise<PreparedRestore> {
  const all = await repository.snapshots((unreadable) => {
    const message = `cannot find the newest backup, because the snapshots ${unreadable.join(', ')} are unreadable`;
    if (request.id === undefined)
      throw new MesoError('REFUSED', `${message}: try again, or name the ID of a backup`, {
        suggestions: [sh`mesoctl volume backups ${request.reference}`],
      });
  });
  return { request, scope, all, steps: planRestore(scope, all, request) };
}

/** Returns a volume of each existing instance or shared volume that the restore fills. */
export function listRestoreTargets({ steps }: Pick<PreparedRestore, 'steps'>): readonly VolumeRow[] {
  return steps.flatMap(({ snapshots, target }) => (snapshots.size > 0 && target) || []);
}

export function requireUnusedTargets(restore: PreparedRestore): void {
  const used = listRestoreTargets(restore).find(({ state }) => state === 'in-use');
  if (used !== undefined) throw volumeInUseError(used);
}

/** Throws if a target's agent has left the cluster. The import would fail too, but could only suggest another import. */
function requirePresentAgents(request: RestoreRequest, targets: readonly VolumeRow[]): void {
  const lost = targets.find(({ state }) => state === 'lost');
  if (lost === undefined) return;
  throw new MesoError('AGENT_UNREACHABLE', `${lost.reference} is on ${lost.host}, which is no longer in the cluster`, {
    suggestions: [restoreCommandOf({ ...request, agent: 'AGENT' }, request.replace)],
  });
}

/** Returns the command that makes this restore. By default it replaces the volumes' files. */
export function restoreCommandOf(
  { agent, 'env-file': file, from, id, reference }: RestoreRequest,
  replace = true,
): string {
  const flags = [from && sh`--from ${from}`, file && sh`--env-file ${file}`, agent && sh`--agent ${agent}`];
  return [sh`mesoctl volume restore ${reference}`, id && sh`${id}`, ...flags, replace && '--replace']
    .filter(Boolean)
    .join(' ');
}

/** Fills the volumes sequentially, and returns each with the snapshot that it got. */
export async function runRestore(
  { request, steps }: PreparedRestore,
  { catalog, report, repository, signal }: RestoreContext,
): Promise<readonly { readonly row: VolumeRow; readonly snapshot: Snapshot }[]> {
  const { agent, replace } = request;
  if (agent === undefined) requirePresentAgents(request, listRestoreTargets({ steps }));
  const restored: { readonly row: VolumeRow; readonly snapshot: Snapshot }[] = [];
  const fills = new Map<string, RestoreStep>();
  const rows: VolumeRow[] = [];
  for (const step of steps.filter(({ snapshots }) => snapshots.size > 0)) {
    const target = step.target ?? (await createInstance(step, agent, catalog, signal));
    const own = (await catalog.ofApp(`/${step.owner.app}`)).filter((row) => row.instanceId === target.instanceId);
    rows.push(...own.filter(({ name, state }) => step.snapshots.has(name) && state !== 'orphaned'));
    fills.set(instanceReference(target), step);
  }
  await withUnfinishedRestore(rows, catalog, async (watch) => {
    for (const [instance, { owner, snapshots }] of fills)
      for (const [index, [name, snapshot]] of [...snapshots].entries()) {
        const { backup, data, timeMs } = snapshot;
        const volume = owner.app.includes(':') ? `/${instance}` : `/${instance}:${name}`;
        report(`Restoring ${volume.slice(1)} from backup ${backup} of ${formatLocalDateTime(timeMs / 1000)}.`);
        if (snapshot.name !== name) report(`Warning: that backup is of the volume "${snapshot.name}".`);
        const options = { agent, replace, finish: index === snapshots.size - 1, signal, warn: report, onSent: watch() };
        const fill = async (target: ImportTarget) => {
          const { result, version } = await repository.importSnapshot(snapshot, target, options);
          return { result, version: data ?? version, memberIndex: owner.members && snapshot.rank };
        };
        const { messages, row, summary } = await importArchive(volume, fill, options, catalog);
        for (const line of [...summary, ...(options.finish ? messages : [])]) report(line);
        // The import itself warns only if it knows both versions.
        if (replace && !(data && row.data) && rows.some((one) => one.id === row.id && one.state !== 'importing'))
          report(`Warning: any writes to ${row.reference} since that backup were overwritten.`);
        restored.push({ row, snapshot });
      }
  }).catch((error: unknown) => {
    if (restored.length > 0) report(`The restore is unfinished. To finish it, run: ${restoreCommandOf(request)}`);
    throw error;
  });
  return restored;
}

/** Describes what the restore leaves out, and why its backups may not be the wanted ones. */
export function listRestoreWarnings({ all, request, scope, steps }: PreparedRestore): readonly string[] {
  const { id } = request;
  const isWhole = id === undefined && !/[/:]/.test(scope.name);
  const unmatched = (isWhole ? listUnmatched(scope, all, request) : []).map(
    (name) =>
      `${name} has a backup, but was not restored, because the project uses no such volume. If you need it, deploy its service or profile with --no-start, and restore the volume by its name.`,
  );
  const renames = suggestRenames(scope, all, steps, withFullSource(scope, all, request)).map(
    (command) => `a volume without a backup may have been renamed. Only in that case, run: ${command}`,
  );
  return [...listOmissions(scope, steps, id), ...unmatched, ...renames, ...listCaveats(steps, all, id)];
}

/** Describes why the restored backups may not be the wanted ones. `all` must be newest first. */
function* listCaveats(
  steps: readonly RestoreStep[],
  all: readonly Snapshot[],
  id: string | undefined,
): Iterable<string> {
  const restored = steps.flatMap(({ snapshots }) => [...snapshots.values()]);
  const nameOf = ({ app, name }: Snapshot) => (app.includes(':') ? app : `${app}:${name}`);
  for (const one of all)
    if (!restored.includes(one) && restored.some(({ backup }) => backup === one.backup))
      yield `backup ${one.backup} also has ${nameOf(one)}. Unless that volume is restored from the same ID, the volumes are from different times.`;
  for (const { owner, snapshots } of steps)
    for (const [name, one] of snapshots) {
      const loss = findUnresolvedLoss(one, { name, owner }, all);
      if (loss !== undefined)
        yield `${nameOf(one)} ${describeBackupLoss(loss)}, and backup ${one.backup} is from after that. If data is missing, restore the earlier ID with --replace.`;
      if (id !== undefined || owner.protection?.[name] === false) continue;
      const former = all.find(
        (other) =>
          other.isComplete &&
          !other.isBlank &&
          other.role === one.role &&
          nameOf(other) === nameOf(one) &&
          differ(other.data?.id, one.data?.id) &&
          other.timeMs < (one.since ?? 0) &&
          !restored.some(({ data }) => data?.id === other.data?.id),
      );
      if (former !== undefined)
        yield `backup ${one.backup} of ${nameOf(one)} is of a new volume with other data than backup ${former.backup}. If data is missing, restore that ID with --replace.`;
    }
}

/** Describes what the restore leaves out. */
function* listOmissions(scope: BackupScope, steps: readonly RestoreStep[], id: string | undefined): Iterable<string> {
  for (const owner of scope.owners) {
    const own = steps.filter((step) => step.owner === owner);
    if (own.length === 0) yield `${owner.app} is not in backup ${id}, and was not restored.`;
    const spares = owner.rows.filter(
      (row) => row.surplus && !own.some(({ target }) => target?.instanceId === row.instanceId),
    );
    for (const name of new Set(id === undefined ? spares.map(instanceReference) : []))
      yield `the spare ${name} was not restored, because ${owner.app} would not start on it. Name it to restore it.`;
    for (const { reference } of id === undefined ? spares.filter(({ surplus }) => surplus === 'older') : [])
      yield `${reference} is older than the copy in use, and may have the only complete data. To save it, run: ${sh`mesoctl volume export ${reference} FILE`}`;
    for (const { memberIndex, omitted, snapshots, target } of own) {
      if (omitted.length > 0)
        yield `the backups of other instances of ${owner.app} were not restored: ${omitted.join(', ')}. If you need them, start more instances, scale to 0, and restore with --replace.`;
      const instance = target ? instanceReference(target) : `an instance of ${owner.app}`;
      if (snapshots.size === 0)
        yield `${memberIndex === undefined ? instance : `${owner.app}/${memberIndex}`} has no backup, and was not restored.`;
    }
  }
}

/**
 * Creates an instance's volumes on the agent `wanted`, or else on the agent of the app's shared volumes. Without
 * either, tries the active agents, those with the fewest volumes first.
 */
async function createInstance(
  { memberIndex, owner }: RestoreStep,
  wanted: string | undefined,
  catalog: VolumeCatalog,
  signal: AbortSignal,
): Promise<VolumeRow> {
  const { client, timeoutMs } = catalog.cluster;
  const volumes = (await catalog.report())?.volumes ?? [];
  const load = (id: string) => volumes.filter(({ agentId }) => agentId === id).length;
  const agents = await withinTimeout(timeoutMs, 'the list of agents', (timeout) =>
    client.getAgents({ signal: timeout }),
  );
  const ids = agents
    .flatMap(({ active, agent_info }) => (active && agent_info.id?.value) || [])
    .sort((a, b) => load(a) - load(b));
  let failure = new MesoError('REFUSED', `cannot create the volumes of ${owner.app}: the cluster has no active agent`);
  for (const id of [wanted ?? owner.agentId ?? ids].flat()) {
    try {
      const request = {
        appId: `/${owner.app}`,
        agent: await AgentVolumes.find(id, catalog, NON_DESTRUCTIVE),
        memberIndex,
        signal,
      };
      return await withNewReservation(request, catalog, async (rows) => requireOne(rows.slice(0, 1), owner.app));
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'REFUSED') throw error;
      failure = error;
    }
  }
  throw failure;
}
