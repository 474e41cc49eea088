/** The host ports that an app needs, in the order of its declared ports. */
import type { TaskTemplate } from '../spec/app-spec.js';
import { isOnHostNetwork } from '../spec/app-traits.js';

/** A host port requirement: a specific number, undefined for any port, or null for no host port. */
export type HostPortRequirement = number | undefined | null;

export function hostPortRequirements(spec: TaskTemplate): readonly HostPortRequirement[] {
  if (isOnHostNetwork(spec))
    return spec.portDefinitions.map(({ port }) => (spec.requirePorts && port > 0 ? port : undefined));
  return (spec.container?.portMappings ?? []).map(({ hostPort }) => (hostPort === 0 ? undefined : (hostPort ?? null)));
}
