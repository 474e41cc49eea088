/**
 * Tracks the secret values of containers. Tasks and executors keep their references, so no checkpoint row or API
 * response contains a value.
 *
 * Invariant: only live containers have values, in the core and in the shell's store.
 */
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type { SecretFields } from '../../../../wire/map-secrets.js';
import {
  findUnresolvedReference,
  listSecretReferences,
  secretReferenceId,
} from '../../../../wire/secret-references.js';
import { hasCapability } from '../../../../wire/validation/framework-info.js';
import type { ContainerRun } from '../model/container-run.js';
import type { ExecutorRun } from '../model/executor-run.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { SecretsByContainer } from '../protocol.js';
import type { TaskContext } from '../tasks/context.js';
import { droppedOrLostState, type TaskOutcome } from '../tasks/task-outcome.js';

/** Gives a new container the values that `info` refers to. `received` may include those of other tasks in its group. */
export function assignSecrets(
  { out }: TaskContext,
  container: ContainerRun,
  info: SecretFields,
  received: readonly link.ResolvedSecret[] = [],
): void {
  if (received.length === 0) return;
  const needed = new Set(listSecretReferences(info).map(({ reference }) => secretReferenceId(reference)));
  const secrets = received.filter(({ reference }) => needed.has(secretReferenceId(reference)));
  if (secrets.length === 0) return;
  container.secrets = secrets;
  out.emit({ type: 'now', kind: 'store-secrets', containerId: container.id, secrets });
}

/** Stores the values under a relaunched container's new id. The old copy stays until the checkpoint has that id. */
export function moveSecrets({ out }: TaskContext, { id, secrets }: ContainerRun, previousId: string): void {
  if (secrets === undefined) return;
  out.emit({ type: 'now', kind: 'store-secrets', containerId: id, secrets });
  out.emit({ type: 'afterPersist', kind: 'remove-secrets', containerId: previousId });
}

export function removeSecrets({ out }: TaskContext, container: ContainerRun): void {
  if (container.secrets === undefined) return;
  container.secrets = undefined;
  out.emit({ type: 'now', kind: 'remove-secrets', containerId: container.id });
}

/** Returns stored values to their containers after a restart. Call it before any container is relaunched. */
export function recoverSecrets(
  { out }: TaskContext,
  executors: readonly ExecutorRun[],
  stored: SecretsByContainer,
): void {
  const owners = executors.flatMap((executor) => [executor, ...executor.tasks.values()]);
  const containers = new Map(owners.map(({ container }) => [container.id, container]));
  for (const [containerId, secrets] of stored) {
    const container = containers.get(containerId);
    if (container === undefined || container.phase === 'over')
      out.emit({ type: 'now', kind: 'remove-secrets', containerId });
    else container.secrets = secrets;
  }
}

/** Returns the outcome for a launch whose values did not survive a restart. An agent cannot request them again. */
export function findLostSecretsOutcome(
  framework: FrameworkRecord,
  { secrets }: ContainerRun,
  info: SecretFields,
): TaskOutcome | undefined {
  const field = findUnresolvedReference(info, secrets);
  if (field === undefined) return undefined;
  return {
    state: droppedOrLostState(hasCapability(framework.info, 'PARTITION_AWARE')),
    source: 'SOURCE_AGENT',
    reason: 'REASON_AGENT_RESTARTED',
    message: `The agent restarted before the task started, and no longer has the value of ${field}. Launch the task again`,
  };
}
