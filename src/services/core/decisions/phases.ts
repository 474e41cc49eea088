/**
 * Reduces an app's definition, rollout and secrets to a `Phase`, the reconciler's input. This is the only part of the
 * reconciler that reads rollout states. Pure.
 */

import type { App, Rollout } from '../../records/apps.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isResidentApp, neverRunsTwice } from '../../spec/app-traits.js';
import type { SecretCatalogView } from '../model/secret-catalog.js';

export type Phase = {
  /** The id of the current configuration. */
  readonly current: string;
  /** The configuration from before the rollout, unless that is the current one. */
  readonly previous: string | undefined;
  /** The number of instances that the definition asks for. */
  readonly wanted: number;
  readonly minReady: number;
  readonly maxRunning: number;
  /** The count up to which instances of `previous` are launched. Zero if none may be launched. */
  readonly maxRestored: number;
  /** True if the current configuration cannot launch, because a secret is unavailable. */
  readonly lacksSecret: boolean;
  /** True if an instance of the current configuration is in a crash loop. */
  readonly isInCrashLoop: boolean;
  /** True if old instances that have never been ready make way at once, because the current configuration needs their volumes. */
  readonly replacesUnproven?: boolean | undefined;
} & (
  | { readonly name: 'moving' | 'ended' }
  /** Keeps up to `canaries` instances of the new configuration, and launches missing ones only if `startsCanaries`. */
  | { readonly name: 'canary'; readonly canaries: number; readonly startsCanaries: boolean }
  /** The rollout is not advancing. Lost instances are still replaced, up to `total` instances. */
  | { readonly name: 'halted'; readonly total: number }
);

export interface PhaseInput {
  readonly app: App;
  readonly rollout: Rollout | undefined;
  appOf(configId: string): App | undefined;
}

export function phaseOf(
  input: PhaseInput,
  secrets: Pick<SecretCatalogView, 'findUnavailable'>,
  isInCrashLoop = false,
): Phase {
  const { app, rollout } = input;
  const { lastConfigChangeAt: current, spec } = app;
  const { from, instancesBefore = 0, isPromoted, pausedFrom, state } = rollout ?? {};
  const previous = from === current ? undefined : from;
  const missing = secrets.findUnavailable(spec);
  const common = {
    name: 'moving',
    current,
    previous,
    wanted: spec.instances,
    // While a secret is unavailable, keep all ready instances, because no replacement could start.
    minReady: missing === undefined ? minReadyInstances(spec) : spec.instances,
    maxRunning: maxRunningInstances(spec),
    maxRestored: previous === undefined ? 0 : instancesBefore,
    lacksSecret: missing !== undefined,
    isInCrashLoop,
  } as const;
  const hasEnded = state === 'failed' || state === 'cancelled';
  if (isPromoted === false && previous !== undefined) {
    const startsCanaries = state === 'rolling' || state === 'awaiting' || pausedFrom === 'awaiting';
    return { ...common, name: 'canary', canaries: hasEnded ? 0 : canaryCountOf(spec), startsCanaries };
  }
  if (hasEnded) return { ...common, name: 'ended', maxRestored: 0 };
  if (state === 'blocked') return { ...common, name: 'halted', total: instancesBefore };
  if (state === 'paused') return { ...common, name: 'halted', total: spec.instances };
  const previousSpec = previous === undefined ? undefined : input.appOf(previous)?.spec;
  // The previous configuration may launch instances, unless the app has persistent volumes, which go to the new one. If
  // the new one lacks a secret, the previous one may launch in either case, provided that it has its own secrets. It
  // does not while the secret's status is 'unknown', because the secret list arrives shortly after a takeover.
  const restores =
    missing === undefined
      ? !isResidentApp(spec)
      : missing.reason !== 'unknown' && previousSpec !== undefined && !secrets.findUnavailable(previousSpec);
  const replacesUnproven = isResidentApp(spec) && missing === undefined && !isInCrashLoop;
  return { ...common, maxRestored: state === 'rolling' && restores ? common.maxRestored : 0, replacesUnproven };
}

/** Whether the rollout is in its canary phase, in which a few new instances run in addition to all old ones. */
export function isCanaryPhase({ state, isPromoted }: Rollout): boolean {
  return state === 'awaiting' || (state === 'rolling' && isPromoted === false);
}

/** Whether the rollout is in a state in which it replaces no further instances. */
export function isRolloutHalted(rollout: Rollout): boolean {
  return isCanaryPhase(rollout) || ['blocked', 'paused', 'failed', 'cancelled'].includes(rollout.state);
}

export function canaryCountOf({ instances, rollout }: AppSpec): number {
  return Math.min(rollout?.canary ?? 0, instances);
}

/**
 * Returns the minimum number of ready instances during a rollout. With persistent volumes, one instance may always
 * stop, because its replacement needs its volumes. Of an app with members, only one may.
 */
export function minReadyInstances(spec: AppSpec): number {
  if (neverRunsTwice(spec)) return 0;
  if (spec.hasMembers === true) return Math.max(0, spec.instances - 1);
  const minReady = Math.ceil(roundFloatError(spec.instances * spec.upgradeStrategy.minimumHealthCapacity));
  return isResidentApp(spec) ? Math.min(minReady, Math.max(0, spec.instances - 1)) : minReady;
}

/**
 * Returns the maximum number of instances during a rollout. The limit from `maximumOverCapacity` is raised by one if
 * the rollout could not progress otherwise.
 */
export function maxRunningInstances(spec: AppSpec): number {
  if (neverRunsTwice(spec)) return 1;
  const limit = Math.floor(roundFloatError(spec.instances * (1 + spec.upgradeStrategy.maximumOverCapacity)));
  return Math.max(limit, minReadyInstances(spec) + 1);
}

/** Rounds away floating-point error, so that 10 x 1.1 is exactly 11. */
const roundFloatError = (value: number): number => Math.round(value * 1e9) / 1e9;
