/** Accesses the file system of a mounted network volume, always in a subprocess. See DESIGN.md. */
import { assertPresent } from '../../../base/assert.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { runCommand } from '../../process/run-command.js';
import { type IdentityStore, parseIdentity, type StoredIdentity } from '../identity/identity-file.js';
import {
  type DiskSpace,
  dataDirectoryOf,
  MIN_FREE_FRACTION,
  type MountRecord,
  mountRootOf,
  usableBytesOf,
} from '../network-disk.js';
import { COMMAND_OUTPUT_PREFIX } from '../transfer/pack-volume.js';

export const ACCESS_TIMEOUT_MS = 120_000;
const REMOVAL_TIMEOUT_MS = 30 * 60_000;
const CLONE_POLL_MS = 1_000;

/** Without its mount, the target is an empty local directory. This line keeps a script from writing there. */
const REQUIRE_DATA =
  '[ -d data ] && [ ! -L data ] || { echo "the directory data is missing or unreadable" >&2; exit 1; }';
const WRITE_IDENTITY =
  'rm -f identity.new; printf "%s\\n" "$1" >identity.new; sync identity.new; mv identity.new identity; sync .';
const READ_SPACE = 'stat -f -c "%S %b %a" .';

/** The file system has responded with an error. A timeout or a lack of processes says nothing about it. */
export class FileSystemError extends Error {}

/** The directory of a clone on the volume. */
export interface CloneDirectory {
  readonly path: string;
  /** Deletes the clone. Resolves to false if that failed, in which case the next mount does it. */
  remove(): Promise<boolean>;
}

export class MountedDisk {
  readonly root: string;
  readonly dataDir: string;
  /** The result of the last probe. */
  space: DiskSpace | undefined;
  readonly identityFile: IdentityStore;
  readonly #closed = new AbortController();
  readonly #clones = new Set<AbortController>();
  /** Number of subprocesses that have passed their deadline, and that the kernel cannot kill. */
  #stuck = 0;

