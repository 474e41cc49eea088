/**
 * Stateless validation of agent API calls: type, payload, container ids and container settings. The agent checks
 * whether containers exist. See docs/reference/protocol.md#agent-calls.
 */
import { type Rejection, reject } from '../../base/rejection.js';
import type * as agent from '../gen/agent.js';
import type * as mesos from '../gen/mesos.js';
import {
  missingFieldError,
  type PayloadFieldByCallType,
  validateCallShape,
  withCallErrorPrefix,
} from './call-shape.js';
import { validateCommandInfo } from './command.js';
import { validateContainerInfo } from './container.js';
import { validateContainerId } from './ids.js';
import { validateLimits } from './task.js';

const PAYLOADS: PayloadFieldByCallType<agent.Call_Type, agent.Call> = {
  UNKNOWN: null,
  GET_HEALTH: null,
  GET_FLAGS: null,
  GET_VERSION: null,
  GET_METRICS: 'get_metrics',
  GET_LOGGING_LEVEL: null,
  SET_LOGGING_LEVEL: 'set_logging_level',
  LIST_FILES: 'list_files',
  READ_FILE: 'read_file',
  GET_STATE: null,
  GET_CONTAINERS: null,
  GET_FRAMEWORKS: null,
  GET_EXECUTORS: null,
  GET_OPERATIONS: null,
  GET_TASKS: null,
  GET_AGENT: null,
  GET_RESOURCE_PROVIDERS: null,
  LAUNCH_NESTED_CONTAINER: 'launch_nested_container',
  WAIT_NESTED_CONTAINER: 'wait_nested_container',
  KILL_NESTED_CONTAINER: 'kill_nested_container',
  REMOVE_NESTED_CONTAINER: 'remove_nested_container',
  LAUNCH_NESTED_CONTAINER_SESSION: 'launch_nested_container_session',
  ATTACH_CONTAINER_INPUT: 'attach_container_input',
  ATTACH_CONTAINER_OUTPUT: 'attach_container_output',
  LAUNCH_CONTAINER: 'launch_container',
  WAIT_CONTAINER: 'wait_container',
  KILL_CONTAINER: 'kill_container',
  REMOVE_CONTAINER: 'remove_container',
  ADD_RESOURCE_PROVIDER_CONFIG: 'add_resource_provider_config',
  UPDATE_RESOURCE_PROVIDER_CONFIG: 'update_resource_provider_config',
  REMOVE_RESOURCE_PROVIDER_CONFIG: 'remove_resource_provider_config',
  MARK_RESOURCE_PROVIDER_GONE: 'mark_resource_provider_gone',
  PRUNE_IMAGES: null,
};

/** Calls whose container id must have a parent. */
const NESTED_CALLS: ReadonlySet<agent.Call_Type> = new Set<agent.Call_Type>([
  'LAUNCH_NESTED_CONTAINER',
  'LAUNCH_NESTED_CONTAINER_SESSION',
  'WAIT_NESTED_CONTAINER',
  'KILL_NESTED_CONTAINER',
  'REMOVE_NESTED_CONTAINER',
]);

/**
 * Returns a `Failed to validate agent::Call: ...` rejection if the call is invalid. UNKNOWN passes and later gets 501.
 */
export function validateAgentCall(call: agent.Call): Rejection | undefined {
  return withCallErrorPrefix('agent', validateCallShape(call, PAYLOADS) ?? validateCallPayload(call));
}

function validateCallPayload(call: agent.Call): Rejection | undefined {
  const input = call.type === 'ATTACH_CONTAINER_INPUT' ? call.attach_container_input : undefined;
  if (input !== undefined) return validateInput(input);
  if (call.type === 'ADD_RESOURCE_PROVIDER_CONFIG' && call.add_resource_provider_config?.info.id !== undefined) {
    return reject('invalid', "'add_resource_provider_config.info.id' must not be set");
  }
  return validateContainerCall(call);
}

interface ContainerCall {
  readonly container_id: mesos.ContainerID;
  readonly command?: mesos.CommandInfo | undefined;
  readonly container?: mesos.ContainerInfo | undefined;
}

