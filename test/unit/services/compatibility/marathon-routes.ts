/** Marathon's routes and events, for docs/reference/marathon-compatibility.md. */
import type { Row, Section } from './rows.js';

const supported = (name: string, note = ''): Row => ({ name, status: 'supported', note });
const different = (name: string, note: string): Row => ({ name, status: 'different', note });
const refused = (name: string, note: string): Row => ({ name, status: 'refused', note });

const FORCE = 'Takes `force`.';
const KILL = 'Takes `scale`, `wipe` and `force`.';
const ON_REQUEST = 'Sent only if `event_type` names it, because python3-marathon fails on it.';
const NO_CALLBACKS = 'Never sent. Marathon has removed HTTP callbacks, too.';

export const ROUTES: readonly Row[] = [
  supported('GET /v2/apps', 'Takes `cmd`, `id`, `label` and `embed`.'),
  different(
    'POST /v2/apps',
    `${FORCE} The id of a pod gets 409 instead of 422. The id of an empty group gets 422, because the group has settings and an owner: delete it first.`,
  ),
  supported('PUT /v2/apps', 'Takes `force` and `partialUpdate`.'),
  supported('PATCH /v2/apps', FORCE),
  supported('GET /v2/apps/GROUP/*', 'Takes `embed`.'),
  supported('GET /v2/apps/APP', 'Takes `embed`.'),
  different(
    'PUT /v2/apps/APP',
    'Takes `force` and `partialUpdate`. Also accepts the current `version` together with other keys, and `args` that replace a `cmd`.',
  ),
  supported('PATCH /v2/apps/APP', FORCE),
  supported('DELETE /v2/apps/APP', '`force` defaults to true.'),
  supported('POST /v2/apps/APP/restart', FORCE),
  refused(
    'DELETE /v2/apps/APP/restart',
    'Marathon uses it to delete an app named `restart`. No app can have that name.',
  ),
  different('GET /v2/apps/APP/versions', 'A request that changes nothing adds no version.'),
  supported('GET /v2/apps/APP/versions/VERSION'),
  supported('GET /v2/apps/APP/tasks'),
  supported('GET /v2/apps/GROUP/*/tasks'),
  different(
    'DELETE /v2/apps/APP/tasks',
    `${KILL} \`host\` selects an agent. With \`scale\`, an app without tasks gets 200 instead of 404.`,
  ),
  different(
    'DELETE /v2/apps/APP/tasks/TASK',
    `${KILL} A task that is no longer listed gets 404, so a repeated request cannot kill its replacement.`,
  ),
  different(
    'GET /v2/tasks',
    'Takes `status` and `status[]`. Also serves the `text/plain` format of older Marathon versions.',
  ),
  different('POST /v2/tasks/delete', `${KILL} Skips tasks that are no longer listed, and the tasks of pods.`),
  supported('GET /v2/groups', 'Takes `embed`.'),
  supported('POST /v2/groups', FORCE),
  different('PUT /v2/groups', 'See `PUT /v2/groups/GROUP`.'),
  supported('DELETE /v2/groups', FORCE),
  different(
    'GET /v2/groups/GROUP',
    'Takes `embed`; `group.apps.tasks` implies `group.apps`. A group is stored only if it has settings, was the target of a POST, or was created empty by a PUT. Any other group is a prefix of ids, and gets 404 while it has no app or pod.',
  ),
  supported('POST /v2/groups/GROUP', FORCE),
  different(
    'PUT /v2/groups/GROUP',
    'Takes `force` and `dryRun`. A dry run fails if the change itself would be refused, except for a running deployment. `scaleBy` creates no group. Also accepts a relative `id`, which names a group below `GROUP`, and the unchanged response of a GET.',
  ),
  different('PATCH /v2/groups/GROUP', '`enforceRole` is required, so that a misspelled key cannot reset it.'),
  different('DELETE /v2/groups/GROUP', `${FORCE} A group that disappeared with its last app gets 404.`),
  supported('GET /v2/groups/GROUP/apps', 'Takes `embed`.'),
  different('GET /v2/groups/GROUP/versions', 'Lists only the versions that changed something in this group.'),
  supported('GET /v2/groups/GROUP/versions/VERSION', 'Takes `embed`.'),
  different(
    'PUT /v2/groups/GROUP/versions/VERSION',
    'Rolls the group back. Marathon has no such route, but python3-marathon calls it.',
  ),
  supported('HEAD /v2/pods'),
  supported('GET /v2/pods'),
  supported('POST /v2/pods', FORCE),
  supported('GET /v2/pods/::status'),
  supported('GET /v2/pods/POD'),
  supported('PUT /v2/pods/POD', FORCE),
  supported('DELETE /v2/pods/POD', FORCE),
  supported('GET /v2/pods/POD::status'),
  supported('GET /v2/pods/POD::versions'),
  supported('GET /v2/pods/POD::versions/VERSION'),
  supported('DELETE /v2/pods/POD::instances', 'Takes `wipe`.'),
  supported('DELETE /v2/pods/POD::instances/INSTANCE', 'Takes `wipe`.'),
  supported('GET /v2/deployments'),
  different('DELETE /v2/deployments/DEPLOYMENT', `${FORCE} A rollback that would delete persistent volumes gets 409.`),
  different(
    'GET /v2/queue',
    'Takes `embed`. A pod is listed under `app`, and `role` is left out if it is `*`: python3-marathon fails on both keys. Both reject summaries describe the last round of offers, and are empty if it rejected none.',
  ),
  supported('DELETE /v2/queue/APP/delay'),
  different(
    'GET /v2/events',
    'Takes `event_type`. A plan has an empty `original` and `target` unless `plan-format=light` is given.',
  ),
  different('GET /v2/info', '`marathon_config` has only some of the settings, and `zookeeper_config` is empty.'),
  supported('GET /v2/leader'),
  refused(
    'DELETE /v2/leader',
    'The scheduler cannot abdicate: stop its process, and another one takes over. Its state is stored by the masters, so `backup` and `restore` do not apply.',
  ),
  different('GET /v2/plugins', 'The list is always empty.'),
  refused('GET /v2/plugins/PLUGIN/PATH', 'Every method gets 404. Plugins are JVM classes, which mesoctl cannot load.'),
  different('GET /', 'Redirects to the web interface of a master.'),
  supported('GET /ping'),
  different('GET /metrics', "The response has the scheduler's gauges, but no metrics of a JVM or of ZooKeeper."),
  different('GET /metrics/prometheus', 'The response has no metrics of a JVM or of ZooKeeper.'),
  refused(
    'GET /config',
    'In Marathon, this route returns the configuration of its JVM libraries, which mesoctl does not have.',
  ),
  refused('GET /logging', 'There are no Logback loggers.'),
  refused('POST /logging', 'There are no Logback loggers.'),
];

