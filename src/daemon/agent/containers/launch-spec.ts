/** Converts a LAUNCH_CONTAINER call into a container spec. See docs/reference/protocol.md#agent-calls. */

import { assertPresent } from '../../../base/assert.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { validateResources } from '../../../offers/resources/validation.js';
import { type ContainerSpec, SANDBOX_PATH_IN_CONTAINER } from '../../../runtime/containerizer.js';
import { usesDockerDaemon } from '../../../runtime/containerizer-names.js';
import { ISOLATORS } from '../../../runtime/isolators/names.js';
import type { ProvisionedImage } from '../../../runtime/provision/images.js';
import { effectiveAgentApiContainer } from '../../../runtime/validation/effective-task.js';
import { findUnsupportedTaskField, hasGpus, hasProgram } from '../../../runtime/validation/support.js';
import { validateContainerConfig } from '../../../runtime/validation/validate-container.js';
import type { IgnoredField } from '../../../wire/ignored-fields.js';
import { findUnresolvedReference } from '../../../wire/secret-references.js';
import { containerSize } from '../core/model/container-size.js';
import type { ContainerRequestsAndLimits } from '../core/protocol.js';
import { findTtyWindowSize, imageRootAndWorkingDir, resolveMainProcessArgv } from '../shell/container-spec.js';
import { commandEnvironment, DEFAULT_PATH } from '../shell/task-environment.js';
import type { ClientContainerRunInit, LaunchCall } from './client-container.js';

/**
 * Strips the fields that have no effect with these isolators. Returns the resulting call and the stripped fields.
 */
export function stripIgnoredLaunchFields(
  call: LaunchCall,
  isolation: readonly string[],
): { readonly call: LaunchCall; readonly ignored: readonly IgnoredField[] } {
  if (call.container === undefined) return { call, ignored: [] };
  const isNested = call.container_id.parent !== undefined;
  const { container, ignored } = effectiveAgentApiContainer(call.container, { isolation, isNested });
  return { call: { ...call, container }, ignored };
}

/** Rejects a call that is invalid or that no agent supports. */
export function validateLaunchCall(requested: LaunchCall): Rejection | undefined {
  const { command, container, limits, resources } = stripIgnoredLaunchFields(requested, ISOLATORS).call;
  if (!hasProgram(command, container)) return reject('invalid', "Expecting 'command.value'");
  const invalid = validateResources(resources ?? []);
  if (invalid !== undefined) return invalid;
  const task = { name: '', task_id: { value: '' }, agent_id: { value: '' }, command, container, limits, resources };
  // Client containers have no resource accounting, so they could take the GPUs of tasks.
  const unsupported = hasGpus(resources)
    ? 'resources.gpus'
    : (findUnsupportedTaskField(task) ?? findUnresolvedReference(task));
  return unsupported === undefined
    ? validateContainerConfig(container, resources ?? [])
    : reject('invalid', `${unsupported} is not supported for standalone or nested containers`);
}

/** Builds the spec for a validated call. The environment inherits nothing from the agent or the parent container. */
export function buildClientContainerSpec(
  call: LaunchCall,
  { containerId, outerId, outerVolumes, sandbox, team, user }: ClientContainerRunInit,
  image?: ProvisionedImage,
): ContainerSpec {
  const command = assertPresent(call.command, 'a validated launch call must have a command');
  const sandboxDir = sandbox.path;
  const hasOwnImage = usesDockerDaemon(call.container);
  const sandboxInContainer = image === undefined && !hasOwnImage ? sandboxDir : SANDBOX_PATH_IN_CONTAINER;
  const terminal = findTtyWindowSize(call.container);
  return {
    containerId,
    within: outerId === undefined ? undefined : { containerId: outerId, volumes: outerVolumes },
    ...resolveMainProcessArgv(command, call.container, image?.runtime),
    environment: {
      ...(hasOwnImage ? {} : { PATH: DEFAULT_PATH, HOME: sandboxInContainer }),
      ...image?.runtime.environment,
      MESOS_SANDBOX: sandboxInContainer,
      ...commandEnvironment(command),
    },
    sandboxDir,
    ...imageRootAndWorkingDir(image),
    user: hasOwnImage ? undefined : user,
    ...computeLaunchRequestsAndLimits(call, outerId !== undefined),
    team,
    containerInfo: call.container,
    streams: terminal && { isDetachable: true, terminal },
    requiresConfirmedStart: true,
  };
}

/**
 * Returns the container's requests and limits. A standalone container is limited to its requests, and unlimited where
 * it has none. A nested container shares its parent's limits.
 */
export function computeLaunchRequestsAndLimits(
  { limits, resources }: Pick<LaunchCall, 'limits' | 'resources'>,
  isNested: boolean,
): ContainerRequestsAndLimits {
  const size = containerSize(undefined, [{ limits, resources }]);
  if (isNested) return { requests: size.requests, limits: {} };
  const { cpus, memMb } = size.requests;
  const bound = (limit: number | undefined, request: number) =>
    limit ?? (request === 0 ? Number.POSITIVE_INFINITY : undefined);
  return {
    requests: size.requests,
    limits: { cpus: bound(size.limits.cpus, cpus), memMb: bound(size.limits.memMb, memMb) },
  };
}
