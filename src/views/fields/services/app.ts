/** Severity and status text of apps, shared by lists and detail pages. Pure. */

import type { AppReport } from '../../../services/api/reports.js';
import type { VersionTarget } from '../../../services/records/apps.js';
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

export function severityOfApp({ problem, state, verdict }: Pick<AppReport, 'problem' | 'state' | 'verdict'>): Severity {
  if (verdict.state === 'failed' || SEVERITY[state] === 'bad') return 'bad';
  return problem?.severity ?? SEVERITY[state];
}

/** Returns the app state that all views display. A `down` problem overrides other states, such as `deploying`. */
export function appStateLabel({ problem, ready, state, verdict }: AppReport): string {
  if (state === 'running' && verdict.code === 'completed') return verdict.code;
  // Also infer `down` from the ready count, because a 0.1.0 scheduler does not report problems.
  return problem?.code === 'down' || (state === 'degraded' && ready === 0) ? 'down' : state;
}

const TARGET_REASONS: Readonly<Partial<Record<VersionTarget['reason'], string>>> = {
  minimum: 'kept for the minimum',
  held: 'kept while the rollout does not advance',
};

/**
 * Describes a rollout by version, such as `v3: 2 of 4; v2: 2, kept for the minimum`. Undefined if `targets` has fewer
 * than two versions.
 */
export function targetsText({ targets = [] }: AppReport): string | undefined {
  const texts = targets.map(({ number, ready, reason, target }) => {
    const version = number === undefined ? 'an older version' : `v${number}`;
    if (reason === 'current') return `${version}: ${ready} of ${target}`;
    if (reason === 'canary') return `${version}: ${ready} of ${target}, as canaries`;
    if (target === 0) return `${version}: ${ready}, being replaced`;
    return `${version}: ${ready === target ? ready : `${ready} of ${target}`}, ${TARGET_REASONS[reason] ?? reason}`;
  });
  return texts.length < 2 ? undefined : texts.join('; ');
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

export function hasPersistentData({ container }: AppReport['spec']): boolean {
  return container?.volumes.some((volume) => 'persistent' in volume) === true;
}

/** Returns the time of the oldest retained version, in Unix seconds. */
export function oldestVersionUnixSeconds({ version, versions }: AppReport): number {
  return Date.parse(versions.at(-1)?.version ?? version) / 1000;
}

/** Returns the last task failure, or undefined once the app has recovered. */
export function unresolvedFailureOf({ lastFailure, problem, verdict }: AppReport): AppReport['lastFailure'] {
  return verdict.state === 'ok' && problem === undefined ? undefined : lastFailure;
}
