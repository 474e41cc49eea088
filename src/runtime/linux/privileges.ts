/** Merges the isolators' privilege restrictions for a container. Pure. */
import type { LaunchContribution } from '../isolators/isolator.js';
import type { Privileges } from '../launcher/launch-plan.js';

/** Returns undefined if nothing is restricted. `defaultBounding` is the bounding set if no isolator specifies one. */
export function privilegesOf(
  contributions: readonly LaunchContribution[],
  defaultBounding: bigint,
): Privileges | undefined {
  const parts = contributions.flatMap(({ privileges }) => privileges ?? []);
  if (parts.length === 0) return undefined;
  const capabilities = parts.find((part) => part.capabilities !== undefined)?.capabilities;
  const filter = parts.find((part) => part.filterFor !== undefined)?.filterFor;
  return {
    capabilities,
    noNewPrivileges: parts.some(({ noNewPrivileges }) => noNewPrivileges === true),
    systemCalls: filter?.(capabilities?.bounding ?? defaultBounding),
  };
}
