/** Routes that list and kill the tasks of apps, optionally scaling down. */

import { BodyPart } from '../../../http/body-parts.js';
import type { App } from '../../records/apps.js';
import { type Instance, taskIdOf } from '../../records/instances.js';
import { instanceIdPrefix, isWithinGroup } from '../../spec/app-id.js';
import { servicePortsOf } from '../../spec/network/service-ports.js';
import type { ApiRequest } from '../api-request.js';
import { change, replyToChangeResult } from '../change.js';
import { forEachInTimeSlices, toJsonArrayInTimeSlices } from '../in-slices.js';
import { appNotFoundReply, ErrorReply, invalidFieldReply, isErrorReply, jsonReply, type Reply } from '../reply.js';
import { appsOf } from './app-list.js';
import { findApp } from './apps.js';
import { groupNotFoundReply, hasEverExisted } from './groups.js';
import { type ListedTask, listCurrentAndReservedTasks } from './listed-tasks.js';
import { mustStreamTasks, streamTasks } from './streamed-tasks.js';
import { marathonTaskState, writeTask } from './task-json.js';

const AROUND = { before: '{"tasks":[', after: ']}' };
const STATES = new Map([
  ['running', 'TASK_RUNNING'],
  ['staging', 'TASK_STAGING'],
]);

export async function listTasks(request: ApiRequest): Promise<Reply> {
  const { exchange, query, permissions, services } = request;
  const apps = appsOf(services.view).filter(({ spec }) => permissions.maySee(spec));
  // Legacy plain-text format for load balancers.
  if (/^text\/plain\b/.test(exchange.header('accept') ?? '')) {
    const body: BodyPart[] = [];
    await forEachInTimeSlices(apps, (app) =>
      body.push(BodyPart.of(writeLines(app, services.view.instancesOf(app.spec.id)))),
    );
    return { status: 200, contentType: 'text/plain', body };
  }
  const wanted = [...query.getAll('status'), ...query.getAll('status[]')].flatMap(
    (status) => STATES.get(status.toLowerCase()) ?? [],
  );
  const isWanted = ({ instance }: ListedTask) => wanted.length === 0 || wanted.includes(marathonTaskState(instance));
  return tasksReply(request, apps, isWanted);
}

async function tasksReply(
  { services: { view } }: ApiRequest,
  apps: readonly App[],
  isWanted = (_task: ListedTask) => true,
): Promise<Reply> {
  if (mustStreamTasks(view))
    return {
      status: 200,
      body: [BodyPart.of(AROUND.before), streamTasks(view, apps, isWanted), BodyPart.of(AROUND.after)],
    };
  const tasksOf = (app: App) => listCurrentAndReservedTasks(view, app).filter(isWanted).map(writeTask);
  return { status: 200, body: await toJsonArrayInTimeSlices(apps, tasksOf, AROUND) };
}

/** Lists the tasks of an app, or of all apps in a group for `/group/*`. */
export async function listAppTasks(request: ApiRequest, id: string): Promise<Reply> {
  const { permissions, services } = request;
  const group = /^(.*)\/\*$/.exec(id)?.[1];
  const app = findApp(request, id);
  if (group === undefined && app === undefined) return appNotFoundReply(id);
  if (group !== undefined && !hasEverExisted(request, group || '/')) return groupNotFoundReply(group);
  const apps =
    app === undefined
      ? appsOf(services.view).filter(({ spec }) => isWithinGroup(spec.id, group || '/') && permissions.maySee(spec))
      : [app];
  return tasksReply(request, apps);
}

export function killAppTasks(request: ApiRequest, id: string): Promise<Reply> {
  const host = request.query.get('host') ?? '*';
  return kill(
    request,
    (tasks) => jsonReply({ tasks }),
    () => {
      const app = findApp(request, id);
      if (app === undefined) return appNotFoundReply(id);
      return listCurrentAndReservedTasks(request.services.view, app).filter(
        ({ place }) => host === '*' || place.host === host,
      );
    },
  );
}

