/** Decides which backup each instance or shared volume gets. Pure. */
import { MesoError } from '../../base/error.js';
import { groupBy } from '../../base/group-by.js';
import { sh } from '../../base/text/shell-word.js';
import { findSuccessor, type Snapshot } from '../../runtime/volumes/backup/restic.js';
import { instanceReference, type VolumeRow } from '../../views/fields/services/volume-rows.js';
import type { BackupScope, VolumeOwner } from './backup-scope.js';
import { isCurrent, isOfInstance } from './volume-reference.js';

export interface RestoreStep {
  readonly owner: VolumeOwner;
  /** A volume of the instance to fill. Undefined if the instance must be created. */
  readonly target: VolumeRow | undefined;
  /** The snapshots of one backup, keyed by the name of the volume to restore into. Empty if there is no backup. */
  readonly snapshots: ReadonlyMap<string, Snapshot>;
  /** Ids of former instances' backups that are not restored. Set only in the step that creates the last instance. */
  readonly omitted: readonly string[];
}

interface RestoreChoice {
  readonly id?: string | undefined;
  readonly agent?: string | undefined;
  readonly from?: string | undefined;
}

/**
 * Returns a restore step for each instance or shared volume. `all` must be newest first. Another role's backups are
 * used only if `id` or `from` selects them.
 */
export function planRestore(
  scope: BackupScope,
  all: readonly Snapshot[],
  { agent, from, id }: RestoreChoice,
): readonly RestoreStep[] {
  const isWanted = (one: Snapshot) =>
    id === undefined ? from !== undefined || one.role === scope.role : one.backup === id;
  const steps = scope.owners.flatMap((owner) => {
    const source = sourceOf(owner.app, scope.name, from?.replace(/^\//, ''));
    const own = all.filter((one) => one.isComplete && one.app === source && isWanted(one));
    // The newest backup of each instance that has existed.
    const backups = Array.from(groupBy(own, ({ instance }) => instance).values(), ([first]) =>
      own.filter(({ backup }) => backup === first.backup),
    );
    return id !== undefined && own.length === 0 ? [] : assign(owner, backups, id !== undefined);
  });
  // Rejects `--agent` if the volumes span several agents, so that replacing one lost agent cannot roll back the others'
  // data.
  if (agent !== undefined && new Set(steps.flatMap(({ target }) => target?.agentId ?? [])).size > 1)
    throw new MesoError('AMBIGUOUS', `${scope.name} has volumes on several agents: name those to restore on ${agent}`, {
      suggestions: steps.map(({ owner, target }) =>
        target && !owner.app.includes(':') ? instanceReference(target) : owner.app,
      ),
    });
  if (id === undefined) for (const step of steps) rejectReplacedCopy(step, all);
  if (steps.some(({ snapshots }) => snapshots.size > 0)) return steps;
  const what = `${id === undefined ? '' : ` ${id}`} of ${from ?? scope.name}${(id ?? from) ? '' : ` in role ${scope.role}`}`;
  throw new MesoError('NOT_FOUND', `the repository has no complete backup${what}`, {
    suggestions: [
      sh`mesoctl volume backups ${from ?? scope.name} --env-file FILE`,
      '--from APP for the backups of another name or role',
    ],
  });
}

/**
 * Throws if the step restores a copy that another had replaced. A snapshot restore can put such a copy back into use,
 * and each of the two may then have writes that the other lacks.
 */
function rejectReplacedCopy({ owner, snapshots, target }: RestoreStep, all: readonly Snapshot[]): void {
  const [chosen] = snapshots.values();
  const successor = chosen && findSuccessor(all, chosen);
  if (chosen === undefined || successor === undefined) return;
  const name = target && !owner.app.includes(':') ? instanceReference(target) : owner.app;
  throw new MesoError(
    'AMBIGUOUS',
    `backup ${chosen.backup} of ${name} may be outdated: its data had moved to another copy, whose last backup is ${successor.backup}. Name the ID to restore`,
    { suggestions: [successor, chosen].map(({ backup }) => sh`mesoctl volume restore ${name} ${backup}`) },
  );
}

function sourceOf(app: string, name: string, from = name): string {
  // Replaces the prefix `name` with `from`. For a service's shared volume (`PROJECT:VOLUME`), replaces only the
  // project.
  return app.startsWith(name) ? from + app.slice(name.length) : app.replace(/^[^:]+/, from.split('/')[0] ?? '');
}

/** Assigns each instance its own backup, or else the newest unassigned backup of an instance that no longer exists. */
function assign(
  owner: VolumeOwner,
  backups: readonly (readonly Snapshot[])[],
  isChosen: boolean,
): readonly RestoreStep[] {
  const { instances, rows, volumeNames } = owner;
  const usable = rows.filter((row) => isCurrent(row) || (row.state === 'importing' && row.insteadOf === undefined));
  const lost = rows.filter(({ state }) => state === 'lost');
  const names = [...new Set([...lost, ...usable].map(instanceReference))];
  if (lost.length > 0 && usable.length > 0 && names.length > 1 && !owner.app.includes(':'))
    throw new MesoError('AMBIGUOUS', `${owner.app} has both lost and intact instances: name the one to restore`, {
      suggestions: names,
    });
  const existing = Array.from(groupBy(usable.length > 0 ? usable : lost, instanceReference).values(), ([row]) => row);
  const ownOf = (row: VolumeRow | undefined) =>
    backups.find(([one]) => row && isOfInstance(row, one?.instance)) ??
    backups.find(([one]) => row?.lineage !== undefined && row.lineage === one?.lineage);
  // Copies from before a move hold the data of the same instance, so each lineage is assigned only once.
  const lineageOf = ([one]: readonly Snapshot[] = []) => one?.lineage || one?.instance;
  const taken = new Set([...owner.allRows.filter(isCurrent), ...existing].map((row) => lineageOf(ownOf(row))));
  const unassigned = backups.filter((backup) => !taken.has(lineageOf(backup)));
  const spare = Array.from(groupBy(unassigned, (backup) => lineageOf(backup)).values(), ([newest]) => newest);
  let targets = Array.from({ length: Math.max(existing.length, isChosen ? 1 : instances) }, (_, i) => existing[i]);
  if (isChosen && targets.length > 1) targets = targets.filter(ownOf);
  if (targets.length === 0)
    throw new MesoError('AMBIGUOUS', `${owner.app} has several instances: name the one that gets this backup`, {
      suggestions: existing.map(instanceReference),
    });
  return targets.map((target, index) => {
    const backup = (isChosen ? backups[0] : (ownOf(target) ?? spare.shift())) ?? [];
    const entries = volumeNames.flatMap((name) => {
      const snapshot = backup.find((one) => one.name === name || (owner.hasOneVolume && backup.length === 1));
      if (snapshot === undefined && backup.length > 0)
        throw new MesoError(
          'NOT_FOUND',
          `backup ${backup[0]?.backup} has no volume "${name}": restore the others with ${owner.app}:PATH`,
        );
      return snapshot ? [[name, snapshot] as const] : [];
    });
    const createsLast = !isChosen && target === undefined && index === targets.length - 1 && !owner.app.includes(':');
    const omitted = createsLast ? spare.flatMap(([one]) => one?.backup ?? []) : [];
    return { owner, target, snapshots: new Map(entries), omitted };
  });
}
