/** The permissions required by each call of the agent's APIs. docs/security.md documents the actions. */
import { atDoor, byObject, type CallNeeds } from '../../../http/access.js';
import type * as agent from '../../../wire/gen/agent.js';
import type * as executor from '../../../wire/gen/executor.js';
import type * as api from '../../../wire/gen/mesoctl-agent.js';

export const OPERATOR_CALL_NEEDS: CallNeeds<agent.Call_Type> = {
  UNKNOWN: 'nothing',
  GET_HEALTH: 'nothing',
  GET_FLAGS: atDoor('view_flags'),
  GET_VERSION: 'nothing',
  GET_METRICS: 'nothing',
  GET_LOGGING_LEVEL: 'nothing',
  SET_LOGGING_LEVEL: atDoor('set_log_level'),
  LIST_FILES: byObject('access_sandboxes', 'access_mesos_logs'),
  READ_FILE: byObject('access_sandboxes', 'access_mesos_logs'),
  GET_STATE: 'filtered',
  GET_CONTAINERS: 'filtered',
  GET_FRAMEWORKS: 'filtered',
  GET_EXECUTORS: 'filtered',
  GET_OPERATIONS: 'filtered',
  GET_TASKS: 'filtered',
  GET_AGENT: 'nothing',
  GET_RESOURCE_PROVIDERS: atDoor('view_resource_providers'),
  LAUNCH_NESTED_CONTAINER: byObject(
    'launch_nested_containers_under_parent_with_user',
    'launch_nested_containers_as_user',
  ),
  WAIT_NESTED_CONTAINER: byObject('wait_nested_containers'),
  KILL_NESTED_CONTAINER: byObject('kill_nested_containers'),
  REMOVE_NESTED_CONTAINER: byObject('remove_nested_containers'),
  LAUNCH_NESTED_CONTAINER_SESSION: byObject(
    'launch_nested_container_sessions_under_parent_with_user',
    'launch_nested_container_sessions_as_user',
  ),
  ATTACH_CONTAINER_INPUT: byObject('attach_containers_input'),
  ATTACH_CONTAINER_OUTPUT: byObject('attach_containers_output'),
  // A container with a parent is authorized with the nested action.
  LAUNCH_CONTAINER: byObject('launch_standalone_containers', 'launch_nested_containers_under_parent_with_user'),
  WAIT_CONTAINER: byObject('wait_standalone_containers', 'wait_nested_containers'),
  KILL_CONTAINER: byObject('kill_standalone_containers', 'kill_nested_containers'),
  REMOVE_CONTAINER: byObject('remove_standalone_containers', 'remove_nested_containers'),
  ADD_RESOURCE_PROVIDER_CONFIG: atDoor('modify_resource_provider_configs'),
  UPDATE_RESOURCE_PROVIDER_CONFIG: atDoor('modify_resource_provider_configs'),
  REMOVE_RESOURCE_PROVIDER_CONFIG: atDoor('modify_resource_provider_configs'),
  MARK_RESOURCE_PROVIDER_GONE: atDoor('mark_resource_providers_gone'),
  PRUNE_IMAGES: atDoor('prune_images'),
};

export const EXECUTOR_CALL_NEEDS: CallNeeds<executor.Call_Type> = {
  UNKNOWN: 'nothing',
  SUBSCRIBE: 'own',
  UPDATE: 'own',
  MESSAGE: 'own',
  HEARTBEAT: 'own',
};

export const EXTENSION_CALL_NEEDS: CallNeeds<api.Call_Type> = {
  UNKNOWN: 'nothing',
  LIST_IMAGES: 'nothing',
  PULL_IMAGE: atDoor('prune_images'),
  PRUNE_IMAGES: atDoor('prune_images'),
  LIST_NETWORKS: 'nothing',
  CONTAINER_USAGE: byObject('view_containers'),
  READ_OUTPUT: byObject('attach_containers_output'),
};
