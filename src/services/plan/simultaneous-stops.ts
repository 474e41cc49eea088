/** Finds the services with volumes that a release stops together, which is an outage if they are replicas of each other. Pure. */

import type { ProjectChangeResponse } from '../api/changes.js';
import { isResidentApp } from '../spec/app-traits.js';
import type { ProjectSpec } from '../spec/project-spec.js';

type Entries = ProjectChangeResponse['services'];

/** Adds to the summary of each such service which others stop with it. Only `needs` orders the services of a release. */
export function withSimultaneousStops(entries: Entries, { services }: ProjectSpec): Entries {
  const stopping = entries.flatMap(({ name, restarts }) => {
    const service = services[name];
    return restarts && service?.kind === 'app' && isResidentApp(service.spec) && !service.spec.hasMembers ? name : [];
  });
  const earlier = new Map(stopping.map((name) => [name, neededBy(name, services)]));
  const isOrdered = (a: string, b: string) => earlier.get(a)?.has(b) === true || earlier.get(b)?.has(a) === true;
  return entries.map((entry) => {
    const others = earlier.has(entry.name) ? stopping.filter((name) => !isOrdered(entry.name, name)) : [];
    if (others.length === 0) return entry;
    return { ...entry, summary: `${entry.summary} Stops at the same time as ${others.join(', ')}.` };
  });
}

/** Returns the service and all those that it needs, directly or not. */
function neededBy(name: string, services: ProjectSpec['services']): ReadonlySet<string> {
  const found = new Set([name]);
  for (const one of found) for (const other of Object.keys(services[one]?.needs ?? {})) found.add(other);
  return found;
}
