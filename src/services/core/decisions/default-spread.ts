/** Spreads the instances of a project's service over agents, although its definition has no such constraint. Pure. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { AppSpec } from '../../spec/app-spec.js';
import type { ServicesView } from '../model/view.js';

/** Results by original spec. They are reused because placement caches its work by object identity. */
const cache = new WeakMap<AppSpec, AppSpec>();

/**
 * Adds a `hostname` GROUP_BY constraint to a project's service where applicable. The result is used only for placement
 * and for choosing instances to stop, and is never stored or shown.
 */
export function withDefaultSpread({ projects }: Pick<ServicesView, 'projects'>, spec: AppSpec): AppSpec {
  const { allAgents, constraints, id, sharedVolumes } = spec;
  if (projects.size === 0 || !projects.has(id.split('/').slice(0, -1)[1] ?? '')) return spec;
  if (allAgents || sharedVolumes?.length || constraints.some(([, operator]) => operator === 'GROUP_BY')) return spec;
  return getOrInsert(cache, spec, () => ({ ...spec, constraints: [...constraints, ['hostname', 'GROUP_BY']] }));
}
