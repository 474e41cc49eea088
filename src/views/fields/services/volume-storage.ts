/** Describes the network storage of volumes. Pure. */

import type { VolumeStorage } from '../../../services/api/volume-storage.js';
import type { DetailValue } from '../details/details.js';

export function hasStorageProblem({ failure, state }: VolumeStorage = {}): boolean {
  return state === 'stranded' || failure !== undefined;
}

/** Returns the last columns of a table in which each row has the given network volumes. There are none if no row has any. */
export function storageColumns(rows: readonly (readonly VolumeStorage[])[]) {
  const isShown = rows.some(({ length }) => length > 0);
  const join = (texts: readonly string[]) => [...new Set(texts)].join('; ') || '-';
  const cellsOf = (all: readonly VolumeStorage[]): readonly DetailValue[] => [
    join(all.map(({ className }) => className ?? '-')),
    { text: join(all.map(({ state }) => state ?? '-')), severity: all.some(hasStorageProblem) ? 'bad' : 'normal' },
  ];
  return {
    headings: isShown ? ['Class', 'Storage'] : [],
    cellsAt: (index: number) => (isShown ? cellsOf(rows[index] ?? []) : []),
  };
}

export function storageToJson({ className, failure, providerId, state }: VolumeStorage): object {
  return {
    class: className ?? null,
    provider_id: providerId ?? null,
    state: state ?? null,
    error: failure?.message ?? null,
  };
}
