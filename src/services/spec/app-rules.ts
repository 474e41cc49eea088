/** Validates a complete app definition and reports all errors together. Pure. */

import { DEFAULT_ROLE, validateRole } from '../../wire/validation/roles.js';
import { validateAppId, validateGroupId } from './app-id.js';
import type { AppSpec } from './app-spec.js';
import { hasPersistentVolumes, isSingleInstance, SINGLE_INSTANCE } from './app-traits.js';
import { validateConstraint } from './constraint-rules.js';
import { validateContainer } from './container-rules.js';
import {
  validateHealthChecks,
  validateNetworks,
  validatePorts,
  validateReadinessChecks,
  validateTaskCheck,
} from './network-rules.js';
import { validateResidentApp } from './resident-rules.js';
import type { FieldError } from './spec-errors.js';

const MAX_INSTANCES = 100_000;

/** Returns all validation errors. `roles` are the roles that the app may use. */
export function validateApp(app: AppSpec, roles: readonly string[]): readonly FieldError[] {
  return [
    ...validateBasics(app),
    ...validateCommand(app),
    ...validateRoles(app, roles),
    ...validateEnvironment(app),
    ...validateStrategies(app),
    ...validateNetworks(app),
    ...validatePorts(app),
    ...validateContainer(app),
    ...validateResidentApp(app),
    ...validateHealthChecks(app),
    ...validateTaskCheck(app),
    ...validateReadinessChecks(app),
  ];
}

function* validateBasics({ id, instances, constraints, dependencies, fetch }: AppSpec): Iterable<FieldError> {
  const why = validateAppId(id);
  if (why !== undefined) yield { at: ['id'], why };
  if (instances > MAX_INSTANCES) yield { at: ['instances'], why: `it must be ${MAX_INSTANCES} or less` };
  for (const [i, constraint] of constraints.entries()) {
    const wrong = validateConstraint(constraint);
    if (wrong !== undefined) yield { at: ['constraints', i], why: wrong };
  }
  for (const [i, dependency] of dependencies.entries()) {
    const wrong = dependency === id ? 'an app cannot wait for itself' : validateGroupId(dependency);
    if (wrong !== undefined) yield { at: ['dependencies', i], why: wrong };
  }
  for (const [i, { uri }] of fetch.entries())
    if (/[\s<>"\\^`{|}]/.test(uri)) yield { at: ['fetch', i, 'uri'], why: 'it holds a letter that no address has' };
}

function* validateCommand({ cmd, args, container, resourceLimits, cpus, mem }: AppSpec): Iterable<FieldError> {
  if (cmd !== undefined && cmd.trim() === '') yield { at: ['cmd'], why: 'it must not be empty' };
  if (cmd !== undefined && args !== undefined) yield { at: ['args'], why: 'it cannot stand beside "cmd"' };
  if (cmd === undefined && args === undefined && container === undefined)
    yield { at: [], why: 'it needs "cmd" or "args", or a "container" whose image has a command' };
  const limits = { cpus, mem };
  for (const name of ['cpus', 'mem'] as const) {
    const limit = resourceLimits?.[name];
    if (typeof limit === 'number' && limit < limits[name])
      yield { at: ['resourceLimits', name], why: `it is less than the app asks for (${limits[name]})` };
  }
}

function* validateRoles(app: AppSpec, roles: readonly string[]): Iterable<FieldError> {
  const { acceptedResourceRoles, role } = app;
  const bad = validateRole(role)?.message;
  if (bad !== undefined) yield { at: ['role'], why: bad };
  else if (!roles.includes(role)) yield { at: ['role'], why: `here it can be ${roles.join(' or ')}` };
  if (acceptedResourceRoles === undefined) return;
  const at = ['acceptedResourceRoles'];
  if (acceptedResourceRoles.length === 0) yield { at, why: 'it must not be empty' };
  if (acceptedResourceRoles.some((accepted) => accepted !== DEFAULT_ROLE && accepted !== role))
    yield { at, why: `it can hold "*"${role === DEFAULT_ROLE ? '' : ` and "${role}"`}` };
  if (hasPersistentVolumes(app) && acceptedResourceRoles.join() !== DEFAULT_ROLE)
    yield { at, why: 'with persistent volumes it is ["*"]' };
}

function* validateEnvironment({ env, secrets }: AppSpec): Iterable<FieldError> {
  for (const [name, value] of Object.entries(env)) {
    if (name === '' || /^=|\0/.test(name)) yield { at: ['env', name], why: 'this is no name of a variable' };
    if (typeof value !== 'string') yield { at: ['env', name], why: 'this version has no secrets' };
    else if (value.includes('\0')) yield { at: ['env', name], why: 'a variable cannot hold a zero byte' };
  }
  if (Object.keys(secrets).length > 0) yield { at: ['secrets'], why: 'this version has no secrets' };
}

function* validateStrategies(app: AppSpec): Iterable<FieldError> {
  const { minimumHealthCapacity, maximumOverCapacity } = app.upgradeStrategy;
  const isResident = hasPersistentVolumes(app);
  if (isSingleInstance(app)) {
    if (app.instances > 1) yield { at: ['instances'], why: `with the label ${SINGLE_INSTANCE} there is one` };
    if (minimumHealthCapacity + maximumOverCapacity > 0)
      yield { at: ['upgradeStrategy'], why: `with the label ${SINGLE_INSTANCE} both are 0` };
    if ((app.rollout?.canary ?? 0) > 0)
      yield {
        at: ['rollout', 'canary'],
        why: `a canary would be a second instance: remove it, or the label ${SINGLE_INSTANCE}`,
      };
  }
  if (isResident && maximumOverCapacity > 0)
    yield { at: ['upgradeStrategy', 'maximumOverCapacity'], why: 'with persistent volumes it is 0' };
  const unreachable = app.unreachableStrategy;
  if (unreachable === 'disabled') return;
  if (isResident) yield { at: ['unreachableStrategy'], why: 'with persistent volumes it is "disabled"' };
  if (unreachable.inactiveAfterSeconds > unreachable.expungeAfterSeconds)
    yield { at: ['unreachableStrategy'], why: '"inactiveAfterSeconds" must not be more than "expungeAfterSeconds"' };
}
