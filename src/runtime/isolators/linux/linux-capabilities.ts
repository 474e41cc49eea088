/**
 * linux/capabilities: sets the bounding and effective capabilities if the task or operator specifies any. Unlike in
 * Mesos, a container with an image never gets more than it requests or has by default.
 */

import {
  type CapabilityName,
  capabilityMaskFromNames,
  capabilityMaskFromNumbers,
  DEFAULT_IMAGE_CAPABILITIES,
  describeCapabilities,
  isCapabilitySubset,
} from '../../../wire/capability-sets.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Privileges } from '../../launcher/launch-plan.js';
import { createIsolator, type Isolator, launchFailedError } from '../isolator.js';

export interface CapabilitySettings {
  /** Default for tasks that request none (--effective-capabilities). */
  readonly effectiveCapabilities?: readonly CapabilityName[] | undefined;
  /** Upper limit on any task's capabilities (--bounding-capabilities). */
  readonly boundingCapabilities?: readonly CapabilityName[] | undefined;
  /** The agent's own capabilities, which limit what it can grant. */
  readonly ownCapabilities: bigint;
}

interface Limits {
  readonly defaults?: bigint | undefined;
  readonly allowed?: bigint | undefined;
  readonly own: bigint;
}

export function linuxCapabilitiesIsolator(settings: CapabilitySettings): Isolator {
  const { boundingCapabilities: allowed, effectiveCapabilities: defaults, ownCapabilities: own } = settings;
  const limits = {
    defaults: defaults && capabilityMaskFromNames(defaults),
    allowed: allowed && capabilityMaskFromNames(allowed),
    own,
  };
  // The operator's defaults may narrow the capabilities of a team, but never add to them.
  const teamLimits = {
    own,
    allowed: capabilityMaskFromNumbers(DEFAULT_IMAGE_CAPABILITIES) & (limits.defaults ?? limits.allowed ?? own),
  };
  return createIsolator('linux/capabilities', {
    prepare: async ({ containerInfo, root, team }) => {
      const capabilities = chooseCapabilities(
        containerInfo?.linux_info ?? {},
        root !== undefined,
        team ? teamLimits : limits,
      );
      return capabilities === undefined ? {} : { privileges: { capabilities } };
    },
  });
}

function chooseCapabilities(
  requested: mesos.LinuxInfo,
  hasImage: boolean,
  { allowed, own, defaults }: Limits,
): Privileges['capabilities'] {
  if (requested.capability_info !== undefined && requested.effective_capabilities !== undefined)
    throw launchFailedError("Only one of 'capability_info' or 'effective_capabilities' is allowed");
  const effective = setOf(requested.effective_capabilities ?? requested.capability_info);
  const bounding = setOf(requested.bounding_capabilities);
  for (const set of [effective, bounding]) if (set !== undefined && allowed !== undefined) checkWithin(set, allowed);
  const bound = bounding ?? defaultBoundingSet(effective ?? defaults, allowed, hasImage);
  if (bound === undefined) return undefined;
  if (effective !== undefined) checkWithin(effective, bound);
  // A narrower bounding set trims the default effective set and requests nothing more.
  const chosen = effective ?? (defaults && defaults & bound);
  if (chosen !== undefined && !isCapabilitySubset(chosen, own))
    throw launchFailedError(
      `cannot grant capabilities that the agent does not have: ${describeCapabilities(chosen & ~own)}`,
    );
  return { bounding: bound, effective: chosen };
}

function defaultBoundingSet(
  effective: bigint | undefined,
  allowed: bigint | undefined,
  hasImage: boolean,
): bigint | undefined {
  if (!hasImage) return allowed ?? effective;
  return effective ?? (allowed && allowed & capabilityMaskFromNumbers(DEFAULT_IMAGE_CAPABILITIES));
}

function setOf(info: mesos.CapabilityInfo | undefined): bigint | undefined {
  return info && capabilityMaskFromNames(info.capabilities ?? []);
}

function checkWithin(set: bigint, bound: bigint): void {
  if (!isCapabilitySubset(set, bound))
    throw launchFailedError(
      `Requested capabilities '${describeCapabilities(set)}', but only '${describeCapabilities(bound)}' are allowed`,
    );
}
