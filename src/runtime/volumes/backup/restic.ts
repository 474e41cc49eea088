/** Runs restic 0.14 or later, and maps its snapshots to backups. */
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { stripVTControlCharacters } from 'node:util';
import { MesoError } from '../../../base/error.js';
import { groupBy } from '../../../base/group-by.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import type { BackupLoss, Snapshot } from '../../../wire/backup-snapshot.js';
import { readArchivedVersion } from '../../../wire/volume-transfer.js';
import { captureStderrTail, startProcess } from '../../process/start-process.js';
import { type ResticSettings, redact } from './restic-settings.js';

/** An entry of `restic snapshots --json`. */
interface ResticSnapshot {
  readonly id: string;
  readonly time: string;
  readonly tags?: readonly string[];
}

/**
 * Exit statuses of restic. Versions before 0.17 exit with `failed` for every error. `notInstalled` comes from
 * /usr/bin/env, when it cannot find restic.
 */
export const RESTIC_STATUS = { failed: 1, noRepository: 10, locked: 11, notInstalled: 127 };
/**
 * Matches the proxy and CA variables that restic inherits from this process. In a backup task they are not set, because
 * the agent builds the task's environment.
 */
const NETWORK_VARIABLE = /^((HTTPS?|NO)_PROXY|(https?|no)_proxy|SSL_CERT_(FILE|DIR))$/;
const TAG = 'mesoctl';
/** Timeout of short restic commands. Without it, restic retries an unreachable repository for 15 minutes. */
export const QUERY_TIMEOUT_MS = 3 * 60_000;
const WORK_TIMEOUT_MS = 24 * 3_600_000;
/** Time for an interrupted restic to remove its lock. */
const INTERRUPT_GRACE_MS = 10_000;
/** Time for restic to exit after it has written to stderr. If it is still running then, its output becomes a warning. */
const WARNING_DELAY_MS = 2_000;
const TIMEOUT_ADVICE = "Check the server, and the repository's address and keys in restic's settings.";

interface ResticOptions {
  readonly signal?: AbortSignal;
  readonly start?: typeof startProcess;
  /** Receives at most one warning for each run of restic. */
  readonly log?: (line: string) => void;
}

/** Returns the argument of `--tag`. As a filter, it matches the snapshots that have all of these values. */
export function formatTags(values: Readonly<Record<string, boolean | number | string | undefined>>): string {
  const encode = (value: unknown) => String(value).replaceAll(/[%,&+\s]/g, encodeURIComponent);
  const given = Object.entries(values).filter(([, value]) => value !== undefined && value !== false);
  return [TAG, ...given.map(([key, value]) => `${key}=${encode(value)}`)].join();
}

function parseSnapshot({ id, tags = [], time }: ResticSnapshot) {
  const values = Object.fromEntries(new URLSearchParams(tags.join('&')));
  const { app = '', backup = '', cluster, instance = '', lineage, name = '', role = '' } = values;
  const [bytes, parts, since] = [Number(values.bytes), Number(values.parts), Number(values.since ?? 0)];
  const version = { id: values.data, generation: Number(values.generation), isFinal: 'final' in values };
  const rank = values.rank === undefined ? undefined : Number(values.rank);
  const origin = { app, cluster, data: readArchivedVersion(version), instance, lineage, name, rank, role, since };
  const isBlank = 'blank' in values;
  const disk = { diskGeneration: Number(values.disk) || undefined, loss: parseLoss(values) };
  return { ...origin, ...disk, backup, bytes, isBlank, parts, snapshotId: id, timeMs: Date.parse(time) };
}

/** Returns the tags that record a loss. The first retained backup is in `shrunkFrom`, where 0.4.0 looks for it. */
export function toLossTags(loss: BackupLoss | undefined) {
  return { loss: loss?.kind, shrunkFrom: loss?.retained[0], lostAgainAfter: loss?.retained[1] };
}

