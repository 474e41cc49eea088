/** Resolves the secret references of a launch into the values that RunTasks carries. See docs/reference/protocol.md#secrets. */
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { SECRET_OWNER_LABEL, type SecretConsumer } from '../../../../security/secrets/job-tie.js';
import { SECRET_LIMITS } from '../../../../security/secrets/secret-rules.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import { quotedExcerpt } from '../../../../wire/decode-error.js';
import { hasOwner, parseFileModes, parseFileOptions } from '../../../../wire/file-modes.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import {
  listSecretReferences,
  type SecretReferenceUse,
  secretConsumerOf,
  secretReferenceId,
} from '../../../../wire/secret-references.js';
import { ACCOUNT_LABEL, jobIdOfTask, labelValue } from '../../../../wire/usage.js';
import type { AcceptCallContext } from './accept-scope.js';

/**
 * Limit on the values of one ACCEPT. A short reference expands to a large value, so a small call could otherwise
 * overflow the send queue of the agent's link (256 MiB) and disconnect the agent.
 */
const MAX_MIB_PER_ACCEPT = 64;

/** Returns the values for a task or task group, or undefined if it needs none. Call it before the executor is recorded. */
export function resolveLaunchSecrets(
  scope: AcceptCallContext,
  tasks: readonly mesos.TaskInfo[],
  executor: mesos.ExecutorInfo | undefined,
): link.ResolvedSecret[] | Rejection | undefined {
  const { agent, framework } = scope;
  const isCustom = executor?.command !== undefined;
  // A running executor keeps the values that it started with, even if the secrets have been deleted since.
  if (isCustom && agent.allocations.get(framework.id)?.executors.has(executor.executor_id.value) === true)
    return undefined;
  let resolved: Map<string, link.ResolvedSecret> | undefined;
  for (const task of isCustom ? tasks.slice(0, 1) : tasks) {
    const uses = listValidReferences(scope, secretConsumerOf(task, executor));
    if (isRejection(uses)) return uses;
    for (const use of uses) {
      resolved ??= new Map();
      const rejection = addValue(scope, use, tasks.length === 1 ? runOf(scope, task) : undefined, resolved);
      if (rejection !== undefined) return rejection;
    }
  }
  return resolved && [...resolved.values()];
}

/** Identifies the run that a task belongs to. The task ids and labels of other frameworks prove nothing. */
function runOf({ framework }: AcceptCallContext, { labels, task_id }: mesos.TaskInfo): SecretConsumer | undefined {
  const job = isBuiltInFrameworkId(framework.id) ? jobIdOfTask(task_id.value) : undefined;
  if (job === undefined) return undefined;
  // A scheduler of 0.4.0 names only the account that is charged.
  return { job, author: labelValue(labels, SECRET_OWNER_LABEL) ?? labelValue(labels, ACCOUNT_LABEL) };
}

/** Lists the references, after checking their number, the file labels and the agent's support for them. */
function listValidReferences(
  { agent }: AcceptCallContext,
  info: mesos.TaskInfo | mesos.ExecutorInfo,
): readonly SecretReferenceUse[] | Rejection {
  const modes = parseFileModes(info.labels);
  if (isRejection(modes)) return modes;
  const options = parseFileOptions(info.labels);
  if (isRejection(options)) return options;
  const tooOld = (feature: string) =>
    reject('invalid', `agent ${agent.info.hostname} is too old for ${feature}: upgrade it, or use another agent`);
  if (options !== undefined && !agent.features['file-owners'] && [...options.values()].some(hasOwner))
    return tooOld('file owners');
  const uses = listSecretReferences(info);
  const max = SECRET_LIMITS.referencesPerTask;
  if (uses.length > max)
    return reject(
      'invalid',
      `a task or executor may have at most ${max} secret references, but this one has ${uses.length}`,
    );
  // An older agent fails a task with references, so it must not get the values. It would silently ignore modes.
  if (agent.features.secrets || (uses.length === 0 && modes === undefined)) return uses;
  return tooOld(uses.length > 0 ? 'secret references' : 'file modes');
}

function addValue(
  scope: AcceptCallContext,
  { reference, variable }: SecretReferenceUse,
  run: SecretConsumer | undefined,
  resolved: Map<string, link.ResolvedSecret>,
): Rejection | undefined {
  const id = secretReferenceId(reference);
  const secret = resolved.get(id) ?? scope.context.secrets.resolve(reference, scope.role, run);
  if (isRejection(secret)) return secret;
  const { value } = secret;
  // Every use is charged, because the agent makes a copy for each.
  scope.secretBytes += value.length;
  if (scope.secretBytes > MAX_MIB_PER_ACCEPT * 2 ** 20)
    return reject(
      'invalid',
      `the secrets of one ACCEPT call exceed ${MAX_MIB_PER_ACCEPT} MiB: launch fewer tasks at a time`,
    );
  resolved.set(id, { reference, value });
  if (variable === undefined) return undefined;
  const cause = validateVariableValue(value);
  if (cause === undefined) return undefined;
  return reject(
    'invalid',
    `secret ${reference.name} cannot be the environment variable ${quotedExcerpt(variable)}, because ${cause}: use it as a file`,
  );
}

/** Variables are C strings, and pass through JSON on their way to Docker. Other bytes would be silently altered. */
function validateVariableValue(value: Uint8Array): string | undefined {
  if (value.includes(0)) return 'it contains a NUL byte';
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(value);
    return undefined;
  } catch {
    return 'it is not valid UTF-8';
  }
}
