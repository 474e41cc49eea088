/** The backups and restores that this master runs for browsers. They are kept in memory, and outlive their tabs. */
import { MesoError } from '../../../base/error.js';
import { deferred } from '../../../base/system/deferred.js';
import { randomUuid } from '../../../base/system/random.js';
import { failureText } from '../../control/failure-text.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import type { BackupScope } from '../../operations/volumes/backup-scope.js';
import type { VolumeOperation } from '../../web/backups-protocol.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';

const RETENTION_MS = 3_600_000;
const MAX_LINES = 200;

export interface OperationReporter {
  /** Answers the request. From then on, a failure is reported in the operation. */
  readonly begin: () => void;
  readonly report: (line: string) => void;
  readonly progress: (text: string | undefined) => void;
  readonly recordUsers: (users: Pick<VolumeOperation, 'started' | 'stopped'>) => void;
}

export interface StartedOperation {
  readonly operation: VolumeOperation;
  readonly ended: Promise<void>;
}

interface Entry {
  operation: VolumeOperation;
  endedAtMs?: number;
}

/** The latest operation of each app or shared volume. The key includes the role, because another role can reuse a name. */
const latest = new Map<string, Entry>();
/** The kind of the operation that runs on each key. Unlike `latest`, it includes those that have not yet called `begin`. */
const locks = new Map<string, VolumeOperation['kind']>();
const keyOf = (role: string | undefined, appId: string | undefined) => `${role} ${appId}`;
const keysOf = ({ owners, role }: BackupScope) => owners.map(({ app }) => keyOf(role, `/${app}`));

export function requireNoOperation(scope: BackupScope): void {
  const [kind] = keysOf(scope).flatMap((key) => locks.get(key) ?? []);
  if (kind !== undefined)
    throw new MesoError('REFUSED', `a ${kind} of ${scope.name} is still running: wait until it has finished`);
}

/** Returns the latest operation on any of these volumes, which the caller must be allowed to see. */
export function findOperation(rows: readonly VolumeRow[], nowMs: number): VolumeOperation | undefined {
  forgetExpired(nowMs);
  return rows
    .flatMap((row) => latest.get(keyOf(row.role, row.appId))?.operation ?? [])
    .sort((a, b) => b.startedAt - a.startedAt)[0];
}

/**
 * Runs `work`, and resolves when it calls `begin`. Rejects if it fails earlier, and then leaves no trace, so a caller who
 * is refused changes nothing that others see.
 */
export function startOperation(
  { clock }: BrowserClientContext,
  { command, kind, scope }: Pick<VolumeOperation, 'command' | 'kind'> & { readonly scope: BackupScope },
  work: (reporter: OperationReporter) => Promise<void>,
): Promise<StartedOperation> {
  forgetExpired(clock.unixMs());
  requireNoOperation(scope);
  const keys = keysOf(scope);
  for (const key of keys) locks.set(key, kind);
  const entry: Entry = {
    operation: { id: randomUuid(), kind, state: 'running', startedAt: clock.unixMs(), lines: [], command },
  };
  const update = (changes: Partial<VolumeOperation>) => {
    entry.operation = { ...entry.operation, ...changes };
  };
  const end = (outcome: Pick<VolumeOperation, 'error' | 'state'>) => {
    update({ ...outcome, progress: undefined });
    entry.endedAtMs = clock.unixMs();
    for (const key of keys) locks.delete(key);
    ended.resolve();
  };
  const ended = deferred<void>();
  return new Promise((resolve, reject) => {
    work({
      begin() {
        for (const key of keys) latest.set(key, entry);
        resolve({ operation: entry.operation, ended: ended.promise });
      },
      report: (line) => update({ lines: [...entry.operation.lines, line].slice(-MAX_LINES), progress: undefined }),
      progress: (progress) => update({ progress }),
      recordUsers: update,
    }).then(
      () => end({ state: 'succeeded' }),
      (error: unknown) => {
        end({ state: 'failed', error: failureText(error) });
        reject(error);
      },
    );
  });
}

/** Keeps the user's credentials from the request until the end of its operation, so that closing the tab cancels nothing. */
export async function outliveTab(
  { keepRunning }: BrowserClientContext,
  starting: Promise<StartedOperation>,
): Promise<VolumeOperation> {
  keepRunning?.(starting.then(({ ended }) => ended).catch(() => undefined));
  return (await starting).operation;
}

function forgetExpired(nowMs: number): void {
  for (const [key, { endedAtMs = nowMs }] of latest) if (nowMs - endedAtMs > RETENTION_MS) latest.delete(key);
}
