/** Validates a complete app definition and reports all errors together. Pure. */

import { DEFAULT_ROLE, validateRole } from '../../../wire/validation/roles.js';
import { validateAppId, validateGroupId } from '../app-id.js';
import type { AppSpec } from '../app-spec.js';
import { isResidentApp, isSingleInstance, SINGLE_INSTANCE_LABEL } from '../app-traits.js';
import type { FieldError } from '../spec-errors.js';
import { maxInstancesOf, validateAutoscale } from './autoscale-rules.js';
import { validateConstraint } from './constraint-rules.js';
import { validateContainer } from './container-rules.js';
import { validateAllAgentsApp } from './instance-count.js';
import { validateMembers } from './member-rules.js';
import {
  validateHealthChecks,
  validateNetworks,
  validatePorts,
  validateReadinessChecks,
  validateTaskCheck,
} from './network-rules.js';
import { validateRateLimits } from './rate-limit-rules.js';
import { validateResidentApp } from './resident-rules.js';
import { validateSingleWriter } from './single-writer-rules.js';

const MAX_INSTANCES = 100_000;

/** Returns all validation errors. `roles` are the roles that the app may use. */
export function validateApp(spec: AppSpec, roles: readonly string[]): readonly FieldError[] {
  const app = { ...spec, instances: maxInstancesOf(spec) };
  return [
    ...validateBasics(app),
    ...validateFetch(app),
    ...validateAllAgentsApp(app),
    ...validateAutoscale(app),
    ...validateCommand(app),
    ...validateResourceLimits(app),
    ...validateRateLimits(app),
    ...validateRoles(app, roles),
    ...validateEnvironment(app),
    ...validateStrategies(app),
    ...validateSingleWriter(app),
    ...validateNetworks(app),
    ...validatePorts(app),
    ...validateContainer(app),
    ...validateResidentApp(app),
    ...validateMembers(app),
    ...validateHealthChecks(app),
    ...validateTaskCheck(app),
    ...validateReadinessChecks(app),
  ];
}

function* validateBasics({ id, instances, constraints, dependencies }: AppSpec): Iterable<FieldError> {
  const why = validateAppId(id);
  if (why !== undefined) yield { at: ['id'], why };
  if (instances > MAX_INSTANCES) yield { at: ['instances'], why: `must be ${MAX_INSTANCES} or less` };
  for (const [i, constraint] of constraints.entries()) {
    const wrong = validateConstraint(constraint);
    if (wrong !== undefined) yield { at: ['constraints', i], why: wrong };
  }
  for (const [i, dependency] of dependencies.entries()) {
    const wrong = dependency === id ? 'an app cannot depend on itself' : validateGroupId(dependency);
    if (wrong !== undefined) yield { at: ['dependencies', i], why: wrong };
  }
}

export function* validateFetch({ fetch }: Pick<AppSpec, 'fetch'>): Iterable<FieldError> {
  for (const [i, { uri }] of fetch.entries())
    if (/[\s<>"\\^`{|}]/.test(uri))
      yield { at: ['fetch', i, 'uri'], why: 'contains a character that is not valid in a URI' };
}

function* validateCommand({ cmd, args, container }: AppSpec): Iterable<FieldError> {
  if (cmd !== undefined && cmd.trim() === '') yield { at: ['cmd'], why: 'must not be empty' };
  if (cmd !== undefined && args !== undefined) yield { at: ['args'], why: 'cannot be combined with "cmd"' };
  if (cmd === undefined && args === undefined && container === undefined)
    yield { at: [], why: 'an app needs "cmd" or "args", or a "container" whose image has a command' };
}

export function* validateResourceLimits({
  cpus,
  mem,
  resourceLimits,
}: Pick<AppSpec, 'cpus' | 'mem' | 'resourceLimits'>): Iterable<FieldError> {
  const limits = { cpus, mem };
  for (const name of ['cpus', 'mem'] as const) {
    const limit = resourceLimits?.[name];
    if (typeof limit === 'number' && limit < limits[name])
      yield { at: ['resourceLimits', name], why: `the limit must not be less than the request (${limits[name]})` };
  }
}

function* validateRoles(app: AppSpec, roles: readonly string[]): Iterable<FieldError> {
  const { acceptedResourceRoles, role } = app;
  const bad = validateRole(role)?.message;
  if (bad !== undefined) yield { at: ['role'], why: bad };
  else if (!roles.includes(role)) yield { at: ['role'], why: `the group enforces its role: use ${roles.join(' or ')}` };
  if (acceptedResourceRoles === undefined) return;
  const at = ['acceptedResourceRoles'];
  if (acceptedResourceRoles.length === 0) yield { at, why: 'must not be empty' };
  if (acceptedResourceRoles.some((accepted) => accepted !== DEFAULT_ROLE && accepted !== role))
    yield { at, why: `may contain only "*"${role === DEFAULT_ROLE ? '' : ` and "${role}"`}` };
  if (isResidentApp(app) && acceptedResourceRoles.join() !== DEFAULT_ROLE)
    yield { at, why: 'must be ["*"] with persistent volumes' };
}

export function* validateEnvironment({ env }: Pick<AppSpec, 'env'>): Iterable<FieldError> {
  for (const [name, value] of Object.entries(env)) {
    if (name === '' || /^=|\0/.test(name)) yield { at: ['env', name], why: 'invalid environment variable name' };
    if (typeof value === 'string' && value.includes('\0'))
      yield { at: ['env', name], why: 'an environment variable cannot contain a NUL byte' };
  }
}

function* validateStrategies(app: AppSpec): Iterable<FieldError> {
  const { minimumHealthCapacity, maximumOverCapacity } = app.upgradeStrategy;
  const isResident = isResidentApp(app);
  if (isSingleInstance(app)) {
    if (app.instances > 1)
      yield { at: ['instances'], why: `must be at most 1 with the label ${SINGLE_INSTANCE_LABEL}` };
    if (minimumHealthCapacity + maximumOverCapacity > 0)
      yield { at: ['upgradeStrategy'], why: `both capacities must be 0 with the label ${SINGLE_INSTANCE_LABEL}` };
    if ((app.rollout?.canary ?? 0) > 0)
      yield {
        at: ['rollout', 'canary'],
        why: `a canary would be a second instance: remove it, or the label ${SINGLE_INSTANCE_LABEL}`,
      };
  }
  if (isResident && maximumOverCapacity > 0)
    yield { at: ['upgradeStrategy', 'maximumOverCapacity'], why: 'must be 0 with persistent volumes' };
  const unreachable = app.unreachableStrategy;
  if (unreachable === 'disabled') return;
  if (isResident) yield { at: ['unreachableStrategy'], why: 'must be "disabled" with persistent volumes' };
  if (unreachable.inactiveAfterSeconds > unreachable.expungeAfterSeconds)
    yield { at: ['unreachableStrategy'], why: '"inactiveAfterSeconds" must not be more than "expungeAfterSeconds"' };
}
