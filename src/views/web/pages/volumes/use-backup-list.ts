/** Lists the backups of a volume. Each request runs a job on an agent, so the list is never polled. */
import { useState } from 'react';
import type { BackupList } from '../../backups-protocol.js';
import { type RequestState, useRequest } from '../../live/hooks.js';
import type { VolumeListRow } from '../../volumes-protocol.js';

export interface BackupListing {
  /** The latest response, which stays while a newer one is awaited. */
  readonly result: RequestState<BackupList>;
  readonly isLoading: boolean;
  readonly reload: () => void;
}

/** Lists them again when a backup has succeeded, or the volume gains or loses its backup job. */
export function useBackupList({ backup, reference }: VolumeListRow, isEnabled: boolean): BackupListing {
  const [reloads, setReloads] = useState(0);
  const version = reloads + (backup === undefined ? 0 : 1 + (backup.lastAt ?? 0));
  const result = useRequest(isEnabled ? { ask: 'listBackups', volume: reference } : undefined, version);
  const [requested, setRequested] = useState({ version, previous: result });
  if (requested.version !== version) setRequested({ version, previous: result });
  return { result, isLoading: isEnabled && result === requested.previous, reload: () => setReloads((n) => n + 1) };
}
