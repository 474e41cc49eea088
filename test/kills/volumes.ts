/**
 * Pure functions for the persistent volumes of some tasks. A volume is created with its task and released when the
 * sequence has finished. Offers show which volumes exist.
 */
import type { Json } from '../harness/api.mjs';

export const ROLE = 'kills';

function disk(persistence?: { readonly id: string }): Json {
  const volume = { container_path: 'data', mode: 'RW' };
  return {
    name: 'disk',
    type: 'SCALAR',
    scalar: { value: 1 },
    reservations: [{ type: 'DYNAMIC', role: ROLE }],
    ...(persistence === undefined ? {} : { disk: { persistence, volume } }),
  };
}

export function volumeOf(sequence: string): Json {
  return disk({ id: sequence });
}

/** Returns the operations that must precede the LAUNCH of a task with a volume. */
export function makeVolume(sequence: string): readonly Json[] {
  return [
    { type: 'RESERVE', reserve: { resources: [disk()] } },
    { type: 'CREATE', create: { volumes: [volumeOf(sequence)] } },
  ];
}

/**
 * Returns the operations that release an offer's unneeded volumes and reservations. A killed agent may have left a
 * reservation without its volume.
 */
export function releaseUnneeded({ resources }: Json, isNeeded: (sequence: string) => boolean): readonly Json[] {
  const reserved: readonly Json[] = resources.filter(({ reservations }: Json) => reservations?.length > 0);
  const unneeded = reserved.filter(({ disk: held }) => !isNeeded(held?.persistence?.id ?? ''));
  const volumes = unneeded.filter(({ disk: held }) => held?.persistence !== undefined);
  if (unneeded.length === 0) return [];
  return [
    ...(volumes.length === 0 ? [] : [{ type: 'DESTROY', destroy: { volumes } }]),
    { type: 'UNRESERVE', unreserve: { resources: unneeded.map(({ disk: _none, ...plain }) => plain) } },
  ];
}
