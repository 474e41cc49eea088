/** The permissions required by each call of the agent's APIs. docs/explanations/security-model.md documents the actions. */
import { authorizedPerObject, type CallPermissions, requiresAction } from '../../../http/auth/access.js';
import type * as agent from '../../../wire/gen/agent.js';
import type * as executor from '../../../wire/gen/executor.js';
import type * as api from '../../../wire/gen/mesoctl-agent.js';

export const OPERATOR_CALL_PERMISSIONS: CallPermissions<agent.Call_Type> = {
  UNKNOWN: 'nothing',
  GET_HEALTH: 'nothing',
  GET_FLAGS: requiresAction('view_flags'),
  GET_VERSION: 'nothing',
  GET_METRICS: 'nothing',
  GET_LOGGING_LEVEL: 'nothing',
  SET_LOGGING_LEVEL: requiresAction('set_log_level'),
  LIST_FILES: authorizedPerObject('access_sandboxes', 'access_mesos_logs'),
  READ_FILE: authorizedPerObject('access_sandboxes', 'access_mesos_logs'),
  GET_STATE: 'filtered',
  GET_CONTAINERS: 'filtered',
  GET_FRAMEWORKS: 'filtered',
  GET_EXECUTORS: 'filtered',
  GET_OPERATIONS: 'filtered',
  GET_TASKS: 'filtered',
  GET_AGENT: 'nothing',
  GET_RESOURCE_PROVIDERS: requiresAction('view_resource_providers'),
  LAUNCH_NESTED_CONTAINER: authorizedPerObject(
    'launch_nested_containers_under_parent_with_user',
    'launch_nested_containers_as_user',
  ),
  WAIT_NESTED_CONTAINER: authorizedPerObject('wait_nested_containers'),
  KILL_NESTED_CONTAINER: authorizedPerObject('kill_nested_containers'),
  REMOVE_NESTED_CONTAINER: authorizedPerObject('remove_nested_containers'),
  LAUNCH_NESTED_CONTAINER_SESSION: authorizedPerObject(
    'launch_nested_container_sessions_under_parent_with_user',
    'launch_nested_container_sessions_as_user',
  ),
  ATTACH_CONTAINER_INPUT: authorizedPerObject('attach_containers_input'),
  ATTACH_CONTAINER_OUTPUT: authorizedPerObject('attach_containers_output'),
  // A container with a parent is authorized with the nested action.
  LAUNCH_CONTAINER: authorizedPerObject(
    'launch_standalone_containers',
    'launch_nested_containers_under_parent_with_user',
  ),
  WAIT_CONTAINER: authorizedPerObject('wait_standalone_containers', 'wait_nested_containers'),
  KILL_CONTAINER: authorizedPerObject('kill_standalone_containers', 'kill_nested_containers'),
  REMOVE_CONTAINER: authorizedPerObject('remove_standalone_containers', 'remove_nested_containers'),
  ADD_RESOURCE_PROVIDER_CONFIG: requiresAction('modify_resource_provider_configs'),
  UPDATE_RESOURCE_PROVIDER_CONFIG: requiresAction('modify_resource_provider_configs'),
  REMOVE_RESOURCE_PROVIDER_CONFIG: requiresAction('modify_resource_provider_configs'),
  MARK_RESOURCE_PROVIDER_GONE: requiresAction('mark_resource_providers_gone'),
  PRUNE_IMAGES: requiresAction('prune_images'),
};

export const EXECUTOR_CALL_PERMISSIONS: CallPermissions<executor.Call_Type> = {
  UNKNOWN: 'nothing',
  SUBSCRIBE: 'own',
  UPDATE: 'own',
  MESSAGE: 'own',
  HEARTBEAT: 'own',
};

export const EXTENSION_CALL_PERMISSIONS: CallPermissions<api.Call_Type> = {
  UNKNOWN: 'nothing',
  LIST_IMAGES: 'filtered',
  PULL_IMAGE: requiresAction('pull_images'),
  PRUNE_IMAGES: requiresAction('prune_images'),
  LIST_NETWORKS: 'nothing',
  CONTAINER_USAGE: authorizedPerObject('view_containers'),
  LIST_SANDBOXES: 'filtered',
  GET_LOG_OFFSET: authorizedPerObject('access_sandboxes'),
  READ_OUTPUT: authorizedPerObject('attach_containers_output'),
};
