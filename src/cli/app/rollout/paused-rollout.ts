/** Describes rollouts that are paused or await promotion, and suggests the next command. */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { AppReport } from '../../../services/api/reports.js';
import { appDisplayName } from '../../../views/fields/services/app-name.js';

/** Whether the deployment is paused or awaits manual promotion. */
export function needsManualAction({ rollout }: AppReport, deploymentId: string): boolean {
  return rollout?.deploymentId === deploymentId && (rollout.state === 'awaiting' || rollout.state === 'paused');
}

/** Returns a message with the next steps, or undefined if the rollout needs no manual action. */
export function pausedRolloutMessage({ id, rollout, spec }: AppReport): string | undefined {
  const name = appDisplayName(id);
  const back = `Roll back: ${sh`mesoctl app abort ${name}`}`;
  if (rollout?.state === 'paused')
    return `${name}: the deployment is paused. Continue: ${sh`mesoctl app resume ${name}`}. ${back}`;
  if (rollout?.state !== 'awaiting') return undefined;
  const canaries = Math.min(spec.rollout?.canary ?? 0, spec.instances);
  const ready = `${formatCountWithNoun(canaries, 'new instance')} ${canaries === 1 ? 'is' : 'are'} ready alongside the old ones`;
  return `${name}: ${ready}. Continue: ${sh`mesoctl app promote ${name}`}. ${back}`;
}
