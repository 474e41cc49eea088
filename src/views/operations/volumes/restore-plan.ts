/** Decides which backup each instance or shared volume gets. Pure. */
import { MesoError } from '../../../base/error.js';
import { groupBy } from '../../../base/group-by.js';
import { sh } from '../../../base/text/shell-word.js';
import { keyOfDockerVolume } from '../../../services/spec/shared-volumes.js';
import {
  type BackupOrigin,
  describeBackupLoss,
  differ,
  findSuccessor,
  isSameHistory,
  isSameLineage,
  type Snapshot,
} from '../../../wire/backup-snapshot.js';
import { shortInstanceId } from '../../fields/services/app-volumes.js';
import { instanceReference, type VolumeRow } from '../../fields/services/volume-rows.js';
import type { BackupScope, VolumeOwner } from './backup-scope.js';
import { findUnresolvedLoss } from './restore-loss.js';
import { isCurrent } from './volume-reference.js';

export interface RestoreStep {
  readonly owner: VolumeOwner;
  /** A volume of the instance to fill. Undefined if the instance must be created. */
  readonly target: VolumeRow | undefined;
  /** The index of the member to fill, for an app with members. */
  readonly memberIndex?: number | undefined;
  /** The snapshots of one backup, keyed by the name of the volume to restore into. Empty if there is no backup. */
  readonly snapshots: ReadonlyMap<string, Snapshot>;
  /** Ids of former instances' backups that are not restored. Set only in the step that creates the last instance. */
  readonly omitted: readonly string[];
}

export interface RestoreChoice {
  readonly id?: string | undefined;
  readonly agent?: string | undefined;
  readonly from?: string | undefined;
  readonly 'env-file'?: string | undefined;
  readonly replace?: boolean;
}

/** One app or shared volume to restore, with the snapshots that it may get, newest first. */
interface Candidates {
  readonly scope: BackupScope;
  readonly choice: RestoreChoice;
  readonly owner: VolumeOwner;
  readonly snapshots: readonly Snapshot[];
}

const isShared = ({ app }: { readonly app: string }) => app.includes(':');
const projectOf = (app: string) => app.replace(/[/:].*/, '');
const withoutProject = (app: string) => app.slice(projectOf(app).length);

/**
 * Returns a restore step for each instance or shared volume. `all` must be newest first. Another role's backups are
 * used only if `id` or `from` selects them.
 */
export function planRestore(
  scope: BackupScope,
  all: readonly Snapshot[],
  requested: RestoreChoice,
): readonly RestoreStep[] {
  const choice = withFullSource(scope, all, requested);
  const { agent, from, id } = choice;
  const wanted = selectSnapshots(scope, all, choice);
  const steps = scope.owners.flatMap((owner) => {
    const own = wanted.filter((one) => isBackupOf(owner, one, scope, from));
    // A service that has switched between two volumes must not get the backup of the other one.
    const named =
      id === undefined && !isShared(owner) ? own.filter(({ name }) => owner.volumeNames.includes(name)) : [];
    const snapshots = owner.hasOneVolume && named.length > 0 ? named : own;
    return id !== undefined && own.length === 0 ? [] : assign({ scope, choice, owner, snapshots });
  });
  // Rejects `--agent` if the volumes span several agents, so that replacing one lost agent cannot roll back the others'
  // data.
  if (agent !== undefined && new Set(steps.flatMap(({ target }) => target?.agentId ?? [])).size > 1)
    throw new MesoError('AMBIGUOUS', `${scope.name} has volumes on several agents: name those to restore on ${agent}`, {
      suggestions: steps.map(({ owner, target }) => commandFor({ choice, owner, scope }, target)),
    });
  if (steps.some(({ snapshots }) => snapshots.size > 0)) return steps;
  const what = `${id === undefined ? '' : ` ${id}`} of ${from ?? scope.name}${(id ?? from) ? '' : ` in role ${scope.role}`}`;
  throw new MesoError('NOT_FOUND', `the repository has no complete backup${what}`, {
    suggestions: [
      ...suggestRenames(scope, all, steps, choice),
      sh`mesoctl volume backups ${from ?? scope.name} --env-file FILE`,
      '--from APP for the backups of another name or role',
    ],
  });
}

/**
 * Completes a `from` that names only a project with the rest of the target's name, so that `drill:data --from shop`
 * means `shop:data`. An app with that name takes precedence.
 */
