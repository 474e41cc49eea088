/** Selects and describes the reasons for which offers did not fit. Pure. */

import { type AgentFeature, describeFeature, describeFeatureRemedy } from '../../../wire/agent-features.js';
import type { FullAgents, OfferRejectionCount, OfferRejectionReason } from '../../records/queues.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { RunSpec } from '../../spec/job-spec.js';
import { usesSecretsOrFiles } from '../../spec/secrets/secret-references.js';

/**
 * Returns the reasons for which at least one offer was declined. `UnfulfilledRole` is left out if there is another
 * reason.
 */
export function relevantRejections(rejects: readonly OfferRejectionCount[] = []): readonly OfferRejectionCount[] {
  const all = rejects.filter(({ declined }) => declined > 0);
  return all.length > 1 ? all.filter(({ reason }) => reason !== 'UnfulfilledRole') : all;
}

const AGENT_REASON_TEXTS: Readonly<Partial<Record<OfferRejectionReason, string>>> = {
  // The app waits only for agents that meet its constraints, so here this reason means a missing capability.
  UnfulfilledConstraint: 'lacks a feature that the app needs',
  InsufficientCpus: 'too few free cpus',
  InsufficientMemory: 'too little free memory',
  InsufficientDisk: 'too little free disk',
  InsufficientGpus: 'too few free GPUs',
  InsufficientPorts: 'the required ports are not available',
};

/** Lists agents with their reasons, such as "node-3 (too few free cpus) and 2 more". */
export function formatFullAgents({ count, first }: FullAgents): string {
  const named = first.map(({ host, missingFeature, reason }) => {
    const text = missingFeature ? `lacks the feature ${missingFeature}` : reason && AGENT_REASON_TEXTS[reason];
    return `${host} (${text ?? 'no sufficient offer'})`;
  });
  return `${named.join(', ')}${count > first.length ? ` and ${count - first.length} more` : ''}`;
}

/** Returns the fix for each different reason of the listed agents. */
export function describeFullAgentRemedy({ first }: FullAgents): string {
  const ofResources = 'Free resources there, reduce what the app requests, or exclude the agent with a constraint.';
  const texts = first.map(({ missingFeature }) =>
    missingFeature ? describeFeatureRemedy(missingFeature) : ofResources,
  );
  return [...new Set(texts)].join(' ');
}

const REASON_TEXTS: Readonly<Record<OfferRejectionReason, string>> = {
  UnfulfilledRole: 'were for another role',
  UnfulfilledConstraint: 'did not match the constraints',
  NoCorrespondingReservationFound: 'had no matching reservation',
  AgentMaintenance: 'came from agents that are draining, failing launches or due for maintenance',
  InsufficientCpus: 'had too few cpus',
  InsufficientMemory: 'had too little memory',
  InsufficientDisk: 'had too little disk',
  InsufficientGpus: 'had too few GPUs',
  InsufficientPorts: 'had too few ports',
  DeclinedScarceResources: 'came from GPU agents, which are kept for GPU workloads',
};

/**
 * Describes the most frequent rejection reason, such as "3 of 4 offers had too few cpus". Unmet constraints come last,
 * however frequent they are, because they would hide what the suitable agents lack.
 */
export function describeOfferRejections(
  rejects: readonly OfferRejectionCount[],
  spec: AppSpec | RunSpec,
  missing?: AgentFeature,
): string | undefined {
  const [first] = rejects;
  const relevant = relevantRejections(rejects).toSorted((a, b) => b.declined - a.declined);
  const unmet = relevant.find(({ reason }) => reason === 'UnfulfilledConstraint');
  const worst = relevant.find((reject) => reject !== unmet) ?? unmet;
  if (first === undefined || worst === undefined) return undefined;
  const rest = unmet && unmet !== worst ? `, and ${unmet.declined} ${reasonText(unmet.reason, spec, missing)}` : '';
  return `${worst.declined} of ${first.processed} offers ${reasonText(worst.reason, spec, missing)}${rest}`;
}

/**
 * Describes a rejection reason. Marathon has no reason code for an agent that lacks a capability, so
 * `UnfulfilledConstraint` covers that case too.
 */
function reasonText(reason: OfferRejectionReason, spec: AppSpec | RunSpec, missing?: AgentFeature): string {
  const text = REASON_TEXTS[reason];
  if (reason === 'UnfulfilledConstraint' && missing !== undefined)
    return `${text}, or came from agents without ${describeFeature(missing)}`;
  if (reason === 'UnfulfilledConstraint' && spec.scope !== undefined)
    return `${text}, or came from agents without scopes, which need root and a current version`;
  if (reason !== 'UnfulfilledConstraint' || !usesSecretsOrFiles(spec)) return text;
  return `${text}, or came from agents of a version without secrets and files`;
}
