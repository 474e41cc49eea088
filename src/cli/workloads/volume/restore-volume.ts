/** Implements `volume restore`, which pipes `restic dump` into imports. */
import { MesoError } from '../../../base/error.js';
import { formatBytes, formatLocalDateTime } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { differ, type Snapshot } from '../../../runtime/volumes/backup/restic.js';
import { instanceReference, type VolumeRow, volumeToJson } from '../../../views/fields/services/volume-rows.js';
import { volumeInUseError } from '../../../views/operations/volumes.js';
import { NON_DESTRUCTIVE } from '../../shared/sessions/deleted-names.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { AgentVolumes } from './agent-volumes.js';
import {
  type BackupScope,
  openWithFile,
  openWithSecret,
  resolveBackupScope,
  type VolumeOwner,
} from './backup-scope.js';
import { backupToJson } from './backup-volume.js';
import { withNewReservation } from './import-target.js';
import { importArchive } from './import-volume.js';
import { listUnmatched, planRestore, type RestoreStep, suggestRenames } from './restore-plan.js';
import { runTransfer } from './run-transfer.js';
import { withUnfinishedRestore } from './unfinished-restore.js';
import { type VolumeCatalog, type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';
import { requireOne } from './volume-reference.js';

interface RestoreFlags extends VolumeFlags {
  readonly 'env-file'?: string | undefined;
  readonly from?: string | undefined;
  readonly replace: boolean;
}

/** Restores the volumes from backup `id`, or from their newest backups. Returns the exit status. */
export function restoreVolumes(reference: string, id: string | undefined, flags: RestoreFlags): Promise<number> {
  const { agent, 'env-file': file, replace } = flags;
  return withVolumeCatalog(flags, async (catalog) => {
    const scope = await resolveBackupScope(reference, catalog, { isDestructive: replace });
    const restic = await (file === undefined
      ? openWithSecret(await findSourceScope(scope, flags, catalog), catalog)
      : openWithFile(file));
    const all = await restic.snapshots((unreadable) => {
      const message = `cannot find the newest backup, because the snapshots ${unreadable.join(', ')} are unreadable`;
      if (id === undefined)
        throw new MesoError('REFUSED', `${message}: try again, or name the ID of a backup`, {
          suggestions: [sh`mesoctl volume backups ${reference}`],
        });
    });
    const steps = planRestore(scope, all, { ...flags, id });
    for (const { snapshots, target } of steps)
      if (snapshots.size > 0 && target?.state === 'in-use') throw volumeInUseError(target);
    return runTransfer(`Restoring ${scope.name}`, catalog.cluster, async (transfer) => {
      const restored: object[] = [];
      const fills = new Map<string, RestoreStep>();
      const rows: VolumeRow[] = [];
      for (const step of steps.filter(({ snapshots }) => snapshots.size > 0)) {
        const target = step.target ?? (await createInstance(step.owner, agent, catalog, transfer.signal));
        const own = (await catalog.ofApp(`/${step.owner.app}`)).filter((row) => row.instanceId === target.instanceId);
        rows.push(...own.filter(({ name, state }) => step.snapshots.has(name) && state !== 'orphaned'));
        fills.set(instanceReference(target), step);
      }
      await withUnfinishedRestore(rows, catalog, async (watch) => {
        for (const [instance, { owner, snapshots }] of fills)
          for (const [index, [name, snapshot]] of [...snapshots].entries()) {
            const { backup, bytes, data, snapshotId, timeMs } = snapshot;
            const volume = owner.app.includes(':') ? `/${instance}` : `/${instance}:${name}`;
            transfer.report(
              `Restoring ${volume.slice(1)} from backup ${backup} of ${formatLocalDateTime(timeMs / 1000)}.`,
            );
            if (snapshot.name !== name) transfer.report(`Warning: that backup is of the volume "${snapshot.name}".`);
            const archive = transfer.count(
              restic.stream(['dump', '--no-lock', snapshotId, `/${snapshot.name}.tar`]),
              bytes,
            );
            const options = { agent, data, replace, finish: index === snapshots.size - 1, signal: transfer.signal };
            const { messages, row, summary } = await importArchive(volume, watch(archive), options, catalog);
            for (const line of [...summary, ...(options.finish ? messages : [])]) transfer.report(line);
            // The import itself warns only if it knows both versions.
            if (replace && !(data && row.data) && rows.some((one) => one.id === row.id && one.state !== 'importing'))
              transfer.report(`Warning: any writes to ${row.reference} since that backup were overwritten.`);
            restored.push({ volume: volumeToJson(row), backup: backupToJson(snapshot) });
          }
      }).catch((error: unknown) => {
        const source = `${flags.from ? sh` --from ${flags.from}` : ''}${file ? sh` --env-file ${file}` : ''}`;
        const repeat = `${sh`mesoctl volume restore ${reference}`}${id ? sh` ${id}` : ''}${source}${agent ? sh` --agent ${agent}` : ''}`;
        if (restored.length > 0) transfer.report(`The restore is unfinished. To finish it, run: ${repeat} --replace`);
        throw error;
      });
      const isWhole = id === undefined && !/[/:]/.test(scope.name);
      const unmatched = (isWhole ? listUnmatched(scope, all, flags) : []).map(
        (name) =>
          `${name} has a backup, but was not restored, because the project uses no such volume. If you need it, deploy its service or profile with --no-start, and restore the volume by its name.`,
      );
      const renames = suggestRenames(scope, all, steps, { ...flags, id }).map(
        (command) => `a volume without a backup may have been renamed. Only in that case, run: ${command}`,
      );
      return {
        messages: [...listOmissions(scope, steps, id), ...unmatched, ...renames, ...listCaveats(steps, all, id)].map(
          (text) => `Warning: ${text}`,
        ),
        json: flags.json ? restored : undefined,
      };
    });
  });
}

/** Returns the scope whose secret opens the repository. Without backups of its own, the target uses those of `--from`. */
async function findSourceScope(
  target: BackupScope,
  { from }: RestoreFlags,
  catalog: VolumeCatalog,
): Promise<BackupScope> {
  if (target.secret !== undefined || from === undefined) return target;
  return resolveBackupScope(from, catalog, { ...NON_DESTRUCTIVE, includesExcluded: true }).catch((error: unknown) => {
    if (error instanceof MesoError && error.code === 'NOT_FOUND') return target;
    throw error;
  });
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
  for (const one of id === undefined ? restored : []) {
    const others = all.filter((other) => other.isComplete && other.role === one.role && nameOf(other) === nameOf(one));
    const earlier =
      others.find(({ backup }) => backup === one.shrunkFrom) ??
      others.find(
        (other) =>
          differ(other.data?.id, one.data?.id) &&
          other.timeMs < (one.since ?? 0) &&
          !restored.some(({ data }) => data?.id === other.data?.id),
      );
    if (earlier !== undefined && earlier.bytes > one.bytes)
      yield `${nameOf(one)} has ${formatBytes(one.bytes)} in backup ${one.backup}, but had ${formatBytes(earlier.bytes)} in backup ${earlier.backup}. If data is missing, restore that ID with --replace.`;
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
    for (const { omitted, snapshots, target } of own) {
      if (omitted.length > 0)
        yield `the backups of other instances of ${owner.app} were not restored: ${omitted.join(', ')}. If you need them, start more instances, scale to 0, and restore with --replace.`;
      if (snapshots.size === 0)
        yield `${target ? instanceReference(target) : `an instance of ${owner.app}`} has no backup, and was not restored.`;
    }
  }
}

/**
 * Creates an instance's volumes on the agent `wanted`, or else on the agent of the app's shared volumes. Without
 * either, tries the active agents, those with the fewest volumes first.
 */
async function createInstance(
  owner: VolumeOwner,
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
      const request = { appId: `/${owner.app}`, agent: await AgentVolumes.find(id, catalog, NON_DESTRUCTIVE), signal };
      return await withNewReservation(request, catalog, async (rows) => requireOne(rows.slice(0, 1), owner.app));
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'REFUSED') throw error;
      failure = error;
    }
  }
  throw failure;
}