export function withFullSource(scope: BackupScope, all: readonly Snapshot[], choice: RestoreChoice): RestoreChoice {
  const from = choice.from?.replace(/^\//, '');
  const apps = all.flatMap(({ app }) => (projectOf(app) === from ? app : []));
  if (from === undefined || apps.length === 0 || apps.includes(from)) return choice;
  return { ...choice, from: from + withoutProject(scope.name) };
}

function selectSnapshots(scope: BackupScope, all: readonly Snapshot[], { from, id }: RestoreChoice) {
  // The backup of a volume that had never had a file must neither hide an earlier backup nor erase later files.
  const isWanted = (one: Snapshot) =>
    id === undefined ? !one.isBlank && (from !== undefined || one.role === scope.role) : one.backup === id;
  return all.filter((one) => one.isComplete && isWanted(one));
}

/** Names the project's volumes that have a backup, but that none of its deployed services mounts. */
export function listUnmatched(scope: BackupScope, all: readonly Snapshot[], choice: RestoreChoice): readonly string[] {
  const unmatched = (scope.mounted === undefined ? [] : selectSnapshots(scope, all, choice))
    .filter(({ app }) => projectOf(app) === projectOf(sourceOf(scope.name, scope, choice.from)))
    .filter(
      (one) =>
        homesOf(one, scope).length === 0 && !scope.owners.some((owner) => isBackupOf(owner, one, scope, choice.from)),
    );
  return [...new Set(unmatched.map((one) => (isShared(one) ? one.app : `${one.app}:${one.name}`)))];
}

/** Returns the complete backups that `volume backups` lists for `reference`, which has resolved to `scope`. */
export function selectBackups(reference: string, scope: BackupScope, all: readonly Snapshot[]): readonly Snapshot[] {
  // A whole project also has the backups of volumes that its services no longer mount.
  const isWhole = scope.mounted !== undefined && reference.replace(/^\//, '') === projectOf(scope.name);
  const isOwn = (one: Snapshot) =>
    (isWhole && projectOf(one.app) === scope.name) || scope.owners.some((owner) => isBackupOf(owner, one, scope));
  return all.filter((one) => one.isComplete && one.role === scope.role && isOwn(one));
}

/** Whether the snapshot is of one of the owner's volumes, which may have been of the other kind at that time. */
function isBackupOf(owner: VolumeOwner, one: Snapshot, scope: BackupScope, from?: string): boolean {
  const source = sourceOf(owner.app, scope, from);
  if (withoutProject(source) !== withoutProject(owner.app)) return [one.app, `${one.app}:${one.name}`].includes(source);
  const homes = projectOf(one.app) === projectOf(source) ? homesOf(one, scope) : [];
  return homes.length > 0 ? homes.some(({ app }) => app === owner.app) : one.app === source;
}

/** Returns the mounted volume that the snapshot was made of, or else those of the other kind that have its name. */
function homesOf(one: Snapshot, { mounted = [] }: BackupScope) {
  const named = mounted.filter(({ name }) => name === one.name);
  // A Compose volume with `name: shop_data` continues the volume `data`, but a rebuilt cluster creates `shop_data`.
  if (named.length === 0)
    return mounted.filter(
      ({ app, name }) =>
        keyOfDockerVolume(projectOf(one.app), name) === one.name &&
        (isShared(one) || isShared({ app }) || withoutProject(app) === withoutProject(one.app)),
    );
  const exact = named.filter(({ app }) => withoutProject(app) === withoutProject(one.app));
  return exact.length > 0 ? exact : named.filter((volume) => isShared(volume) !== isShared(one));
}

function sourceOf(app: string, { name }: BackupScope, from = name): string {
  // Replaces the prefix `name` with `from`. For a service's shared volume (`PROJECT:VOLUME`), replaces only the
  // project.
  const source = from.replace(/^\//, '');
  return app.startsWith(name) ? source + app.slice(name.length) : projectOf(source) + withoutProject(app);
}

/** Returns the command that restores only this instance or shared volume, or the instance's volume `name`. */
function commandFor(
  { choice, owner, scope }: Omit<Candidates, 'snapshots'>,
  target: VolumeRow | undefined,
  {
    from = choice.from && sourceOf(owner.app, scope, choice.from),
    id = choice.id,
    name,
    replace = choice.replace,
  }: RestoreChoice & { readonly name?: string | undefined } = {},
): string {
  const { agent, 'env-file': file } = choice;
  const instance = target && !isShared(owner) ? instanceReference(target) : owner.app;
  const volume = name ?? (owner.hasOneVolume || owner.volumeNames.length > 1 ? undefined : owner.volumeNames[0]);
  const reference = volume && !isShared(owner) ? `${instance}:${volume}` : instance;
  const flags = [from && sh`--from ${from}`, agent && sh`--agent ${agent}`, file && sh`--env-file ${file}`];
  return [sh`mesoctl volume restore ${reference}`, id && sh`${id}`, ...flags, replace && '--replace']
    .filter(Boolean)
    .join(' ');
}

/**
 * Returns the commands that would give a volume without a backup that of its namesake in the source's project, or else
 * one that matches no volume, in case it was renamed. Each pair is a guess, so no command has `--replace`.
 */
export function suggestRenames(
  scope: BackupScope,
  all: readonly Snapshot[],
  steps: readonly RestoreStep[],
  choice: RestoreChoice,
): readonly string[] {
  if (choice.id !== undefined) return [];
  const [available, unmatched] = [selectSnapshots(scope, all, choice), listUnmatched(scope, all, choice)];
  const sourcesOf = ({ app }: VolumeOwner) => {
    const source = sourceOf(app, scope, choice.from);
    const namesake = projectOf(source) + withoutProject(app);
    return namesake !== source && available.some((one) => one.app === namesake) ? [namesake] : unmatched;
  };
  return [...groupBy(steps, ({ owner }) => owner).values()]
    .filter((own) => own.every(({ snapshots }) => snapshots.size === 0))
    .flatMap(([{ owner, target }]) =>
      sourcesOf(owner).map((from) =>
        commandFor({ choice, owner, scope }, target, { from, name: owner.volumeNames[0], replace: false }),
      ),
    );
}

/** Returns a volume of each instance to fill. Throws if two copies compete for one instance. */
function findTargets(candidates: Candidates): readonly VolumeRow[] {
  const { choice, owner } = candidates;
  const instancesOf = (rows: readonly VolumeRow[]) =>
    Array.from(groupBy(rows, instanceReference).values(), ([row]) => row);
  const usable = instancesOf(
    owner.rows.filter((row) => isCurrent(row) || (row.state === 'importing' && row.insteadOf === undefined)),
  );
  // The target of an unfinished move is no instance of its own, even after its agent is gone.
  const isMoveTarget = ({ insteadOf }: VolumeRow) =>
    insteadOf !== undefined && owner.rows.some(({ instanceId }) => instanceId === insteadOf);
  const lost = instancesOf(owner.rows.filter((row) => row.state === 'lost' && !isMoveTarget(row)));
  const all = instancesOf([...lost, ...usable]);
  // A shared volume is restored once, in place of the last of its lost copies.
  const generationOf = ({ data }: VolumeRow) => data?.generation ?? 0;
  if (usable.length === 0)
    return isShared(owner) ? lost.sort((a, b) => generationOf(b) - generationOf(a)).slice(0, 1) : lost;
  if (all.length === 1 || isShared(owner)) return usable;
  // An older spare stays as it is if the instances in use get their own backups. Any other restore could overwrite it, or
  // give its backup to none.
  const inUse = usable.filter(({ surplus }) => surplus === undefined);
  const sparesOriginal =
    choice.id === undefined && inUse.length > 0 && inUse.every((row) => historyOf(row, candidates).length > 0);
  if (lost.length === 0 && sparesOriginal) return usable;
  const original = usable.find(({ surplus }) => surplus === 'older');
  if (lost.length === 0 && original === undefined) return usable;
  const cause = original
    ? `would not start on its older copy ${instanceReference(original)}, which may have the only complete data`
    : 'has both lost and intact instances';
  throw new MesoError('AMBIGUOUS', `${owner.app} ${cause}: name the one to restore`, {
    suggestions: [
      ...(original ? [sh`mesoctl volume export ${original.reference} FILE`] : []),
      ...all.map((row) => commandFor(candidates, row)),
    ],
  });
}

/** Returns the snapshots of the data in this volume, or else those of what its copy held before. */
function historyOf(row: VolumeRow | undefined, { choice, scope, snapshots }: Candidates): readonly Snapshot[] {
  if (row?.instanceId === undefined) return [];
  const { data, instanceId, lineage } = row;
  const origin: BackupOrigin = { cluster: scope.cluster, data, instance: shortInstanceId({ instanceId }), lineage };
  const histories = [
    snapshots.filter((one) => isSameHistory(one, origin)),
    snapshots.filter((one) => data !== undefined && one.data?.id === data.id && choice.from === undefined),
    snapshots.filter((one) => isSameLineage(one, origin)),
  ];
  return histories.find((history) => history.length > 0) ?? [];
}

/** Gives each instance the newest backup of its data, or else that of an instance that no longer exists. */
function assign(candidates: Candidates): readonly RestoreStep[] {
  const { choice, owner, snapshots } = candidates;
  const isChosen = choice.id !== undefined;
  const found = findTargets(candidates);
  // A spare on which the app would not start keeps its data, unless the command names it or its backup.
  const existing = found.length > 1 && !isChosen ? found.filter(({ surplus }) => surplus === undefined) : found;
  let targets = Array.from(
    { length: Math.max(existing.length, isChosen ? 1 : owner.instances) },
    (_, i) => existing[i],
  );
  const isOwn = (row: VolumeRow | undefined) => historyOf(row && { ...row, data: undefined }, candidates).length > 0;
  const indexes = owner.members && listMemberIndexes(candidates, existing, existing.find(isOwn));
  if (indexes !== undefined) targets = indexes.map((index) => existing.find((row) => row.memberIndex === index));
  else if (isChosen && targets.length > 1) targets = targets.filter(isOwn);
  if (targets.length === 0) {
    const cause = existing.length === 0 ? 'no usable instance of that name' : 'several instances';
    throw new MesoError('AMBIGUOUS', `${owner.app} has ${cause}: name the one that gets this backup`, {
      suggestions: (existing.length === 0 ? [undefined] : existing).map((row) => commandFor(candidates, row)),
    });
  }
  const taken = [...owner.allRows.filter(isCurrent), ...found].flatMap((row) => historyOf(row, candidates)[0] ?? []);
  const spare = listFormerInstances(snapshots, taken);
  return targets.map((target, index) => {
    const history = isChosen ? snapshots : historyOf(target, candidates);
    const memberIndex = indexes?.[index];
    const next = memberIndex === undefined ? 0 : spare.findIndex(({ rank }) => rank === memberIndex);
    const chosen = history[0] ?? (next < 0 ? undefined : spare.splice(next, 1)[0]);
    const selected = chosen ? selectVolumes(chosen, target, candidates) : new Map<string, Snapshot>();
    for (const [name, one] of isChosen ? [] : selected) {
      rejectDoubtful(one, history.length > 0 ? history : snapshots, target, candidates);
      if (owner.protection?.[name]) rejectAfterLoss(one, name, target, candidates);
    }
    const createsLast = !isChosen && target === undefined && index === targets.length - 1 && !isShared(owner);
    const omitted = createsLast ? spare.map(({ backup }) => backup) : [];
    return { owner, target, memberIndex, snapshots: selected, omitted };
  });
}

/** Returns the indexes of the members to fill. The rank of a member's backup is its index. `source` made the chosen backup. */
function listMemberIndexes(
  { choice, owner: { instances, members = [] }, snapshots }: Candidates,
  existing: readonly VolumeRow[],
  source: VolumeRow | undefined,
): readonly number[] {
  const namesInstance = instances === 0;
  if (choice.id !== undefined && !namesInstance) return [source?.memberIndex ?? snapshots[0]?.rank ?? []].flat();
  const wanted = members === 'all' ? snapshots.flatMap(({ rank }) => rank ?? []) : members;
  return [...new Set([...wanted, ...existing.flatMap(({ memberIndex }) => memberIndex ?? [])])].sort((a, b) => a - b);
}

/** Returns the newest snapshot of each instance that is not `taken`: first the latest holder of each rank, by rank. */
function listFormerInstances(snapshots: readonly Snapshot[], taken: readonly Snapshot[]): Snapshot[] {
  // A move keeps an instance's lineage, and a recovery in a new cluster keeps its data id and rank.
  const isSameInstance = (a: Snapshot, b: Snapshot) =>
    a.backup === b.backup || isSameLineage(a, b) || (a.data && a.data.id === b.data?.id && a.rank === b.rank);
  const former: Snapshot[] = [];
  for (const one of snapshots) if (![...taken, ...former].some((other) => isSameInstance(one, other))) former.push(one);
  const latest = Array.from(groupBy(former, ({ rank = 0 }) => rank).values(), ([one]) => one);
  // Ranks order the instances only if the newest backup has one.
  const first = former[0]?.rank === undefined ? [] : latest.sort((a, b) => (a.rank ?? 0) - (b.rank ?? 0));
  return [...new Set([...first, ...former])];
}

/** Maps the owner's volumes to the snapshots of the backup that `chosen` belongs to. */
function selectVolumes(chosen: Snapshot, target: VolumeRow | undefined, candidates: Candidates) {
  const { choice, owner, snapshots } = candidates;
  const backup = snapshots.filter((one) => one.backup === chosen.backup);
  const isNamed = choice.from?.includes(':') && owner.volumeNames.length === 1;
  // Volumes that were of different kinds were saved separately.
  const parts = [...backup, ...snapshots.filter((one) => isShared(one) !== isShared(chosen))];
  const find = (name: string) =>
    (owner.hasOneVolume || isNamed) && backup.length === 1 ? chosen : parts.find((one) => one.name === name);
  const selected = new Map(owner.volumeNames.flatMap((name) => [find(name) ?? []].flat().map((one) => [name, one])));
  const missing = owner.volumeNames.find((name) => !selected.has(name));
  if (missing === undefined) return selected;
  throw new MesoError(
    'NOT_FOUND',
    `backup ${chosen.backup} has no volume "${missing}": restore each volume by its name`,
    {
      suggestions: backup.map(({ app, name }) =>
        commandFor(
          candidates,
          target,
          selected.has(name)
            ? { name }
            : { name: missing, from: isShared({ app }) ? app : `${app}:${name}`, replace: false },
        ),
      ),
    },
  );
}

/** Throws if the newest backup of `history` may lack data that another backup has, so that the operator must choose. */
function rejectDoubtful(
  chosen: Snapshot,
  history: readonly Snapshot[],
  target: VolumeRow | undefined,
  candidates: Candidates,
): void {
  const { owner, scope, snapshots } = candidates;
  const began = Math.min(
    ...history.filter((one) => one.instance === chosen.instance).map((one) => one.since ?? one.timeMs),
  );
  // The instances of one cluster's app run side by side, and compete only for a shared volume.
  const rival = history.find((one) => {
    const isForeign = differ(one.cluster, chosen.cluster);
    if (one.instance === chosen.instance || one.name !== chosen.name || !(isForeign || isShared(owner))) return false;
    const isDisplaced =
      isForeign &&
      one.cluster === scope.cluster &&
      !history.some((other) => other.cluster === chosen.cluster && other.data?.id === one.data?.id);
    return one.timeMs > began || isDisplaced;
  });
  const doubts = [
    [
      findSuccessor(snapshots, chosen)?.backup,
      'may be outdated: its data had moved to another copy, whose last backup is',
    ],
    [
      rival?.backup,
      `competes with those of another ${differ(rival?.cluster, chosen.cluster) ? 'cluster' : 'copy'}, whose last is`,
    ],
  ];
  const [other, doubt] = doubts.find(([backup]) => backup !== undefined) ?? [];
  if (other === undefined) return;
  const cause = `backup ${chosen.backup} of ${owner.app} ${doubt} ${other}`;
  throw chooseIdError(cause, [other, chosen.backup], target, candidates);
}

/** Throws if the volume had lost data before its newest backup. A loss that 0.4.0 has only suspected refuses nothing. */
function rejectAfterLoss(chosen: Snapshot, name: string, target: VolumeRow | undefined, candidates: Candidates): void {
  const { owner, snapshots } = candidates;
  const loss = findUnresolvedLoss(chosen, { name, owner }, snapshots);
  if (loss?.kind === undefined) return;
  const cause = `the protected volume "${name}" of ${owner.app} ${describeBackupLoss(loss)}, so its newest backup ${chosen.backup} may lack data`;
  throw chooseIdError(cause, [...loss.retained, chosen.backup], target, candidates);
}

function chooseIdError(cause: string, ids: readonly string[], target: VolumeRow | undefined, candidates: Candidates) {
  const { owner, scope } = candidates;
  // The shared volumes of one backup belong together, so the suggestion covers the whole scope.
  const whole = isShared(owner) ? { ...candidates, owner: { ...owner, app: scope.name } } : candidates;
  return new MesoError('AMBIGUOUS', `${cause}. Name the ID to restore`, {
    suggestions: ids.map((id) => commandFor(whole, isShared(owner) ? undefined : target, { id })),
  });
}
