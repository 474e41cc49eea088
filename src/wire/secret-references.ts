/**
 * Finds the secret references of a task or executor, and substitutes their values. The master and the agent share this
 * traversal, so they agree on the values that a launch needs. Pure. See docs/reference/protocol.md#secrets.
 */
import type * as link from './gen/mesoctl-link.js';
import type * as mesos from './gen/mesos.js';
import { mapSecrets, type SecretFields, type SecretUse } from './map-secrets.js';

export interface SecretReferenceUse extends SecretUse {
  readonly reference: mesos.Secret_Reference;
}

/**
 * Returns the message whose secrets a launch uses. A custom executor gets its tasks unresolved, and the default
 * executor has no process that could use a secret.
 */
export function secretConsumerOf(
  task: mesos.TaskInfo,
  executor: mesos.ExecutorInfo | undefined,
): mesos.TaskInfo | mesos.ExecutorInfo {
  return executor?.command === undefined ? task : executor;
}

/** Lists every use of a reference, including repeated ones. */
export function listSecretReferences(info: SecretFields): readonly SecretReferenceUse[] {
  const uses: SecretReferenceUse[] = [];
  mapSecrets(info, (secret, use) => {
    const reference = referenceOf(secret);
    if (reference !== undefined && use.isIgnored !== true) uses.push({ ...use, reference });
    return secret;
  });
  return uses;
}

/** Returns a string that is equal for references with the same spelling. */
export function secretReferenceId({ key, name }: mesos.Secret_Reference): string {
  return JSON.stringify([name, key]);
}

/** Returns a copy with values in place of references, which must not be stored. A reference without a value stays. */
export function withSecretValues<T extends SecretFields>(
  info: T,
  secrets: readonly link.ResolvedSecret[] | undefined,
): T {
  if (secrets === undefined) return info;
  const values = new Map(secrets.map(({ reference, value }) => [secretReferenceId(reference), value]));
  return mapSecrets(info, (secret) => {
    const reference = referenceOf(secret);
    const data = reference && values.get(secretReferenceId(reference));
    return data === undefined ? secret : { type: 'VALUE', value: { data } };
  });
}

/** Returns the first reference that has no value in `secrets`, as a dotted path with the secret's name. */
export function findUnresolvedReference(
  info: SecretFields,
  secrets?: readonly link.ResolvedSecret[],
): string | undefined {
  const [use] = listSecretReferences(withSecretValues(info, secrets));
  return use && `${use.field}.reference (${use.reference.name})`;
}

/** Returns the names of the variables that hold a secret, by value or by reference. */
export function secretVariableNames(command: mesos.CommandInfo | undefined): readonly string[] | undefined {
  const names = command?.environment?.variables?.filter(({ secret }) => secret !== undefined).map(({ name }) => name);
  return names?.length === 0 ? undefined : names;
}

/** An untyped secret may have both members. As in Mesos, its value is used. */
function referenceOf({ reference, value }: mesos.Secret): mesos.Secret_Reference | undefined {
  return value === undefined ? reference : undefined;
}
