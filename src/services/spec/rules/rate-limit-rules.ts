/** Refuses the network and disk limits that no agent could enforce. Pure. */
import { RATE_LIMIT_NAMES } from '../../../wire/rate-limits.js';
import type { AppSpec } from '../app-spec.js';
import { dockerEngineOnlyFields, mayUseDockerEngine } from '../images/docker-requirements.js';
import type { RunSpec } from '../job-spec.js';
import type { FieldError } from '../spec-errors.js';

export function* validateRateLimits(spec: AppSpec | RunSpec): Iterable<FieldError> {
  for (const name of RATE_LIMIT_NAMES) {
    if (spec.rateLimits?.[name] === undefined) continue;
    const at = ['rateLimits', name];
    if (mayUseDockerEngine(spec) || dockerEngineOnlyFields(spec).length > 0)
      yield {
        at,
        why: `Docker Engine cannot enforce limits.${name}: use the container type MESOS, or remove the limit`,
      };
    else if (name.startsWith('net_') && spec.networks[0]?.mode !== 'container/bridge')
      yield { at, why: `only the bridge can enforce limits.${name}: set "network: bridge", or remove the limit` };
  }
}
