/** Marathon's routes and events, for docs/reference/marathon-compatibility.md. */
import type { Row, Section } from './rows.js';

const supported = (name: string, note = ''): Row => ({ name, status: 'supported', note });
const different = (name: string, note: string): Row => ({ name, status: 'different', note });
const refused = (name: string, note: string): Row => ({ name, status: 'refused', note });

const FORCE = 'The route accepts the parameter `force`.';
const KILL = 'The route accepts the parameters `scale`, `wipe` and `force`.';
const ON_REQUEST =
  'mesoctl sends this event only if you request it with `event_type`, because python3-marathon cannot parse it.';
const NO_CALLBACKS =
  'These events are never sent, because mesoctl has no HTTP callbacks. Marathon has also removed that feature.';

export const ROUTES: readonly Row[] = [
  supported('GET /v2/apps', 'The route accepts the parameters `cmd`, `id`, `label` and `embed`.'),
  different(
    'POST /v2/apps',
    `${FORCE} If a pod already has the requested ID, mesoctl returns 409 instead of 422. If an empty group has the ID, mesoctl returns 422, because the group has its own settings and owner. Delete the group first.`,
  ),
  supported('PUT /v2/apps', 'The route accepts the parameters `force` and `partialUpdate`.'),
  supported('PATCH /v2/apps', FORCE),
  supported('GET /v2/apps/GROUP/*', 'The route accepts the parameter `embed`.'),
  supported('GET /v2/apps/APP', 'The route accepts the parameter `embed`.'),
  different(
    'PUT /v2/apps/APP',
    "The route accepts the parameters `force` and `partialUpdate`. A request may contain the current `version` together with other keys. A request may also set `args` to replace the app's `cmd`.",
  ),
  supported('PATCH /v2/apps/APP', FORCE),
  supported('DELETE /v2/apps/APP', 'The `force` parameter defaults to true.'),
  supported('POST /v2/apps/APP/restart', FORCE),
  refused(
    'DELETE /v2/apps/APP/restart',
    'Marathon uses this route to delete an app named `restart`. In mesoctl, no app can have that name.',
  ),
  different('GET /v2/apps/APP/versions', 'mesoctl does not create a new version for a request that changes nothing.'),
  supported('GET /v2/apps/APP/versions/VERSION'),
  supported('GET /v2/apps/APP/tasks'),
  supported('GET /v2/apps/GROUP/*/tasks'),
  different(
    'DELETE /v2/apps/APP/tasks',
    `${KILL} The \`host\` parameter selects an agent. If you pass \`scale\` for an app without tasks, mesoctl returns 200 instead of 404.`,
  ),
  different(
    'DELETE /v2/apps/APP/tasks/TASK',
    `${KILL} If the task is no longer listed, mesoctl returns 404. A repeated request therefore cannot kill the task's replacement.`,
  ),
  different(
    'GET /v2/tasks',
    'The route accepts the parameters `status` and `status[]`. It also serves the `text/plain` format of older Marathon versions.',
  ),
  different('POST /v2/tasks/delete', `${KILL} mesoctl skips the tasks of pods, and any task that is no longer listed.`),
  supported('GET /v2/groups', 'The route accepts the parameter `embed`.'),
  supported('POST /v2/groups', FORCE),
  different('PUT /v2/groups', 'See `PUT /v2/groups/GROUP`.'),
  supported('DELETE /v2/groups', FORCE),
  different(
    'GET /v2/groups/GROUP',
    'The route accepts the parameter `embed`. Embedding `group.apps.tasks` also embeds `group.apps`. mesoctl stores only groups that have settings, groups that were the target of a POST, and empty groups that a PUT created. Any other group exists only as a prefix in the IDs of its apps and pods. If such a group has no apps or pods, mesoctl returns 404.',
  ),
  supported('POST /v2/groups/GROUP', FORCE),
  different(
    'PUT /v2/groups/GROUP',
    'The route accepts the parameters `force` and `dryRun`. A dry run fails if mesoctl would refuse the real request. However, a running deployment does not make a dry run fail. A request with `scaleBy` never creates a group. A relative `id` in the request names a group below `GROUP`. You can also send the response of a GET request back unchanged.',
  ),
  different(
    'PATCH /v2/groups/GROUP',
    'The request must contain `enforceRole`, so that a misspelled key cannot reset the setting by accident.',
  ),
  different(
    'DELETE /v2/groups/GROUP',
    `${FORCE} If the group already disappeared when its last app was deleted, mesoctl returns 404.`,
  ),
  supported('GET /v2/groups/GROUP/apps', 'The route accepts the parameter `embed`.'),
  different(
    'GET /v2/groups/GROUP/versions',
    'The response lists only the versions that changed something in this group.',
  ),
  supported('GET /v2/groups/GROUP/versions/VERSION', 'The route accepts the parameter `embed`.'),
  different(
    'PUT /v2/groups/GROUP/versions/VERSION',
    'This route rolls the group back to the given version. Marathon has no such route, but python3-marathon calls it.',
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
  supported('DELETE /v2/pods/POD::instances', 'The route accepts the parameter `wipe`.'),
  supported('DELETE /v2/pods/POD::instances/INSTANCE', 'The route accepts the parameter `wipe`.'),
  supported('GET /v2/deployments'),
  different(
    'DELETE /v2/deployments/DEPLOYMENT',
    `${FORCE} If rolling the deployment back would delete persistent volumes, mesoctl returns 409.`,
  ),
  different(
    'GET /v2/queue',
    'The route accepts the parameter `embed`. Because python3-marathon cannot parse the keys `pod` and `role`, mesoctl lists a pod under `app`, and omits the default role `*`. `rejectSummaryLastOffers` and `rejectSummaryLaunchAttempt` both describe the last round of offers. They are empty if no offer was rejected in that round.',
  ),
  supported('DELETE /v2/queue/APP/delay'),
  different(
    'GET /v2/events',
    'The route accepts the parameter `event_type`. Unless you pass `plan-format=light`, each deployment plan includes the fields `original` and `target`, but they are empty.',
  ),
  different('GET /v2/info', '`marathon_config` has only some of the settings, and `zookeeper_config` is empty.'),
  supported('GET /v2/leader'),
  refused(
    'DELETE /v2/leader',
    "You cannot make the scheduler give up leadership through the API. Stop its process instead, and another scheduler takes over. The parameters `backup` and `restore` do not apply, because the masters store the scheduler's state.",
  ),
  different('GET /v2/plugins', 'The list is always empty.'),
  refused(
    'GET /v2/plugins/PLUGIN/PATH',
    'mesoctl returns 404 for every HTTP method. Plugins are JVM classes, which mesoctl cannot load.',
  ),
  different('GET /', 'This route redirects to the web interface of a master.'),
  supported('GET /ping'),
  different('GET /metrics', "The response has the scheduler's gauges, but no metrics of a JVM or of ZooKeeper."),
  different('GET /metrics/prometheus', 'The response has no metrics of a JVM or of ZooKeeper.'),
  refused(
    'GET /config',
    'In Marathon, this route returns the configuration of its JVM libraries, which mesoctl does not have.',
  ),
  refused('GET /logging', "These routes configure Marathon's Logback loggers, which mesoctl does not have."),
  refused('POST /logging', "These routes configure Marathon's Logback loggers, which mesoctl does not have."),
];

const RESPONSE_FIELDS: readonly Row[] = [
  different(
    'app.taskStats',
    'The field is named `taskStats`, which is the name that clients read. Marathon 1.11 writes `tasksStats`.',
  ),
  different(
    'app.tasks',
    "A terminated task is listed only while its persistent volumes remain. Marathon also lists a terminated task during the app's launch delay. To see the last failed task in mesoctl, use `lastTaskFailure`.",
  ),
  different(
    'app.readinessCheckResults',
    'A failing check stays listed after its deployment has ended. If the check does not set `preserveLastResponse`, mesoctl returns `lastResponse` with an empty body, whereas Marathon omits it.',
  ),
  different(
    'task.id',
    'When a task is killed, its replacement gets a new instance ID, unless the task has persistent volumes.',
  ),
  different(
    'task.healthCheckResults',
    'If the app has health checks and the task has no results yet, mesoctl omits this field. An empty list would make load balancers treat the task as healthy. In each result, `instanceId` is the plain instance ID.',
  ),
  different('task.ipAddresses', 'The list is empty for a terminated task.'),
  different(
    'task.servicePorts',
    'mesoctl fills in this field on every route. Marathon fills it in only for `GET /v2/tasks`.',
  ),
  different('group.enforceRole', 'mesoctl omits this field if it is false, because python3-marathon cannot parse it.'),
  different('group.pods', "The status of each pod also has the keys of the pod's definition."),
];

export const EVENTS: readonly Row[] = [
  supported('api_post_event'),
  supported('pod_created_event'),
  supported('pod_updated_event'),
  supported('pod_deleted_event'),
  supported('app_terminated_event'),
  different(
    'group_change_success',
    '`groupId` identifies the most deeply nested group that contains everything named in the request.',
  ),
  different(
    'group_change_failed',
    'mesoctl sends this event for conflicts, such as a running deployment or a dependency cycle. It does not send the event for an invalid definition, an unknown app or an app that already exists.',
  ),
  supported('deployment_info'),
  supported('deployment_step_success'),
  supported('deployment_step_failure'),
  different(
    'deployment_success',
    'mesoctl sends this event even for a request that changes nothing, so a client can safely wait on any deployment ID.',
  ),
  different(
    'deployment_failed',
    'mesoctl does not send this event when a request fails with 409, because such a request creates no deployment.',
  ),
  different(
    'status_update_event',
    "`TASK_KILLING` is sent when the scheduler decides to stop a task, before the task's connections are drained.",
  ),
  different(
    'instance_changed_event',
    'Unlike Marathon, mesoctl does not send a second `Running` event before it kills an instance. mesoctl sends an additional `Scheduled` event before each relaunch.',
  ),
  supported('unknown_instance_terminated_event'),
  supported('add_health_check_event'),
  different(
    'remove_health_check_event',
    'mesoctl sends this event once for each check that a deployment removes. Marathon sends it for each old version of the app.',
  ),
  supported('failed_health_check_event'),
  different(
    'health_status_changed_event',
    "The event reports the combined result of all of an instance's checks, instead of each check separately.",
  ),
  supported('instance_health_changed_event'),
  supported('unhealthy_instance_kill_event'),
  supported('event_stream_attached'),
  supported('event_stream_detached'),
  different('scheduler_registered_event', `${ON_REQUEST} The event has no \`master\` field.`),
  different('scheduler_reregistered_event', `${ON_REQUEST} The event has no \`master\` field.`),
  different('scheduler_disconnected_event', ON_REQUEST),
  refused(
    'framework_message_event',
    'This event is never sent, because the scheduler ignores messages from executors.',
  ),
  refused('subscribe_event', NO_CALLBACKS),
  refused('unsubscribe_event', NO_CALLBACKS),
];

export const sections: readonly Section[] = [
  {
    title: 'Marathon routes',
    introduction:
      'mesoctl returns 404 for an unknown path, whereas Marathon returns 500. mesoctl never refuses a request because of its `Content-Type` or `Accept` header. Most error messages have a different wording.',
    column: 'route',
    rows: ROUTES,
  },
  {
    title: 'Marathon responses',
    introduction: "The following response fields differ from Marathon's.",
    column: 'field',
    rows: RESPONSE_FIELDS,
  },
  { title: 'Marathon events', column: 'event', rows: EVENTS },
];
