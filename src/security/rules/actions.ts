/**
 * All authorizable actions: those of Mesos under their --acls names, and those specific to mesoctl. Rules match an
 * action's object by value, except for actions marked `whole`, which do not depend on the object.
 */

interface MesosAction {
  /** The JSON key of the object in an --acls rule. */
  readonly object: string;
  /** The rule's name in error messages. */
  readonly rule: string;
  /** Set if rules may only use ANY or NONE as the object. */
  readonly whole?: true;
}

const byRole = (rule: string): MesosAction => ({ object: 'roles', rule });
const byUser = (rule: string): MesosAction => ({ object: 'users', rule });
const whole = (object: string, rule: string): MesosAction => ({ object, rule, whole: true });

const TABLE = {
  register_frameworks: byRole('RegisterFramework'),
  reserve_resources: byRole('ReserveResources'),
  create_volumes: byRole('CreateVolume'),
  resize_volumes: byRole('ResizeVolume'),
  create_block_disks: byRole('CreateBlockDisk'),
  destroy_block_disks: byRole('DestroyBlockDisk'),
  create_mount_disks: byRole('CreateMountDisk'),
  destroy_mount_disks: byRole('DestroyMountDisk'),
  destroy_raw_disks: byRole('DestroyRawDisk'),
  get_quotas: byRole('GetQuota'),
  update_quotas: byRole('UpdateQuota'),
  update_weights: byRole('UpdateWeight'),
  view_roles: byRole('ViewRole'),

  run_tasks: byUser('RunTask'),
  view_frameworks: byUser('ViewFramework'),
  view_tasks: byUser('ViewTask'),
  view_executors: byUser('ViewExecutor'),
  view_containers: byUser('ViewContainer'),
  access_sandboxes: byUser('AccessSandbox'),
  attach_containers_input: byUser('AttachContainerInput'),
  attach_containers_output: byUser('AttachContainerOutput'),
  kill_nested_containers: byUser('KillNestedContainer'),
  wait_nested_containers: byUser('WaitNestedContainer'),
  remove_nested_containers: byUser('RemoveNestedContainer'),
  launch_nested_containers_as_user: byUser('LaunchNestedContainerAsUser'),
  launch_nested_containers_under_parent_with_user: byUser('LaunchNestedContainerUnderParentWithUser'),
  launch_nested_container_sessions_as_user: byUser('LaunchNestedContainerSessionAsUser'),
  launch_nested_container_sessions_under_parent_with_user: byUser('LaunchNestedContainerSessionUnderParentWithUser'),
  launch_standalone_containers: whole('users', 'LaunchStandaloneContainer'),
  kill_standalone_containers: whole('users', 'KillStandaloneContainer'),
  wait_standalone_containers: whole('users', 'WaitStandaloneContainer'),
  remove_standalone_containers: whole('users', 'RemoveStandaloneContainer'),
  view_standalone_containers: whole('users', 'ViewStandaloneContainer'),

  teardown_frameworks: { object: 'framework_principals', rule: 'TeardownFramework' },
  unreserve_resources: { object: 'reserver_principals', rule: 'UnreserveResources' },
  destroy_volumes: { object: 'creator_principals', rule: 'DestroyVolume' },

  register_agents: whole('agents', 'RegisterAgent'),
  drain_agents: whole('agents', 'DrainAgent'),
  deactivate_agents: whole('agents', 'DeactivateAgent'),
  reactivate_agents: whole('agents', 'ReactivateAgent'),
  mark_agents_gone: whole('agents', 'MarkAgentGone'),

  get_maintenance_schedules: whole('machines', 'GetMaintenanceSchedule'),
  update_maintenance_schedules: whole('machines', 'UpdateMaintenanceSchedule'),
  get_maintenance_statuses: whole('machines', 'GetMaintenanceStatus'),
  start_maintenances: whole('machines', 'StartMaintenance'),
  stop_maintenances: whole('machines', 'StopMaintenance'),

  view_resource_providers: whole('resource_providers', 'ViewResourceProvider'),
  modify_resource_provider_configs: whole('resource_providers', 'ModifyResourceProviderConfig'),
  mark_resource_providers_gone: whole('resource_providers', 'MarkResourceProvidersGone'),

  access_mesos_logs: whole('logs', 'AccessMesosLog'),
  view_flags: whole('flags', 'ViewFlags'),
  set_log_level: whole('level', 'SetLogLevel'),
  prune_images: whole('images', 'PruneImages'),
  get_endpoints: { object: 'paths', rule: 'GetEndpoint' },
} as const satisfies Readonly<Record<string, MesosAction>>;

export type MesosActionName = keyof typeof TABLE;

export const MESOS_ACTIONS: Readonly<Record<MesosActionName, MesosAction>> = TABLE;

/**
 * Actions specific to mesoctl, which --acls cannot name:
 * - `view_masters`: list the masters and explain missing offers.
 * - `administer`: manage masters, snapshots, accounts, tokens and certificates.
 * - `view_apps`, `change_apps`: use the services API. Each app or job is also checked against the Mesos actions that it
 *   needs.
 * - `pull_images`: make an agent pull an image. It follows the ACL of `prune_images`, but a role-restricted account may
 *   do it, because launching a task pulls too.
 * - `import_volumes`: fill a volume from an archive or a backup, in addition to the Mesos actions on that volume.
 * - `view_secrets`, `reveal_secrets`, `change_secrets`: list secrets, read their values, and set them.
 *   The object has the roles of the secret. Without an object, only the caller's level is checked.
 * - `manage_secrets`: delete secrets, and manage notification receivers, which send a secret's value to a URL. It
 *   depends only on the level, and is required in addition to `change_secrets`.
 * - `reuse_images`: push an image without uploading the layers of a stored one. Stored images are otherwise listed and
 *   changed like secrets.
 */
export type MesoctlActionName =
  | 'view_masters'
  | 'administer'
  | 'view_apps'
  | 'change_apps'
  | 'pull_images'
  | 'import_volumes'
  | 'manage_secrets'
  | SecretAction;

export type SecretAction = 'view_secrets' | 'reveal_secrets' | 'change_secrets' | 'reuse_images';

export type Action = MesosActionName | MesoctlActionName;

export function isSecretAction(action: Action): action is SecretAction {
  return (
    action === 'view_secrets' || action === 'reveal_secrets' || action === 'change_secrets' || action === 'reuse_images'
  );
}

export function isMesosAction(name: string): name is MesosActionName {
  return Object.hasOwn(MESOS_ACTIONS, name);
}

/** Paths governed by the `get_endpoints` ACL, as in Mesos. Other paths have their own action or none. */
export const GET_ENDPOINTS_ACL_PATHS: ReadonlySet<string> = new Set([
  '/containers',
  '/containerizer/debug',
  '/files/debug',
  '/logging/toggle',
  '/metrics/snapshot',
  '/monitor/statistics',
]);

/** A caller that may perform all of these on every object sees the whole cluster unfiltered. */
export const FULL_VISIBILITY_ACTIONS = [
  'view_frameworks',
  'view_tasks',
  'view_executors',
  'view_roles',
  'view_flags',
  'get_quotas',
  'get_maintenance_schedules',
  'get_maintenance_statuses',
] as const satisfies readonly MesosActionName[];
