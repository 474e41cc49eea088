/** Starts and follows the backup or restore of a volume. The master runs all its steps, so the tab may close. */
import { useEffect, useState } from 'react';
import type { BackupRequest, VolumeOperation } from '../../backups-protocol.js';
import { formatRequestError, sendRequest, useRequest } from '../../live/hooks.js';

const POLL_INTERVAL_MS = 1_000;
/** The outcome of an operation counts as unknown after this many consecutive failed polls. */
const MAX_FAILED_POLLS = 60;

type RequestFields<Name> = Omit<Extract<BackupRequest, { readonly ask: Name }>, 'ask'>;

interface ActivityState {
  readonly operation?: VolumeOperation | undefined;
  /** Why the operation cannot be followed, or why its stopped users were not started. */
  readonly error?: string | undefined;
}

export interface VolumeActivity extends ActivityState {
  readonly isBusy: boolean;
  /** Resolves when the backup has begun. */
  backUp(request: Omit<RequestFields<'backUpVolume'>, 'volume'>): Promise<void>;
  /** Resolves when the restore has begun. */
  restore(request: RequestFields<'restoreBackup'>): Promise<void>;
  /** Starts the users that the restore has left stopped. */
  startUsers(): void;
}

export function useVolumeActivity(volume: string, isEnabled: boolean): VolumeActivity {
  const [{ error, operation }, setState] = useState<ActivityState>({});
  const fail = (cause: unknown) => setState((before) => ({ ...before, error: formatRequestError(cause) }));

  // An operation may have begun before the page was opened.
  const latest = useRequest(isEnabled ? { ask: 'volumeOperation', volume } : undefined);
  const [begun, setBegun] = useState<VolumeOperation>();
  const followed = begun ?? (latest.state === 'success' ? latest.value.operation : undefined);
  // biome-ignore lint/correctness/useExhaustiveDependencies: `fail` only sets the state
  useEffect(() => {
    const left = new AbortController();
    if (followed !== undefined)
      follow(volume, followed, (one) => setState({ operation: one }), left.signal).catch(fail);
    return () => left.abort();
  }, [followed, volume]);

  async function startUsers(): Promise<void> {
    const { started } = await sendRequest({ ask: 'startVolumeUsers', volume });
    setState((before) => ({ operation: before.operation && { ...before.operation, started, stopped: [] } }));
  }

  return {
    error,
    operation,
    isBusy: operation?.state === 'running' && error === undefined,
    backUp: (request) => sendRequest({ ask: 'backUpVolume', volume, ...request }).then(setBegun),
    restore: (request) => sendRequest({ ask: 'restoreBackup', ...request }).then(setBegun),
    startUsers: () => void startUsers().catch(fail),
  };
}

/** Reports each state of an operation until it ends. Rejects if the master no longer knows the operation. */
async function follow(
  volume: string,
  first: VolumeOperation,
  report: (operation: VolumeOperation) => void,
  signal: AbortSignal,
): Promise<void> {
  let operation = first;
  let failedPolls = 0;
  for (report(first); operation.state === 'running'; report(operation)) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
    const polled = await sendRequest({ ask: 'volumeOperation', volume }).catch(() => undefined);
    if (signal.aborted) return;
    if (polled === undefined && ++failedPolls < MAX_FAILED_POLLS) continue;
    if (polled?.operation?.id !== first.id)
      throw new Error(
        `The outcome of the ${first.kind} is unknown, because the master no longer reports it. Check the volume, and repeat the ${first.kind} if necessary.`,
      );
    failedPolls = 0;
    operation = polled.operation;
  }
}
