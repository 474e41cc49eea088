/** Reads and validates the instance count of an app or pod: a number, or `all` for one instance on each agent. Pure. */

import type { AppSpec } from '../app-spec.js';
import { hasPersistentVolumes, isSingleInstance, SINGLE_INSTANCE_LABEL } from '../app-traits.js';
import type { Constraint } from '../common-spec.js';
import type { Optional } from '../schemas/drafts.js';
import type { FieldError } from '../spec-errors.js';

export type InstanceCount = number | 'all';

type CountFields = Pick<AppSpec, 'instances' | 'allAgents'>;
type RequestedCount = Optional<{ instances: InstanceCount; allAgents: boolean }>;

export interface InstanceCountOptions {
  /** The current definition, if the app exists. */
  readonly existing?: AppSpec | undefined;
  /** Returns the number that Marathon's routes currently show as the app's `instances`. */
  readonly reportedInstancesOf?: ((spec: AppSpec) => number) | undefined;
}

const at = ['instances'];

export function instanceCountOf({ allAgents, instances }: CountFields): InstanceCount {
  return allAgents === true ? 'all' : instances;
}

/** Returns the fields of a request that sets the count explicitly, which can also turn `all` into a number. */
export function buildInstanceCountRequest(instances: InstanceCount, existing: CountFields): RequestedCount {
  return existing.allAgents === true && instances !== 'all' ? { instances, allAgents: false } : { instances };
}

/** Whether the request leaves the app on all agents. A number does not end that, because Marathon clients send back the number that they read. */
export function requestsAllAgents({ allAgents, instances }: RequestedCount, existing: AppSpec | undefined): boolean {
  return instances === 'all' || (allAgents ?? existing?.allAgents === true);
}

export function* validateRequestedCount(
  { allAgents, instances }: RequestedCount,
  { existing, reportedInstancesOf }: InstanceCountOptions,
): Iterable<FieldError> {
  if (allAgents === false && typeof instances !== 'number')
    yield { at, why: 'must be a number with "allAgents": false' };
  if (typeof instances !== 'number') return;
  if (allAgents === true && instances !== 1) yield { at, why: 'must be "all" with "allAgents": true' };
  if (allAgents !== undefined || existing?.allAgents !== true) return;
  const reported = reportedInstancesOf?.(existing) ?? existing.instances;
  if (instances !== reported)
    yield {
      at,
      why: `${existing.id} runs one instance on each agent, currently ${reported}. For a fixed number, use "mesoctl app scale", or also send "allAgents": false`,
    };
}

/** Rejects the settings that contradict one instance on each agent. */
export function* validateAllAgentsApp(app: AppSpec): Iterable<FieldError> {
  if (app.allAgents !== true) return;
  const conflict = (what: string): FieldError => ({ at, why: `"all" cannot be combined with ${what}` });
  if (hasPersistentVolumes(app)) yield conflict('persistent volumes: mount a directory of the agent instead');
  if (app.sharedVolumes !== undefined)
    yield conflict('a shared volume, which is on one agent: mount a directory of each agent instead');
  if (isSingleInstance(app)) yield conflict(`the label ${SINGLE_INSTANCE_LABEL}: remove the label`);
  if ((app.rollout?.canary ?? 0) > 0)
    yield conflict('a canary, which would be a second instance on its agent: remove "rollout.canary"');
  for (const [field, operator] of app.constraints.filter(limitsInstancesAcrossAgents))
    yield {
      ...conflict(`${operator} on ${field}, which counts instances: select agents with "where", LIKE or UNLIKE`),
      native: conflict(`a rule that counts the instances for each ${field}: select agents with "where"`).why,
    };
}

/** Limits per hostname are accepted, because Marathon definitions use them to mean one instance on each agent. */
function limitsInstancesAcrossAgents([field, operator, value = '']: Constraint): boolean {
  if (operator === 'CLUSTER') return value === '';
  return ['UNIQUE', 'MAX_PER', 'GROUP_BY'].includes(operator) && field !== 'hostname' && field !== '@hostname';
}
