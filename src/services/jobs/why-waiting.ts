/** Formats the reason why no offer matched a run or instance. */

import { relevantRejections } from '../api/messages/offer-rejections.js';
import type { OfferRejectionCount, OfferRejectionReason } from '../api/records/queues.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { RunSpec } from '../spec/jobs/job-spec.js';
import { usesSecretsOrFiles } from '../spec/secrets/secret-references.js';

const REASON_TEXTS: Readonly<Record<OfferRejectionReason, string>> = {
  UnfulfilledRole: 'were for another role',
  UnfulfilledConstraint: 'did not match the constraints',
  NoCorrespondingReservationFound: 'had no matching reservation',
  AgentMaintenance: 'came from agents that are draining or due for maintenance',
  InsufficientCpus: 'had too few cpus',
  InsufficientMemory: 'had too little memory',
  InsufficientDisk: 'had too little disk',
  InsufficientGpus: 'had too few GPUs',
  InsufficientPorts: 'had too few ports',
  DeclinedScarceResources: 'came from GPU agents, which are kept for GPU workloads',
};

/** Describes the most frequent rejection reason, such as "3 of 4 offers had too few cpus". */
export function describeOfferRejections(
  rejects: readonly OfferRejectionCount[],
  spec: AppSpec | RunSpec,
): string | undefined {
  const [first] = rejects;
  const worst = relevantRejections(rejects).reduce<OfferRejectionCount | undefined>(
    (largest, reject) => (reject.declined > (largest?.declined ?? 0) ? reject : largest),
    undefined,
  );
  if (first === undefined || worst === undefined) return undefined;
  return `${worst.declined} of ${first.processed} offers ${reasonText(worst.reason, spec)}`;
}

/** Marathon has no reason for a missing capability, so such an agent counts as an unfulfilled constraint. */
function reasonText(reason: OfferRejectionReason, spec: AppSpec | RunSpec): string {
  const text = REASON_TEXTS[reason];
  if (reason === 'UnfulfilledConstraint' && spec.scope !== undefined)
    return `${text}, or came from agents without scopes, which need root and a current release`;
  if (reason !== 'UnfulfilledConstraint' || !usesSecretsOrFiles(spec)) return text;
  return `${text}, or came from agents of a release without secrets and files`;
}
