/**
 * Judges a sequence by the rows that tasks have written and by the commands that the operator has typed. It reads none
 * of the product's identities, states or backup tags.
 */
import type { ServiceProblem } from '../../../../src/services/records/problems.js';
import { HOST_PATH, isDataVolume, type Program, type ProjectFile, programsOf } from './project-file.js';
import type { Repository, StoredSnapshot } from './repository.js';
import { areEqual, type Directory, type Rows } from './rows.js';

export type Invariant =
  | 'starts on its data'
  | 'starts on its volume'
  | 'waits after a loss'
  | 'backs up no loss'
  | 'reports an abandoned volume'
  | 'advises the newest copy'
  | 'starts its image'
  | 'starts on one backup'
  | 'keeps the first instance'
  | 'stays with its host path'
  | 'keeps the newest copy'
  | 'restores the newest backup'
  | 'restores every volume'
  | 'backs up every mount'
  | 'retains good backups'
  | 'names the next command'
  | 'no dead end';

export class Violation extends Error {
  constructor(
    readonly invariant: Invariant,
    message: string,
  ) {
    super(message);
  }
}

interface Mount {
  readonly path: string;
  readonly volume: string;
  readonly directory: Directory;
}

export interface Writer {
  readonly taskId: string;
  readonly host: string;
  readonly program: Program;
  readonly mounts: readonly Mount[];
}

export interface DeployedService extends Program {
  readonly instances: number;
}

export interface Import {
  readonly directory: Directory;
  readonly rows: Rows;
  /** The source of a restore. */
  readonly snapshot: StoredSnapshot | undefined;
}

/** An import or restore as the operator has seen it. */
export interface Transfer {
  readonly imports: readonly (Import & {
    readonly volume: string;
    readonly isShared: boolean;
    /** True if the output says that the copy has become the current one, even if the command has failed later. */
    readonly isHandedOver: boolean;
  })[];
  /** The directories that the command's argument matches in `volume list`. */
  readonly named: readonly Directory[];
  readonly hasId: boolean;
  readonly replaces: boolean;
  readonly hasWarned: boolean;
  readonly isFinished: boolean;
  /** The volumes that a restore of the whole project has to fill. Empty for other commands. */
  readonly scope: readonly string[];
}

/** The newest copy of the data that one instance, or all instances together, have in a volume. */
interface Dataset {
  readonly volume: string;
  directory: Directory;
  rows: Rows;
  /** The rows that an accident has taken, while the service has to wait for the operator. `rows` has what is left. */
  lostRows?: Rows | undefined;
  /** True if the service has run on it as its only instance. */
  isFirst?: boolean;
  /** The volumes that its instance has had. Undefined until a task has started there. */
  volumesOfInstance?: ReadonlySet<string>;
}

interface Start extends Writer {
  readonly mounts: readonly (Mount & { readonly found: Rows })[];
  readonly row: number;
  /** True during a rolling update, in which the replicas of both definitions run and restart side by side. */
  readonly isOldReplica: boolean;
  /** True if the task runs another definition than the deployed one. */
  readonly isOld: boolean;
  readonly instances: number;
}

const isCritical = ({ severity }: ServiceProblem) => severity === 'bad';