  constructor(
    mount: MountRecord,
    private readonly timeoutMs = ACCESS_TIMEOUT_MS,
  ) {
    this.root = mountRootOf(mount);
    this.dataDir = dataDirectoryOf(mount);
    // Only a mount may create the file, and only the provider deletes it.
    this.identityFile = {
      path: `${this.root}/identity`,
      read: async () => assertPresent(parseIdentity(await this.#run('cat identity')), 'the identity must be valid'),
      sync: async () => void (await this.#run('sync .')),
      write: async (identity) => void (await this.#run(WRITE_IDENTITY, [JSON.stringify(identity)])),
      prepare: () => Promise.resolve(),
      remove: () => Promise.resolve(),
    };
  }

  /** Returns what a new mount contains. `text` is that of the identity file, and empty if there is none. */
  async inspect(): Promise<{ readonly hasData: boolean; readonly text: string }> {
    const output = await this.#runUnguarded('[ -d data ] && printf y || printf n; [ ! -e identity ] || cat identity');
    return { hasData: output.startsWith('y'), text: output.slice(1) };
  }

  /** Writes the identity of a new mount. The file `reserve` holds the space for that, so that a full volume can mount. */
  async claim(identity: StoredIdentity): Promise<void> {
    await this.#runUnguarded('[ -d data ] || mkdir -m 750 data');
    const script = `rm -f reserve; ${WRITE_IDENTITY}; head -c 1048576 /dev/zero >reserve || true`;
    await this.#run(script, [JSON.stringify(identity)]);
  }

  /** Throws unless a synced write succeeds. It changes only a timestamp, which works on a full volume too. */
  async probe(): Promise<DiskSpace> {
    this.space = parseSpace(await this.#run(`touch -c identity; sync identity; ${READ_SPACE}`));
    return this.space;
  }

  /** Like `hasAnyFile` for the volume's data. */
  async hasFiles(syncs: boolean): Promise<boolean> {
    const search = 'found=$(find data -path "data/$1*" -prune -o ! -type d -print -quit); printf %s "$found"';
    const script = syncs ? `${search}; [ -z "$found" ] || sync -f .` : search;
    return (await this.#run(script, [COMMAND_OUTPUT_PREFIX])) !== '';
  }

  /** Deletes what the clones of an earlier holder or agent process have left. */
  async removeAbandonedClones(): Promise<void> {
    await this.#run('rm -rf clone.* data/"$1"*', [COMMAND_OUTPUT_PREFIX], REMOVAL_TIMEOUT_MS);
  }

  /** Creates the directory of a clone. Until its removal, aborts `cancel` if the volume is nearly full or is released. */
  async createClone(cancel: AbortController): Promise<CloneDirectory> {
    const name = (await this.#run('mktemp -d clone.XXXXXXXX')).trim();
    this.#clones.add(cancel);
    void this.#watchFreeSpace(cancel);
    return {
      path: `${this.root}/${name}`,
      remove: () => {
        this.#clones.delete(cancel);
        return this.#run('rm -rf "$1"', [name], REMOVAL_TIMEOUT_MS).then(
          () => true,
          () => false,
        );
      },
    };
  }

  cancelClones(reason: Error): void {
    for (const cancel of this.#clones) cancel.abort(reason);
  }

  /** Kills the subprocesses, and fails all later access. */
  close(): void {
    this.#closed.abort(new Error('the volume is no longer mounted'));
  }

  /** A clone with reflinks grows as the tasks write, so the check lasts as long as the clone. */
  async #watchFreeSpace(cancel: AbortController): Promise<void> {
    while (this.#clones.has(cancel) && !cancel.signal.aborted) {
      const space = await this.#run(READ_SPACE).then(parseSpace, () => undefined);
      if (space !== undefined && usableBytesOf(space) === 0)
        cancel.abort(
          new Error(
            `the clone was cancelled, because less than ${MIN_FREE_FRACTION * 100}% of the volume is free: raise its "size"`,
          ),
        );
      await pause(CLONE_POLL_MS, cancel.signal);
    }
  }

  #run(script: string, args: readonly string[] = [], timeoutMs = this.timeoutMs): Promise<string> {
    return this.#runUnguarded(`${REQUIRE_DATA}; ${script}`, args, timeoutMs);
  }

  /** Runs a shell script in the top directory of the mount, and returns its output. */
  async #runUnguarded(script: string, args: readonly string[] = [], timeoutMs = this.timeoutMs): Promise<string> {
    const hangs = () =>
      new Error(
        `its file system did not respond within ${formatElapsedMs(timeoutMs)}. Check the storage and the plugin`,
      );
    if (this.#stuck > 0) throw hangs();
    const argv = ['-ec', `umask 077; cd "$1"; shift; ${script}`, 'sh', this.root, ...args];
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#closed.signal, ended.signal]);
    const running = runCommand('sh', argv, { timeoutMs: 2 * timeoutMs, signal });
    // A process in uninterruptible sleep survives SIGKILL, so the deadline does not wait for its exit.
    const result = await Promise.race([running, pause(timeoutMs, signal)]).finally(() => ended.abort());
    this.#closed.signal.throwIfAborted();
    if (result === undefined) {
      this.#stuck += 1;
      void running.catch(() => undefined).then(() => (this.#stuck -= 1));
      throw hangs();
    }
    if (result.exitStatus === 0) return result.stdout;
    if (result.exitStatus === undefined) throw new Error(`the access to its files was killed by ${result.signal}`);
    throw new FileSystemError(
      `its file system is not usable: ${result.stderr.trim()}. Check the storage and the plugin`,
    );
  }
}

function parseSpace(output: string): DiskSpace {
  const [blockBytes = 0, blocks = 0, available = 0] = output.split(' ').map(Number);
  return { total: blocks * blockBytes, free: available * blockBytes };
}