function validateContainerCall(call: agent.Call): Rejection | undefined {
  const field = call.type === undefined ? null : PAYLOADS[call.type];
  const payload = field === null ? undefined : call[field];
  if (typeof payload !== 'object' || !('container_id' in payload)) return undefined;
  const containerCall = payload as ContainerCall;
  const path = `${field}.container_id`;
  const invalid = validateContainerId(containerCall.container_id, `'${path}'`);
  if (invalid !== undefined) return invalid;
  if (call.type !== undefined && NESTED_CALLS.has(call.type) && containerCall.container_id.parent === undefined)
    return missingFieldError(`${path}.parent`);
  return (
    (containerCall.command && validateCommandInfo(containerCall.command)) ??
    (containerCall.container && validateContainerInfo(containerCall.container)) ??
    (call.type === 'LAUNCH_CONTAINER' && call.launch_container ? validateLaunch(call.launch_container) : undefined)
  );
}

/** Standalone containers may use only plain resources. Containers below the second level share their parent's. */
function validateLaunch(launch: agent.Call_LaunchContainer): Rejection | undefined {
  const invalid = validateLimits(launch.limits);
  if (invalid !== undefined) return invalid;
  const { parent } = launch.container_id;
  const shares = launch.container?.linux_info?.share_cgroups;
  const resources = launch.resources ?? [];
  if (parent === undefined) {
    if (shares === true) return reject('invalid', 'A standalone container cannot share cgroups: it has no parent');
    return resources.some((resource) => !isPlain(resource))
      ? reject(
          'invalid',
          'A standalone container can only use resources that are unreserved, not persistent and not revocable',
        )
      : undefined;
  }
  if (parent.parent === undefined) return undefined;
  if (shares === false) return reject('invalid', 'A container nested twice must share the cgroups of its parent');
  if (resources.length === 0 && Object.keys(launch.limits ?? {}).length === 0) return undefined;
  return reject('invalid', 'A container nested twice cannot have resources or limits of its own');
}

function isPlain(resource: mesos.Resource): boolean {
  const isReserved =
    (resource.reservations ?? []).length > 0 || resource.reservation !== undefined || (resource.role ?? '*') !== '*';
  return !isReserved && resource.disk?.persistence === undefined && resource.revocable === undefined;
}

function validateInput(input: agent.Call_AttachContainerInput): Rejection | undefined {
  const path = 'attach_container_input';
  switch (input.type) {
    case undefined:
      return missingFieldError(`${path}.type`);
    case 'UNKNOWN':
      return reject('invalid', `'${path}.type' must not be UNKNOWN`);
    case 'CONTAINER_ID':
      if (input.container_id === undefined) return missingFieldError(`${path}.container_id`);
      return validateContainerId(input.container_id, `'${path}.container_id'`);
    case 'PROCESS_IO':
      if (input.process_io === undefined) return missingFieldError(`${path}.process_io`);
      return validateProcessIo(input.process_io, `${path}.process_io`);
  }
}

/** Validates stdin data, a window size or a heartbeat. `path` is the message's field path, for error messages. */
function validateProcessIo(io: agent.ProcessIO, path: string): Rejection | undefined {
  switch (io.type) {
    case undefined:
      return missingFieldError(`${path}.type`);
    case 'UNKNOWN':
      return reject('invalid', `'${path}.type' must not be UNKNOWN`);
    case 'DATA':
      return io.data === undefined ? missingFieldError(`${path}.data`) : validateData(io.data, `${path}.data`);
    case 'CONTROL':
      return io.control === undefined
        ? missingFieldError(`${path}.control`)
        : validateControl(io.control, `${path}.control`);
  }
}

function validateData(data: agent.ProcessIO_Data, path: string): Rejection | undefined {
  if (data.type === undefined) return missingFieldError(`${path}.type`);
  if (data.type !== 'STDIN') return reject('invalid', `Expecting '${path}.type' to be STDIN`);
  return data.data === undefined ? missingFieldError(`${path}.data`) : undefined;
}

function validateControl(control: agent.ProcessIO_Control, path: string): Rejection | undefined {
  switch (control.type) {
    case undefined:
      return missingFieldError(`${path}.type`);
    case 'UNKNOWN':
      return reject('invalid', `'${path}.type' must not be UNKNOWN`);
    case 'TTY_INFO':
      if (control.tty_info === undefined) return missingFieldError(`${path}.tty_info`);
      return control.tty_info.window_size === undefined ? missingFieldError(`${path}.tty_info.window_size`) : undefined;
    case 'HEARTBEAT':
      return control.heartbeat === undefined ? missingFieldError(`${path}.heartbeat`) : undefined;
  }
}