export class Oracle {
  /** Whether the last accepted file has `backup`. */
  hasBackup = false;
  /** The available machines, once the operator types only what the product advises. */
  repairHosts: readonly string[] | undefined;
  /** The data that the operator has imported unadvised after a snapshot restore. Its copy was then written last. */
  readonly #ownImports: Rows[] = [];
  #hasRestoredSnapshot = false;
  #isProtected = false;
  #lastRow = 0;
  #datasets: Dataset[] = [];
  /** Starts are judged after the command during which they happen, because a refused command gives no consent. */
  readonly #starts: Start[] = [];
  /** For each image and mount of a service: the value in use, followed by those that the operator has named since. */
  readonly #choices = new Map<string, readonly (number | string)[]>();
  /** The volume that each instance last had at each path. */
  readonly #lastOwnVolumes = new Map<string, string>();
  readonly #imageOfRow = new Map<number | undefined, number>();
  /** The volumes of which an instance may start empty, because the operator has deleted its data. */
  readonly #deleted = new Set<string>();
  /** The newest copies at the time of the last snapshot. */
  #inSnapshot: readonly Directory[] = [];
  #mountedInSnapshot = '';
  /** The copies that became the newest between a snapshot and its restore. */
  readonly #forgotten = new Set<Directory>();
  /** The first rows of data whose forgotten copy was deleted, which chooses the older copy. */
  readonly #reverted = new Set<number | undefined>();
  readonly #everScaled = new Set<string>();
  /** Imports that may or may not have taken the place of a dataset. */
  readonly #unfinished = new Map<Directory, { readonly rows: Rows; readonly replaced: Dataset | undefined }>();
  /** The directories that an interrupted restore has filled, each with all snapshots of its backup. */
  readonly #partlyRestored = new Map<Directory, readonly StoredSnapshot[]>();
  /** The first rows written after an accident had deleted the others. */
  readonly #erasures = new Set<number | undefined>();
  /** The last backups before such accidents. */
  #lastGood: readonly StoredSnapshot[] = [];
  #home: { readonly host: string; mayLeave: boolean } | undefined;
  #unreportedMove: string | undefined;
  /** The mounts whose volume a deployed definition remembers, as keys of `#choices`. */
  readonly #remembered = new Set<string>();
  /** The mounts for which the last file has named another volume without consent. */
  readonly #switched = new Set<string>();
  /** True after the first such switch. A later one may correct it, so its problem need not be critical. */
  #hasSwitched = false;
  #unreportedReturn: { readonly left: string; readonly directory: Directory; readonly mayCorrect: boolean } | undefined;
  #cloneViolation: Violation | undefined;
  /** The datasets that backups have cloned, each with the number of snapshots that had been saved before. */
  readonly #clones: { readonly dataset: Dataset; readonly rows: Rows; readonly saved: number }[] = [];

  constructor(private readonly repository: Repository) {}

  taskStarted(writer: Writer, deployed: DeployedService | undefined): void {
    const { instances = 1, ...wanted } = deployed ?? {};
    const isOld = JSON.stringify(wanted) !== JSON.stringify(writer.program);
    const isOldReplica = instances > 1 && isOld;
    const mounts = writer.mounts.map((mount) => ({ ...mount, found: mount.directory.rows }));
    this.#starts.push({ ...writer, mounts, instances, isOld, isOldReplica, row: this.#append(writer) });
  }