function parseLoss({ loss, lostAgainAfter, shrunkFrom }: Record<string, string | undefined>): BackupLoss | undefined {
  if (!shrunkFrom) return undefined;
  const kind = loss === 'emptied' || loss === 'older' ? loss : undefined;
  return { kind, retained: lostAgainAfter ? [shrunkFrom, lostAgainAfter] : [shrunkFrom] };
}

export function resticStatusOf(error: unknown): unknown {
  return error instanceof MesoError ? error.details.resticStatus : undefined;
}

/** Whether restic has exited with `status`, or with the status that versions before 0.17 use for every error. */
export function mayBe(error: unknown, status: number): boolean {
  return resticStatusOf(error) === status || resticStatusOf(error) === RESTIC_STATUS.failed;
}

export class Restic {
  constructor(
    private readonly settings: ResticSettings,
    private readonly options: ResticOptions = {},
  ) {}

  /** Runs restic and returns its stdout. */
  run(args: readonly string[], timeoutMs = WORK_TIMEOUT_MS): Promise<string> {
    return text(this.stream(args, timeoutMs));
  }

  /** Runs restic and yields its stdout. Throws after the last chunk if restic has failed. */
  async *stream(args: readonly string[], timeoutMs = WORK_TIMEOUT_MS): AsyncGenerator<Buffer> {
    const { finished, stdin, stdout, stop } = this.#start(args, timeoutMs);
    stdin.end();
    try {
      yield* stdout;
      await finished;
    } finally {
      await stop();
    }
  }

  /** Yields the archive in a snapshot. Throws after the last chunk if it is incomplete. */
  dump({ name, snapshotId }: Pick<Snapshot, 'name' | 'snapshotId'>): AsyncIterable<Buffer> {
    return this.stream(['dump', '--no-lock', snapshotId, `/${name}.tar`]);
  }

  /** Saves `archive` as a snapshot. restic treats any EOF as success, so stdin is closed only after a whole archive. */
  async save(args: readonly string[], archive: AsyncIterable<Buffer>): Promise<void> {
    const { finished, stdin, stdout, stop } = this.#start(['backup', '--quiet', '--stdin', ...args], WORK_TIMEOUT_MS);
    stdout.resume();
    try {
      for await (const chunk of archive)
        if (await new Promise((resolve) => stdin.write(chunk, resolve))) return await finished;
      stdin.end();
      await finished;
    } finally {
      await stop();
    }
  }

  /**
   * Returns mesoctl's snapshots, newest first. restic skips unreadable snapshots without failing, so their ids are
   * reported through `onUnreadable`.
   */
  async snapshots(onUnreadable?: (ids: readonly string[]) => void): Promise<readonly Snapshot[]> {
    const { finished, stderr, stdin, stdout } = this.#start(['snapshots', '--no-lock', '--json'], QUERY_TIMEOUT_MS);
    stdin.end();
    const [json] = await Promise.all([text(stdout), finished]);
    const listed: readonly ResticSnapshot[] = JSON.parse(json) ?? [];
    if (onUnreadable !== undefined && stderr() !== '') {
      const readable = new Set(listed.map(({ id }) => id));
      const unreadable = (await this.list('snapshots')).filter((id) => !readable.has(id));
      if (unreadable.length > 0) onUnreadable(unreadable.map((id) => id.slice(0, 8)));
    }
    const all = listed.filter(({ tags }) => tags?.includes(TAG)).map(parseSnapshot);
    const byBackup = groupBy(all, ({ backup }) => backup);
    const countVolumes = (backup: string) =>
      new Set(byBackup.get(backup)?.map(({ app, name }) => `${app} ${name}`)).size;
    return all
      .map(({ parts, ...one }) => ({ ...one, isComplete: countVolumes(one.backup) === parts }))
      .sort((a, b) => b.timeMs - a.timeMs);
  }