export function killTask(request: ApiRequest, id: string, taskId: string): Promise<Reply> {
  return kill(
    request,
    ([task]) => jsonReply({ task }),
    () => {
      // go-marathon derives the app id from the task id using an obsolete format, so fall back to the task id.
      const app = findApp(request, id) ?? appOfTask(request, taskId);
      if (app === undefined) return appNotFoundReply(id);
      const found = listCurrentAndReservedTasks(request.services.view, app).find((candidate) =>
        isTask(candidate, taskId),
      );
      return found === undefined ? new ErrorReply(404, `Task '${taskId}' does not exist`) : [found];
    },
  );
}

/** Kills the listed tasks. Unknown ids are ignored, because another client may have killed them already. */
export async function killTasks(request: ApiRequest): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const ids: unknown = fields.ids;
  if (!Array.isArray(ids) || !ids.every((id) => typeof id === 'string'))
    return invalidFieldReply('Invalid JSON', '/ids', 'error.expected.jsarray');
  const bad = ids.find((id) => !/^[\w.-]+\.[\w-]+/.test(id));
  if (bad !== undefined) return new ErrorReply(400, `Task id '${bad}' is invalid`);
  const wanted = new Set<string>(ids);
  const prefixes = new Set(ids.map((id) => id.split('.instance-')[0]));
  return kill(
    request,
    (tasks) => jsonReply({ tasks }),
    () =>
      appsOf(request.services.view)
        .filter(
          ({ spec }) =>
            prefixes.has(instanceIdPrefix(spec.id).split('.instance-')[0]) && request.permissions.maySee(spec),
        )
        .flatMap((app) => listCurrentAndReservedTasks(request.services.view, app))
        .filter(({ instance }) => wanted.has(taskIdOf(instance)) || wanted.has(instance.id)),
  );
}

async function kill(
  request: ApiRequest,
  write: (tasks: readonly object[]) => Reply,
  find: () => readonly ListedTask[] | ErrorReply,
): Promise<Reply> {
  const [force, scale, wipe] = [request.flag('force'), request.flag('scale'), request.flag('wipe')];
  if (scale && wipe) return new ErrorReply(400, 'You cannot use scale and wipe at the same time.');
  let killed: readonly object[] = [];
  return change(
    request,
    () => {
      const found = find();
      if (isErrorReply(found)) return found;
      killed = found.map(writeTask);
      return { type: 'kill', instances: instancesToKill(found, wipe), scale, wipe, force };
    },
    (answer) => (answer.type === 'done' ? write(killed) : replyToChangeResult(answer)),
  );
}

/** Returns the ids of the instances to kill. Terminated tasks are included only to wipe their volumes. */
export function instancesToKill(tasks: readonly ListedTask[], wipe: boolean): readonly string[] {
  return tasks.filter(({ terminalState }) => wipe || terminalState === undefined).map(({ instance }) => instance.id);
}

function appOfTask(request: ApiRequest, taskId: string): App | undefined {
  const prefix = taskId.split('.instance-')[0];
  return appsOf(request.services.view).find(
    ({ spec }) => instanceIdPrefix(spec.id) === prefix && request.permissions.maySee(spec),
  );
}

function isTask({ instance }: ListedTask, taskId: string): boolean {
  return taskIdOf(instance) === taskId || instance.id === taskId;
}

/** Formats one line per service port: the app, the port, and the task endpoints. */
function writeLines({ spec }: App, instances: ReadonlyMap<string, Instance>): string {
  const running = [...instances.values()].filter((instance) => marathonTaskState(instance) === 'TASK_RUNNING');
  const name = instanceIdPrefix(spec.id);
  const ports = servicePortsOf(spec);
  if (ports.length === 0) return `${[name, ' ', ...running.map(({ place }) => place?.host)].join('\t')}\n`;
  return ports
    .map(
      (port, at) =>
        `${[name, port, ...running.map(({ place }) => `${place?.host}:${place?.ports[at] ?? 0}`)].join('\t')}\n`,
    )
    .join('');
}
