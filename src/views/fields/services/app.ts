/** Severity and status text of apps, shared by lists and detail pages. Pure. */

import { formatAge, formatCountWithNoun } from '../../../base/text/format.js';
import { isOutdated, outdatedText } from '../../../services/api/messages/outdated.js';
import { describeUnavailableSecret } from '../../../services/api/messages/secret-messages.js';
import type { AppReport } from '../../../services/api/reports.js';
import { suggestCommandForProblem } from '../health/problems.js';
import type { Severity } from '../rows.js';

const SEVERITY: Readonly<Record<AppReport['state'], Severity>> = {
  failing: 'bad',
  degraded: 'bad',
  waiting: 'waiting',
  outdated: 'waiting',
  deploying: 'waiting',
  deleting: 'waiting',
  suspended: 'unknown',
  running: 'normal',
};

export function severityOfApp({ problem, state }: Pick<AppReport, 'problem' | 'state'>): Severity {
  return problem === undefined || SEVERITY[state] === 'bad' ? SEVERITY[state] : problem.severity;
}

const OFFER_REJECTION_TEXTS: Readonly<Record<string, string>> = {
  UnfulfilledRole: 'for another role',
  UnfulfilledConstraint: 'with unmet constraints',
  NoCorrespondingReservationFound: 'without the reservation',
  AgentMaintenance: 'with scheduled maintenance',
  InsufficientCpus: 'with insufficient CPU',
  InsufficientMemory: 'with insufficient memory',
  InsufficientDisk: 'with insufficient disk',
  InsufficientGpus: 'with insufficient GPUs',
  InsufficientPorts: 'without the required ports',
  DeclinedScarceResources: 'held back for GPU apps',
};

/**
 * Summarizes why the offers for a waiting app were declined, with a count per reason. Undefined if none was declined.
 */
export function offerRejectionText(wait: AppReport['wait']): string | undefined {
  const rejects = (wait?.offers.rejects ?? []).filter(({ declined }) => declined > 0);
  const [first] = rejects;
  if (first === undefined) return undefined;
  const parts = rejects.map(({ declined, reason }) => `${declined} ${OFFER_REJECTION_TEXTS[reason] ?? reason}`);
  return `Checked ${formatCountWithNoun(first.processed, 'offer')}: ${parts.join(', ')}.`;
}

const ROLLOUT_TEXTS: Readonly<Record<NonNullable<AppReport['rollout']>['state'], string>> = {
  blocked: 'The rollout is waiting for dependencies',
  rolling: 'Rolling out a new version',
  awaiting: 'The canary instances are ready and awaiting promotion',
  paused: 'The rollout is paused',
  returning: 'Rolling back to the previous version',
  done: 'The rollout is complete',
  failed: 'The last rollout failed',
  returned: 'Rolled back to the previous version',
  cancelled: 'The last rollout was cancelled',
};

/** Rollout texts for an app's first deployment, which has no previous version. */
const FIRST_ROLLOUT_TEXTS: Partial<typeof ROLLOUT_TEXTS> = {
  blocked: 'Waiting for dependencies',
  rolling: 'Deploying the first version',
  done: 'The first deployment is complete',
};

/** Rollout texts for a deployment that only changes the instance count. */
const SCALING_TEXTS: Partial<typeof ROLLOUT_TEXTS> = {
  blocked: 'Waiting for dependencies',
  rolling: 'Scaling is in progress',
  done: 'Scaling is complete',
};

/** Describes the state of an app's rollout, followed by the reason if there is one. */
export function rolloutText({ from, reason, state, to }: NonNullable<AppReport['rollout']>): string {
  const own = from === undefined ? FIRST_ROLLOUT_TEXTS : from === to ? SCALING_TEXTS : undefined;
  const text = own?.[state] ?? ROLLOUT_TEXTS[state];
  return `${text}${reason === undefined || reason === '' ? '' : `: ${reason}`}`;
}

/** Describes an app's rollout, why it is waiting, and any other problem. Empty if there is nothing to report. */
export function appStatusNote(report: AppReport): string {
  const { id, rollout } = report;
  const finish = suggestCommandForProblem({ kind: 'app', id, code: 'outdated' });
  const isResumable = isOutdated(report) && rollout?.state !== 'failed';
  const outdated = isResumable ? `${outdatedText(report)}. Finish the deployment: ${finish}` : undefined;
  return [progressText(report), causeText(report), outdated].filter(Boolean).join(' ');
}

/** Describes why instances are missing. Returns undefined if the offers or the last failure already explain it. */
function causeText({ awaitedSecret, lastFailure, problem, spec, wait }: AppReport): string | undefined {
  if (awaitedSecret !== undefined) return `Waiting for a secret: ${describeUnavailableSecret(awaitedSecret)}.`;
  if (problem?.code === 'secret-unavailable' || problem?.code === 'secret-outdated')
    return `The app ${problem.summary}: ${problem.cause}.`;
  if (problem?.cause === undefined || (problem.code !== 'down' && problem.code !== 'degraded')) return undefined;
  const isGiven = problem.cause === lastFailure?.message || (wait !== undefined && !hasPersistentData(spec));
  return isGiven ? undefined : `Cause: ${problem.cause}.`;
}

export function hasPersistentData({ container }: AppReport['spec']): boolean {
  return container?.volumes.some((volume) => 'persistent' in volume) === true;
}

function progressText({ awaitedSecret, rollout, state, wait }: AppReport): string {
  if (state === 'deploying' && rollout === undefined && wait === undefined)
    return 'Other apps of its deployment have not finished.';
  const change = rollout === undefined ? [] : [`${rolloutText(rollout)}.`];
  if (wait === undefined || awaitedSecret !== undefined || state === 'deleting') return change.join('');
  const what = formatCountWithNoun(wait.count, 'instance');
  if (wait.delayLeftMs > 0) {
    return [...change, `${what} will restart in ${formatAge(wait.delayLeftMs / 1000)}.`].join(' ');
  }
  const waits = `${what} ${wait.count === 1 ? 'is' : 'are'} waiting for an agent.`;
  return [...change, waits, offerRejectionText(wait) ?? []].flat().join(' ');
}

/** Returns the time of the oldest retained version, in Unix seconds. */
export function oldestVersionUnixSeconds({ version, versions }: AppReport): number {
  return Date.parse(versions.at(-1)?.version ?? version) / 1000;
}