  /** Lets a running task write a row. */
  write(writer: Writer): void {
    this.#append(writer);
    for (const dataset of this.#datasetsOf(writer)) dataset.rows = dataset.directory.rows;
  }

  /** Empties the volumes of a running task from outside. */
  erase(writer: Writer, isProtected: boolean): void {
    for (const { directory, rows, volume } of this.#datasetsOf(writer)) {
      const last = this.#backupsOf(volume, rows).at(-1);
      const isGood = last !== undefined && last.rows.length > 1 && !this.#erasures.has(last.rows[1]);
      if (isGood) this.#lastGood = [...this.#lastGood, last];
      Object.assign(directory, { rows: rows.slice(0, 1), isEmptied: true });
      this.dataLost(directory, isProtected);
    }
  }

  /** An accident has changed the directory. With `isHeld`, nothing may use what is left without the operator's consent. */
  dataLost(directory: Directory, isHeld: boolean): void {
    const { isEmptied, rows } = directory;
    for (const dataset of this.#datasets.filter((one) => one.directory === directory)) {
      const written = dataset.lostRows ?? dataset.rows;
      const hasLost = !areEqual(written, rows) || (isEmptied === true && this.#isProtected);
      // The product knows nothing about a copy that a snapshot restore has made an orphan.
      Object.assign(dataset, {
        rows,
        lostRows: isHeld && hasLost && !this.#forgotten.has(directory) ? written : undefined,
      });
    }
    const unfinished = this.#unfinished.get(directory);
    if (unfinished !== undefined) this.#unfinished.set(directory, { ...unfinished, rows });
    this.#partlyRestored.clear();
  }

  lossesAccepted(): void {
    for (const dataset of this.#datasets) dataset.lostRows = undefined;
    this.#lastGood = [];
  }

  /** A backup has cloned the directories. */
  cloned(directories: readonly Directory[]): void {
    for (const dataset of this.#datasets.filter(({ directory }) => directories.includes(directory)))
      this.#clones.push({ dataset, rows: dataset.directory.rows, saved: this.repository.everSaved.length });
    const lost = this.#datasets.find(({ directory, lostRows }) => lostRows && directories.includes(directory));
    if (lost === undefined) return;
    const message = `${lost.volume}=[${lost.rows}] was backed up, although it had [${lost.lostRows}]`;
    this.#cloneViolation = new Violation('backs up no loss', message);
  }

  /** The deployed definitions were deleted or reverted, so the product cannot compare a file with them. */
  definitionsLost(): void {
    this.#remembered.clear();
    this.#switched.clear();
    this.#unreportedReturn = undefined;
  }

  /** The plan has warned that a service which was stopped before a snapshot restore may start without its host path's data. */
  homeForgotten(): void {
    this.#home = undefined;
  }

  machineLeft(host: string): void {
    if (this.#home?.host === host) this.#home.mayLeave = true;
  }

  /** Without `hasConsent`, a file cannot name another volume in place of a protected one that has data. */
  fileAccepted(file: ProjectFile, hasConsent = false): void {
    this.hasBackup = file.hasBackup;
    this.#isProtected = file.isProtected === true;
    const switched: string[] = [];
    const programs = programsOf(file).map((program) => {
      const mounts = Object.entries(program.mounts).filter(([path, volume]) => {
        const key = `${program.service} ${path}`;
        const [used = '', ...named] = this.#choices.get(key) ?? [];
        const isSwitch = this.#remembered.has(key) && this.#datasetsIn(String(used)).length > 0 && used !== volume;
        if (hasConsent || !isSwitch || named.includes(volume)) return true;
        switched.push(key);
        return !this.#isProtected;
      });
      return { ...program, mounts: Object.fromEntries(mounts) };
    });
    this.programsNamed(programs);
    for (const key of switched) this.#switched.add(key);
  }

  /** The operator has named these images and volumes, in a file, with `--accept-data-risk`, or in a rollback that has warned. */
  programsNamed(programs: readonly Program[]): void {
    this.#switched.clear();
    this.#unreportedReturn = undefined;
    for (const { image, mounts, service } of programs)
      for (const [key, value] of Object.entries({ ...mounts, image }))
        this.#choices.set(`${service} ${key}`, [...(this.#choices.get(`${service} ${key}`) ?? []), value]);
  }

  /** The rollback of one app has warned, and had no consent. */
  riskTaken(): void {
    this.#hasSwitched = true;
  }

  deletionAccepted(directories: readonly Directory[]): void {
    const deleted = this.#datasets.filter(({ directory }) => directories.includes(directory));
    for (const { directory, rows, volume } of deleted) {
      this.#deleted.add(volume);
      if (this.#forgotten.has(directory)) this.#reverted.add(rows[0]);
    }
    this.#datasets = this.#datasets.filter((one) => !deleted.includes(one));
    if (deleted.length > 0) this.#partlyRestored.clear();
  }

  snapshotSaved(): void {
    this.#inSnapshot = this.#datasets.map(({ directory }) => directory);
    this.#mountedInSnapshot = this.#mountedVolumes();
  }

  #mountedVolumes(): string {
    return [...this.#remembered]
      .map((key) => `${key} ${this.#choices.get(key)?.[0]}`)
      .sort()
      .join();
  }

  snapshotRestored(): void {
    // The restore forgets the consent to a later switch, so deploying the current file again is a first switch.
    if (this.#mountedVolumes() !== this.#mountedInSnapshot) this.#hasSwitched = true;
    this.definitionsLost();
    this.#hasRestoredSnapshot = true;
    // If the masters' snapshot is as old as the disk, nothing remembers the newer data.
    for (const dataset of this.#datasets) dataset.lostRows = undefined;
    for (const { directory } of this.#datasets)
      if (!this.#inSnapshot.includes(directory)) this.#forgotten.add(directory);
  }

  clusterLost(): void {
    this.definitionsLost();
    this.#datasets = [];
    this.#home = undefined;
  }

  transferred(transfer: Transfer): void {
    const { hasId, hasWarned, imports, isFinished, named, replaces, scope } = transfer;
    if (this.#hasRestoredSnapshot && this.repairHosts === undefined)
      this.#ownImports.push(...imports.map(({ rows }) => rows));
    // A crashing task can start on the old copy while the import runs, which is what the warning then reports.
    const isOnOldCopy = ({ mounts }: Start) =>
      !mounts.some((one) => imports.some((to) => to.directory === one.directory));
    while (hasWarned && this.#starts[0] !== undefined && isOnOldCopy(this.#starts[0]))
      this.#checkStart(this.#starts.shift() as Start);
    if (isFinished && !hasId) for (const volume of scope) this.#checkRestored(volume, transfer);
    for (const { directory, isHandedOver, isShared, rows, snapshot, volume } of imports) {
      const all = this.#datasetsIn(volume);
      const isFilled = (one: Dataset) => imports.some((other) => other.directory === one.directory);
      const candidates = all.filter((one) => (isShared || named.includes(one.directory)) && !isFilled(one));
      const replaced =
        all.find((one) => one.directory === directory) ??
        this.#unfinished.get(directory)?.replaced ??
        // An import replaces a copy that the scheduler knows, rather than an orphan of the same data.
        candidates.find((one) => one.rows[0] === rows[0] && !this.#forgotten.has(one.directory)) ??
        candidates.find((one) => one.rows[0] === rows[0]) ??
        candidates[0];
      // A further instance gets the newest backup of data that the restore has not given to another instance.
      const taken = replaced === undefined ? all.filter(isFilled).map((one) => one.rows[0]) : [];
      if (snapshot !== undefined && !hasId) this.#checkNewest(snapshot, volume, replaced, taken);
      const isStale =
        replaced !== undefined && replaced.rows[0] === rows[0] && (replaced.rows.at(-1) ?? 0) > (rows.at(-1) ?? 0);
      if (snapshot === undefined && isStale && isFinished && !replaces && !hasWarned)
        throw new Violation('keeps the newest copy', `[${rows}] has silently replaced ${volume}=[${replaced.rows}]`);
      const isAvailable =
        replaced && this.#forgotten.has(replaced.directory) && this.repairHosts?.includes(replaced.directory.host);
      const isOwn = this.#ownImports.some((one) => areEqual(rows, one));
      if (!isOwn && snapshot === undefined && isStale && isAvailable)
        throw new Violation('advises the newest copy', `the advice has imported [${rows}], not [${replaced.rows}]`);
      // After an exact copy into another instance, either may be the first.
      for (const one of all) if (one !== replaced && areEqual(rows, one.rows)) one.isFirst = false;
      // An import into the volume that a file has switched to names its data.
      for (const key of this.#switched) if (this.#choices.get(key)?.at(-1) === volume) this.#switched.delete(key);
      this.#unfinished.set(directory, { rows, replaced });
      this.#partlyRestored.delete(directory);
      if (isFinished || isHandedOver || replaced?.directory === directory) this.#finishImport(volume, directory);
      this.#lastGood = this.#lastGood.filter((one) => one.volume !== volume);
      for (const [filled, backup] of this.#partlyRestored)
        if (isFinished && backup.some((one) => one.volume === volume)) this.#partlyRestored.delete(filled);
      if (!isFinished && scope.length > 0) this.#partlyRestored.set(directory, this.#wholeBackupOf(snapshot));
    }
  }

  /** Checks the starts since the last call, and that no data has vanished. */
  check(): void {
    if (this.#cloneViolation !== undefined) throw this.#cloneViolation;
    for (const start of this.#starts.splice(0)) this.#checkStart(start);
    for (const { directory, rows, volume } of this.#datasets)
      if (rows.length > 0 && (directory.isDestroyed || !areEqual(rows, directory.rows)))
        throw new Violation('keeps the newest copy', `${volume}=[${rows}] on ${directory.host} was destroyed`);
    const newest = this.#datasets.flatMap(
      ({ rows, volume }) => this.#backupsOf(volume, rows, this.repository.everSaved).at(-1) ?? [],
    );
    for (const snapshot of [...this.#lastGood, ...newest])
      if (!this.repository.snapshots.includes(snapshot))
        throw new Violation('retains good backups', `the backup ${snapshot.volume}=[${snapshot.rows}] was removed`);
  }

  /** `writers` are the tasks on reachable machines. */
  async checkAtRest(
    writers: readonly Writer[],
    deployed: readonly DeployedService[],
    listProblems: () => Promise<readonly ServiceProblem[]>,
  ): Promise<void> {
    for (const { instances, service } of deployed) {
      const [only, second] = writers.filter(({ program }) => program.service === service);
      if (instances !== 1 || only === undefined || second !== undefined) continue;
      for (const dataset of this.#datasetsOf(only)) {
        const first = this.#datasetsIn(dataset.volume).find(({ isFirst }) => isFirst) ?? dataset;
        if (first !== dataset)
          throw new Violation('keeps the first instance', `${service} runs on [${dataset.rows}], not [${first.rows}]`);
        dataset.isFirst = true;
      }
    }
    const { directory, left: abandoned = '', mayCorrect } = this.#unreportedReturn ?? {};
    this.#unreportedReturn = undefined;
    const isInUse = writers.some(({ mounts }) => mounts.some((one) => one.directory === directory));
    const names = [
      abandoned,
      ...this.#datasetsIn(abandoned).flatMap((one) => one.directory.instance?.slice(0, 8) ?? []),
    ];
    const isReport = (one: ServiceProblem) =>
      isCritical(one) || (mayCorrect && one.kind === 'volume' && names.some((name) => one.id.includes(name)));
    if (isInUse && this.#datasetsIn(abandoned).length > 0 && !(await listProblems()).some(isReport))
      throw new Violation(
        'reports an abandoned volume',
        `no ${mayCorrect ? '' : 'critical '}problem says that the newest rows are in ${abandoned}`,
      );
    const user = writers.find(({ mounts }) => mounts.some(({ volume }) => volume === HOST_PATH));
    const left = this.#unreportedMove;
    this.#unreportedMove = undefined;
    if (user === undefined || left === undefined) return;
    if (!(await listProblems()).some(({ code }) => code === 'data-left-behind'))
      throw new Violation('stays with its host path', `no problem says that the data is on ${left}`);
  }

  /**
   * Checks that the volumes of each task have a backup with their present rows. `isReported` says whether the
   * operator has learnt that a volume has none.
   */
  async checkBackups(
    writers: readonly Writer[],
    isReported: (service: string, volume: string) => Promise<boolean>,
  ): Promise<void> {
    for (const { mounts, program } of this.hasBackup ? writers : [])
      for (const { directory, volume } of mounts) {
        const isSaved = this.#backupsOf(volume, directory.rows).some(({ rows }) => areEqual(rows, directory.rows));
        if (!isSaved && !(await isReported(program.service, volume)))
          throw new Violation('backs up every mount', `${volume}=[${directory.rows}] has no backup and no problem`);
      }
  }

  #append({ mounts, program }: Writer): number {
    this.#imageOfRow.set(++this.#lastRow, program.image);
    for (const { directory } of mounts) {
      if (directory.isEmptied) this.#erasures.add(this.#lastRow);
      Object.assign(directory, { rows: [...directory.rows, this.#lastRow], isEmptied: undefined });
    }
    return this.#lastRow;
  }

  #datasetsIn(volume: string): readonly Dataset[] {
    return this.#datasets.filter((one) => one.volume === volume);
  }

  #datasetsOf({ mounts }: Writer): readonly Dataset[] {
    return this.#datasets.filter(({ directory }) => mounts.some((one) => one.directory === directory));
  }

  #datasetsBeside({ host, instance }: Directory): readonly Dataset[] {
    return this.#datasets.filter(({ directory: one }) => instance && one.instance === instance && one.host === host);
  }

  /** Returns the backups of the data that began with the same row, oldest first. Without rows, returns all. */
  #backupsOf(volume: string, rows: Rows = [], all = this.repository.snapshots): readonly StoredSnapshot[] {
    return all.filter((one) => one.volume === volume && (rows.length === 0 || one.rows[0] === rows[0]));
  }

  #wholeBackupOf(snapshot: StoredSnapshot | undefined): readonly StoredSnapshot[] {
    return this.repository.snapshots.filter(({ time }) => time === snapshot?.time);
  }

  #finishImport(volume: string, directory: Directory): void {
    const { replaced, rows } = this.#unfinished.get(directory) ?? {};
    if (rows === undefined) return;
    this.#unfinished.delete(directory);
    this.#deleted.delete(volume);
    if (replaced !== undefined && this.#datasets.includes(replaced))
      Object.assign(replaced, { directory, rows, lostRows: undefined });
    else {
      // The operator has named this data as an instance of its own, which may take the first place.
      for (const other of this.#datasetsIn(volume)) {
        other.isFirst = false;
        this.#everScaled.add(volume);
      }
      this.#datasets.push({ volume, directory, rows });
    }
  }

  #checkRestored(volume: string, { imports }: Transfer): void {
    const backup = this.#backupsOf(volume, this.#datasetsIn(volume)[0]?.rows).findLast(({ rows }) => rows.length > 0);
    if (backup !== undefined && !imports.some((one) => one.volume === volume))
      throw new Violation('restores every volume', `the restore has succeeded without ${volume}=[${backup.rows}]`);
  }

  /** Without an ID, the operator has asked for the newest backup of the volume's own data, if that has any. */
  #checkNewest(
    snapshot: StoredSnapshot,
    volume: string,
    replaced: Dataset | undefined,
    taken: readonly unknown[],
  ): void {
    // The backup of a volume that was never used need not hide one with rows.
    const all = this.repository.snapshots.filter(({ rows }) => rows.length > 0 || snapshot.rows.length === 0);
    // An instance that got the data of another has the same first row, but its own backups.
    const isOfOther = (one: StoredSnapshot) => {
      const at = this.repository.everSaved.indexOf(one);
      const owner = this.#clones.findLast(
        ({ dataset, rows, saved }) => saved <= at && dataset.volume === volume && areEqual(rows, one.rows),
      )?.dataset;
      return owner !== undefined && owner !== replaced && this.#datasets.includes(owner) && one !== snapshot;
    };
    const own = replaced?.rows.length
      ? this.#backupsOf(volume, replaced.rows).findLast((one) => !isOfOther(one))
      : undefined;
    // A volume without any backup may get that of its predecessor at the same path.
    const isRenamed = this.#backupsOf(volume, [], all).length === 0 && [volume, snapshot.volume].every(isDataVolume);
    const source = isRenamed ? snapshot.volume : volume;
    const wanted =
      own ??
      (this.#everScaled.has(source)
        ? this.#backupsOf(source, snapshot.rows).at(-1)
        : this.#backupsOf(source, [], all).findLast(({ rows }) => !taken.includes(rows[0])));
    if (snapshot.volume !== source || !areEqual(snapshot.rows, wanted?.rows))
      throw new Violation(
        'restores the newest backup',
        `${volume} got ${snapshot.volume}=[${snapshot.rows}] instead of [${wanted?.rows}]`,
      );
  }

  /** Uses up the operator's choice of a value, and all earlier choices. Returns false if there is none. */
  #choose(key: string, value: number | string): boolean {
    const choices = this.#choices.get(key) ?? [];
    const index = choices.indexOf(value);
    this.#choices.set(key, index < 0 ? [value, ...choices.slice(1)] : choices.slice(index));
    return index >= 0;
  }

  #checkStart(start: Start): void {
    const { image, service } = start.program;
    const isImageChosen = !start.isOldReplica && this.#choose(`${service} image`, image);
    for (const mount of start.mounts) {
      const { directory, found, path, volume } = mount;
      const key = `${service} ${path}`;
      const [used] = this.#choices.get(key) ?? [];
      if (!start.isOldReplica && used !== volume && this.#switched.delete(key)) {
        if (found.length > 0) this.#unreportedReturn = { left: String(used), directory, mayCorrect: this.#hasSwitched };
        this.#hasSwitched = true;
      }
      // The product may still know the volume of a deleted definition, and then counts this as the first switch.
      if (
        !start.isOldReplica &&
        used !== volume &&
        !this.#remembered.has(key) &&
        this.#datasetsIn(String(used)).length > 0
      )
        this.#hasSwitched = true;
      if (!start.isOldReplica) this.#remembered.add(key);
      // An instance that an update has not reached stays on its own volume, although another instance has switched.
      const ownKey = `${directory.instance} ${path}`;
      const isUnmoved = start.isOld && this.#lastOwnVolumes.get(ownKey) === volume;
      const staysBehind = isUnmoved && !this.#choices.get(key)?.includes(volume);
      if (directory.instance !== undefined) this.#lastOwnVolumes.set(ownKey, volume);
      if (!start.isOldReplica && !staysBehind && !this.#choose(key, volume))
        throw new Violation('starts on its volume', `${service} has returned to ${volume}=[${found}] unasked`);
      const isSharedWithNewImage = start.isOldReplica && directory.instance === undefined;
      if (!isImageChosen && !isSharedWithNewImage && (this.#imageOfRow.get(found.at(-1)) ?? 0) > image)
        throw new Violation('starts its image', `${service}:${image} has started on the data of a later image`);
      for (const { rows, volume: other } of this.#partlyRestored.get(directory) ?? [])
        if (start.mounts.some((one) => one.volume === other && !areEqual(rows, one.found)))
          throw new Violation(
            'starts on one backup',
            `${service} has started with ${volume} restored, but not ${other}`,
          );
      // A volume that has been restored and then used without the others has moved on from their backup.
      if (this.#partlyRestored.delete(directory))
        for (const [other, backup] of this.#partlyRestored)
          if (!start.mounts.some((one) => one.directory === other))
            this.#partlyRestored.set(
              other,
              backup.filter((one) => one.volume !== volume),
            );
      if (volume === HOST_PATH) this.#checkHost(start);
      else Object.assign(this.#findDataset(start, mount), { directory, rows: [...found, start.row] });
    }
    for (const { directory } of start.mounts) {
      const siblings = this.#datasetsBeside(directory);
      const volumes = new Set(siblings.flatMap((one) => [one.volume, ...(one.volumesOfInstance ?? [])]));
      for (const one of siblings) one.volumesOfInstance = volumes;
    }
  }

  #findDataset({ instances, program }: Start, { directory, found, volume }: Start['mounts'][number]): Dataset {
    this.#finishImport(volume, directory);
    const all = this.#datasetsIn(volume);
    const lost = all.find((one) => one.directory === directory)?.lostRows;
    if (lost !== undefined)
      throw new Violation(
        'waits after a loss',
        `${program.service} has started on ${volume}=[${found}], which had [${lost}]`,
      );
    const equal = all.filter(({ rows }) => areEqual(rows, found));
    const known = equal.find((one) => one.directory === directory) ?? equal[0];
    if (known !== undefined) return known;
    // A volume that was added while an instance was not running is new to that instance, though not to the others.
    const siblings = this.#datasetsBeside(directory).filter(({ volumesOfInstance }) => volumesOfInstance);
    const isAdded = siblings.length > 0 && !siblings.some((one) => one.volumesOfInstance?.has(volume));
    const isAllowed =
      found.length > 0
        ? this.#reverted.has(found[0]) && !all.some(({ rows }) => rows[0] === found[0])
        : this.#deleted.delete(volume) || all.length < instances || isAdded;
    if (!isAllowed)
      throw new Violation(
        'starts on its data',
        `${program.service} has started on ${volume}=[${found}], but last wrote [${all.map(({ rows }) => rows).join('] and [')}]`,
      );
    if (all.length > 0) this.#everScaled.add(volume);
    const created = { volume, directory, rows: found };
    this.#datasets.push(created);
    return created;
  }

  #checkHost({ host, program }: Start): void {
    const home = this.#home;
    this.#home = { host, mayLeave: false };
    if (home === undefined || home.host === host) return;
    if (!home.mayLeave)
      throw new Violation('stays with its host path', `${program.service} has left ${home.host}, which is available`);
    this.#unreportedMove = home.host;
  }
}