const RESPONSE_FIELDS: readonly Row[] = [
  different(
    'app.taskStats',
    'The field is named `taskStats`, which is the name that clients read. Marathon 1.11 writes `tasksStats`.',
  ),
  different(
    'app.tasks',
    'A terminated task is listed only while its persistent volumes remain. Marathon also lists one during its launch delay; use `lastTaskFailure`.',
  ),
  different(
    'app.readinessCheckResults',
    'A failing check stays listed after its deployment has ended. Without `preserveLastResponse`, `lastResponse` has an empty body instead of being absent.',
  ),
  different('task.id', 'The replacement of a killed task has a new instance id, unless it has persistent volumes.'),
  different(
    'task.healthCheckResults',
    'If the app has health checks and the task has no results yet, the field is absent instead of empty. Load balancers would otherwise treat the task as healthy. `instanceId` is the plain ID.',
  ),
  different('task.ipAddresses', 'Empty for a terminated task.'),
  different('task.servicePorts', 'Filled on every route. Marathon fills it only in `GET /v2/tasks`.'),
  different('group.enforceRole', 'Absent if false, because python3-marathon fails on the key.'),
  different('group.pods', "The status of each pod also has the keys of the pod's definition."),
];

export const EVENTS: readonly Row[] = [
  supported('api_post_event'),
  supported('pod_created_event'),
  supported('pod_updated_event'),
  supported('pod_deleted_event'),
  supported('app_terminated_event'),
  different('group_change_success', '`groupId` is the deepest group that contains everything that the request names.'),
  different(
    'group_change_failed',
    'Sent for conflicts, such as a running deployment or a dependency cycle. Not sent for an invalid definition, an unknown app or an app that already exists.',
  ),
  supported('deployment_info'),
  supported('deployment_step_success'),
  supported('deployment_step_failure'),
  different(
    'deployment_success',
    'Also sent for a request that changes nothing, so a client can wait for any deployment id.',
  ),
  different('deployment_failed', 'Not sent for a request that gets 409, which creates no deployment.'),
  different(
    'status_update_event',
    '`TASK_KILLING` is sent when the scheduler decides to stop a task, before its drain period.',
  ),
  different(
    'instance_changed_event',
    'mesoctl does not repeat this event with `Running` before a kill. It also sends the event with `Scheduled` before each relaunch.',
  ),
  supported('unknown_instance_terminated_event'),
  supported('add_health_check_event'),
  different(
    'remove_health_check_event',
    'Sent once for each check that a deployment removes. Marathon sends it for each old version of the app.',
  ),
  supported('failed_health_check_event'),
  different('health_status_changed_event', 'Reports all checks of an instance together, not each check separately.'),
  supported('instance_health_changed_event'),
  supported('unhealthy_instance_kill_event'),
  supported('event_stream_attached'),
  supported('event_stream_detached'),
  different('scheduler_registered_event', `${ON_REQUEST} It has no \`master\`.`),
  different('scheduler_reregistered_event', `${ON_REQUEST} It has no \`master\`.`),
  different('scheduler_disconnected_event', ON_REQUEST),
  refused('framework_message_event', 'Never sent. The scheduler ignores messages from executors.'),
  refused('subscribe_event', NO_CALLBACKS),
  refused('unsubscribe_event', NO_CALLBACKS),
];

export const sections: readonly Section[] = [
  {
    title: 'Marathon routes',
    introduction:
      'An unknown path gets 404, where Marathon answers 500. No request is refused for its `Content-Type` or `Accept` header. Most error messages have a different wording.',
    column: 'route',
    rows: ROUTES,
  },
  {
    title: 'Marathon responses',
    introduction: 'These fields of responses differ.',
    column: 'field',
    rows: RESPONSE_FIELDS,
  },
  { title: 'Marathon events', column: 'event', rows: EVENTS },
];
