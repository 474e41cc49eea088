/**
 * Runs and follows the backup or restore of a volume. The master runs the operation itself. Stopping the volume's users
 * before a restore and starting them afterwards are separate requests, which this tab sends.
 */
import { useEffect, useState } from 'react';
import type { BackupRequest, VolumeOperation, VolumeUser } from '../../backups-protocol.js';
import { formatRequestError, sendRequest, useRequest } from '../../live/hooks.js';
import { changeUsers, namesOf } from './volume-users.js';

const POLL_INTERVAL_MS = 1_000;
/** The outcome of an operation counts as unknown after this many consecutive failed polls. */
const MAX_FAILED_POLLS = 60;

type RequestFields<Name> = Omit<Extract<BackupRequest, { readonly ask: Name }>, 'ask'>;

interface ActivityState {
  readonly operation?: VolumeOperation | undefined;
  /** What this tab waits for before or after the operation. */
  readonly step?: string | undefined;
  /** Why such a step has failed. */
  readonly error?: string | undefined;
  /** The users that this tab has stopped, and has not started again. */
  readonly stopped: readonly VolumeUser[];
  /** Whether this tab starts them when the restore succeeds. */
  readonly restarts?: boolean | undefined;
  /** The users that this tab has started again. */
  readonly started?: readonly VolumeUser[] | undefined;
}

export interface VolumeActivity extends ActivityState {
  readonly isBusy: boolean;
  /** Resolves when the backup has begun. */
  backUp(request: Omit<RequestFields<'backUpVolume'>, 'volume'>): Promise<void>;
  /** Resolves when the users were told to stop. The state reports the remaining steps. */
  restore(request: RequestFields<'restoreBackup'>, users: readonly VolumeUser[], restarts: boolean): Promise<void>;
  startUsers(): void;
}

export function useVolumeActivity(volume: string, isEnabled: boolean): VolumeActivity {
  const [state, setState] = useState<ActivityState>({ stopped: [] });
  const update = (changes: Partial<ActivityState>) => setState((before) => ({ ...before, ...changes }));
  const show = (operation: VolumeOperation) => update({ operation, step: undefined });
  const fail = (error: unknown) => update({ error: formatRequestError(error), step: undefined, restarts: false });

  // An operation may have begun before the page was opened.
  const latest = useRequest(isEnabled ? { ask: 'volumeOperation', volume } : undefined);
  const [earlier, setEarlier] = useState<VolumeOperation>();
  useEffect(() => {
    const found = latest.state === 'success' ? latest.value.operation : undefined;
    const left = new AbortController();
    if (found !== undefined) follow(volume, found, setEarlier, left.signal).catch(() => setEarlier(undefined));
    return () => left.abort();
  }, [latest, volume]);

  async function start(users: readonly VolumeUser[]): Promise<void> {
    update({ step: `Starting ${namesOf(users)}`, error: undefined });
    await changeUsers(users, 'start');
    update({ step: undefined, stopped: [], started: users });
  }

  async function finishRestore(request: RequestFields<'restoreBackup'>, restarted: readonly VolumeUser[]) {
    const outcome = await follow(volume, await sendRequest({ ask: 'restoreBackup', ...request }), show);
    if (outcome.state === 'succeeded' && restarted.length > 0) await start(restarted);
    else update({ restarts: false });
  }

  const hasActed = state.operation !== undefined || state.step !== undefined || state.error !== undefined;
  const operation = hasActed ? state.operation : earlier;
  return {
    ...state,
    operation,
    isBusy: state.step !== undefined || (operation?.state === 'running' && state.error === undefined),
    async backUp(request) {
      const begun = await sendRequest({ ask: 'backUpVolume', volume, ...request });
      setState(({ stopped }) => ({ stopped, operation: begun }));
      follow(volume, begun, show).catch(fail);
    },
    async restore(request, users, restarts) {
      await changeUsers(users, 'stop');
      // The users of an earlier attempt that has failed are still stopped.
      const stopped = users.length > 0 ? users : state.stopped;
      const step = users.length > 0 ? `Stopping ${namesOf(users)}` : 'Preparing the restore';
      setState({ stopped, restarts, step });
      finishRestore(request, restarts ? stopped : []).catch(fail);
    },
    startUsers: () => void start(state.stopped).catch(fail),
  };
}

/** Reports each state of an operation, and returns the last. Rejects if the master no longer knows the operation. */
async function follow(
  volume: string,
  first: VolumeOperation,
  report: (operation: VolumeOperation) => void,
  signal?: AbortSignal,
): Promise<VolumeOperation> {
  let operation = first;
  let failedPolls = 0;
  for (report(first); operation.state === 'running'; report(operation)) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
    if (signal?.aborted) break;
    const polled = await sendRequest({ ask: 'volumeOperation', volume }).catch(() => undefined);
    if (polled === undefined && ++failedPolls < MAX_FAILED_POLLS) continue;
    if (polled?.operation?.id !== first.id)
      throw new Error(
        `The outcome of the ${first.kind} is unknown, because the master no longer reports it. Check the volume, and repeat the ${first.kind} if necessary.`,
      );
    failedPolls = 0;
    operation = polled.operation;
  }
  return operation;
}
