/**
 * Sightings are the evidence of what happened between a snapshot and its restore. A sighting outlasts its agent, or
 * `agent gone` would start a service on older or empty data.
 */

import type { ServicesView } from '../../model/view.js';

/** An instance's data or task that was seen on an agent after a snapshot restore. */
export interface Sighting {
  readonly instanceId: string;
  readonly agentId: string;
}

/** A sighting of a task that the snapshot does not know. */
export interface ForgottenTask extends Sighting {
  /** The time of the restore, in Unix ms. */
  readonly seenAfter: number;
}

/**
 * Returns the `present` sightings, followed by the `remembered` ones whose agent cannot report them, marked as absent.
 * `isResolved` ends a remembered sighting, such as one of a copy that the operator has deleted.
 */
export function withAbsentSightings<Seen extends Sighting>(
  agents: ServicesView['agents'],
  present: readonly Seen[],
  remembered: readonly Seen[],
  isResolved: (instanceId: string) => boolean,
): readonly (Seen & { readonly isAbsent?: true | undefined })[] {
  const presentIds = new Set(present.map(({ instanceId }) => instanceId));
  const absent = remembered.filter(({ agentId, instanceId }) => {
    const agent = agents.get(agentId);
    const canReport = agent !== undefined && agent.isAway !== true;
    return !canReport && !presentIds.has(instanceId) && !isResolved(instanceId);
  });
  return [...present, ...absent.map((one) => ({ ...one, isAbsent: true as const }))];
}
