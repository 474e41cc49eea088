/**
 * Derives what the scheduler knows about a volume from its agent's reports. Pure. See `../volumes/DESIGN.md`.
 *
 * Invariant: a generation is learned only from the ordered stream of reports, so a lower one proves an older disk.
 */

import type { VolumeIdentity } from '../../../wire/volume-identity.js';
import type { KnownIdentity, VolumeLoss } from '../../records/reservations.js';

export interface ReportContext {
  readonly unixMs: number;
  /** The volume's `protect` key. */
  readonly protect: boolean | undefined;
}

/** Returns what is known after a report that the scheduler has not used before. */
export function applyIdentityReport(
  known: KnownIdentity | undefined,
  report: VolumeIdentity,
  context: ReportContext,
): KnownIdentity {
  const { emptiedAt, generation, id, importedAt, writtenAt } = report;
  const found = { id, generation, writtenAt, emptiedAt, importedAt };
  if (context.protect === false) return found;
  if (known === undefined) return withUnobservedEmptying(found, context);
  if (generation < known.generation) return { ...found, loss: olderDiskLoss(known, found, context) };
  if ((importedAt ?? 0) > (known.importedAt ?? 0)) return withEmptying(found, emptiedAt, context);
  if (isNewerDisk(known.loss, generation)) return withUnobservedEmptying(found, context);
  // A refusal can announce an emptying before the reports do.
  const isBehind = generation <= (known.emptiedAt ?? 0);
  const next = { ...found, emptiedAt: isBehind ? known.emptiedAt : emptiedAt, loss: known.loss };
  return (emptiedAt ?? 0) > (known.emptiedAt ?? 0) ? withEmptying(next, emptiedAt, context) : next;
}

/**
 * Returns what is known after the agent has refused a launch and `found` this identity. It never raises the generation,
 * because earlier reports may still be in flight.
 */
export function applyRefusal(known: KnownIdentity, found: VolumeIdentity, context: ReportContext): KnownIdentity {
  if (found.generation < known.generation) return applyIdentityReport(known, found, context);
  return (found.emptiedAt ?? 0) > (known.emptiedAt ?? 0) ? withEmptying(known, found.emptiedAt, context) : known;
}

function olderDiskLoss(known: KnownIdentity, found: KnownIdentity, { unixMs }: ReportContext): VolumeLoss {
  const open = known.loss?.kind === 'older' && !known.loss.isAccepted ? known.loss : undefined;
  return {
    kind: 'older',
    at: unixMs,
    lastGeneration: Math.max(known.generation, open?.lastGeneration ?? 0),
    foundGeneration: found.generation,
  };
}

/**
 * Whether the generation belongs to the disk that a loss has replaced. That disk may have unreported generations, but
 * they predate the loss, whereas a later write to the older disk does not.
 */
function isNewerDisk(loss: VolumeLoss | undefined, generation: number): boolean {
  if (loss?.kind !== 'older') return false;
  const isUnreported = generation > loss.lastGeneration && generation < loss.at && !loss.wasUsed;
  return generation === loss.lastGeneration || isUnreported;
}

/** Records an emptying. Only that of a protected volume awaits an operator, so it alone may hide an older disk. */
function withEmptying(identity: KnownIdentity, emptiedAt: number | undefined, context: ReportContext): KnownIdentity {
  if (emptiedAt === undefined) return identity;
  const { loss: before } = identity;
  const wasUsed = context.protect !== true || undefined;
  const isOlderOpen = before?.kind === 'older' && !before.isAccepted && (wasUsed || !before.wasUsed);
  const loss = { kind: 'emptied', at: context.unixMs, lastGeneration: emptiedAt - 1, wasUsed } as const;
  return { ...identity, emptiedAt, loss: isOlderOpen ? before : loss };
}

/** Records an emptying from a time for which no reports are known. A later generation shows that it held nothing. */
function withUnobservedEmptying(found: KnownIdentity, context: ReportContext): KnownIdentity {
  const { emptiedAt, generation } = found;
  return withEmptying(found, emptiedAt, generation === emptiedAt ? context : { ...context, protect: undefined });
}
