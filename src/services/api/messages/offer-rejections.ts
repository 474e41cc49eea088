/** Selects and describes the reasons for which offers did not fit. Pure. */

import type { FullAgents, OfferRejectionCount, OfferRejectionReason } from '../records/queues.js';

/** Returns the reasons that declined an offer. Offers for other roles are left out if there is another reason. */
export function relevantRejections(rejects: readonly OfferRejectionCount[] = []): readonly OfferRejectionCount[] {
  const all = rejects.filter(({ declined }) => declined > 0);
  return all.length > 1 ? all.filter(({ reason }) => reason !== 'UnfulfilledRole') : all;
}

const AGENT_REASON_TEXTS: Readonly<Partial<Record<OfferRejectionReason, string>>> = {
  // The agent meets the constraints, or the app would not wait for it.
  UnfulfilledConstraint: 'needs a Docker engine, a newer release, or root for a scope',
  InsufficientCpus: 'too few free cpus',
  InsufficientMemory: 'too little free memory',
  InsufficientDisk: 'too little free disk',
  InsufficientGpus: 'too few free GPUs',
  InsufficientPorts: 'the required ports are not available',
};

/** Lists agents with their reasons, such as "node-3 (too few free cpus) and 2 more". */
export function formatFullAgents({ count, first }: FullAgents): string {
  const named = first.map(
    ({ host, reason }) => `${host} (${(reason && AGENT_REASON_TEXTS[reason]) ?? 'no sufficient offer'})`,
  );
  return `${named.join(', ')}${count > first.length ? ` and ${count - first.length} more` : ''}`;
}
