/** Adds the used space to volumes. It is requested apart from their list, so that a slow agent cannot delay the list. */
import { useRequest } from '../../live/hooks.js';
import { usePeriodicRefresh } from '../../live/use-periodic-refresh.js';
import type { VolumeListRow } from '../../volumes-protocol.js';

export interface MeasuredVolume extends VolumeListRow {
  /** Undefined until the volume's agent has reported a measurement. */
  readonly usedBytes: number | undefined;
}

export function useMeasuredVolumes(rows: readonly VolumeListRow[]): readonly MeasuredVolume[] {
  const { refreshCount } = usePeriodicRefresh();
  const agents = [...new Set(rows.map(({ agentId }) => agentId))].sort();
  const all = rows.some(({ appId }) => appId === undefined);
  const usage = useRequest(agents.length === 0 ? undefined : { ask: 'volumeUsage', agents, all }, refreshCount);
  return rows.map((row) => ({ ...row, usedBytes: usage.state === 'success' ? usage.value[row.key] : undefined }));
}