  /** Returns the ids of the repository's files of one kind. */
  async list(kind: 'locks' | 'snapshots'): Promise<readonly string[]> {
    return (await this.run(['list', kind, '--no-lock', '--quiet'], QUERY_TIMEOUT_MS)).split('\n').filter(Boolean);
  }

  #start(args: readonly string[], timeoutMs: number) {
    const { log, signal, start = startProcess } = this.options;
    signal?.throwIfAborted();
    const { HOME = '/', PATH = '/usr/bin:/bin', SSH_AUTH_SOCK = '', TMPDIR = '/tmp' } = process.env;
    // Inherit a network variable only if the settings do not define it in upper or lower case. restic reads both
    // spellings, so an inherited value could override the setting.
    const network = Object.entries(process.env).flatMap(([name, value = '']) =>
      NETWORK_VARIABLE.test(name) && !(name.toLowerCase() in this.settings || name.toUpperCase() in this.settings)
        ? [[name, value] as const]
        : [],
    );
    const inherited = { ...Object.fromEntries(network), HOME, PATH, SSH_AUTH_SOCK, TMPDIR };
    // GOMAXPROCS limits restic's threads and thus its memory. TZ is UTC because restic reads `--time` as local time.
    const environment = { ...inherited, GOMAXPROCS: '2', ...this.settings, TZ: 'UTC' };
    const child = start('/usr/bin/env', ['restic', '--no-cache', ...args], { cwd: '.', environment, stdio: 'pipe' });
    const stderr = captureStderrTail(child, 64 * 1024);
    const readErrors = () => redact(unwrapErrors(stripVTControlCharacters(stderr())), this.settings).slice(-2_000);
    const warn = () => log?.(`Warning: restic ${args[0]} is still running, but has reported: ${readErrors()}`);
    let warningTimer: NodeJS.Timeout | undefined;
    child.stderr?.once('data', () => {
      if (!child.killed) warningTimer = setTimeout(warn, WARNING_DELAY_MS);
    });
    const closed = once(child, 'close');
    const stop = async () => {
      child.kill('SIGINT');
      const killer = setTimeout(() => child.kill('SIGKILL'), INTERRUPT_GRACE_MS);
      await closed.catch(() => undefined);
      clearTimeout(killer);
    };
    const interrupt = () => void stop();
    const timer = setTimeout(interrupt, timeoutMs);
    signal?.addEventListener('abort', interrupt);
    const finished = closed.then(([status, exitSignal]) => {
      signal?.throwIfAborted();
      if (status === 0 && !child.killed) return;
      if (status === RESTIC_STATUS.notInstalled)
        throw new MesoError('REFUSED', 'cannot run restic: install version 0.14 or later on this machine');
      const outcome = child.killed ? `did not finish within ${formatElapsedMs(timeoutMs)}` : 'failed';
      const cause = readErrors() || exitSignal || `status ${status}`;
      const advice = child.killed ? `\n${TIMEOUT_ADVICE}` : '';
      throw new MesoError('REFUSED', `restic ${args[0]} ${outcome}: ${cause}${advice}`, {
        details: { resticStatus: child.killed ? undefined : status },
      });
    });
    void finished
      .catch(() => undefined)
      .then(() => {
        clearTimeout(timer);
        clearTimeout(warningTimer);
        signal?.removeEventListener('abort', interrupt);
      });
    // Ignore write errors. They occur only after restic has exited, and `finished` reports the cause.
    const stdin = (child.stdin as Writable).on('error', () => undefined);
    return { finished, stderr, stdin, stdout: child.stdout as Readable, stop };
  }
}

/** With `--json`, restic 0.18 prints its fatal error as a line of JSON. Replaces such a line with its message. */
function unwrapErrors(stderr: string): string {
  return stderr.replaceAll(/^\{"message_type":"exit_error".*\}$/gm, (line) => {
    try {
      return String(JSON.parse(line).message ?? line);
    } catch {
      return line;
    }
  });
}
