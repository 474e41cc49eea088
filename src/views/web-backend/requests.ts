/**
 * Handles one-off requests from browser clients. API calls go to the leader, regardless of which master serves the
 * client. Files are read from the task's agent.
 */

import { z } from 'zod';
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { formatBytes } from '../../base/text/format.js';
import * as master from '../../wire/gen/master.js';
import * as api from '../../wire/gen/mesoctl-api.js';
import { decodeJsonValue, encodeJson } from '../../wire/json/json.js';
import { fetchAppUsage } from '../control/app-usage.js';
import { findEntity } from '../control/find-entity.js';
import { findSandbox } from '../control/sandbox-location.js';
import { buildRelaunchCommandLine } from '../fields/entities/launch-command.js';
import { type TaskFindMatch, taskDetailRecord } from '../fields/entities/task-detail.js';
import type { RelaunchCommandResponse } from '../web/protocol.js';
import { GroupedTaskView } from './grouped-task-view.js';
import { ACCESS_REQUESTS } from './operations/access.js';
import { BACKUP_REQUESTS } from './operations/backups.js';
import { CLUSTER_SETTING_REQUESTS } from './operations/cluster-settings.js';
import { DEFINITION_REQUESTS } from './operations/definitions.js';
import { DRAIN_REQUESTS } from './operations/drain.js';
import { PROJECT_REQUESTS } from './operations/projects.js';
import { SEARCH_REQUESTS } from './operations/search.js';
import { SECRET_REQUESTS } from './operations/secrets.js';
import { fetchTimeline } from './operations/timeline.js';
import { VOLUME_REQUESTS } from './operations/volumes.js';
import { WORKLOAD_REQUESTS } from './operations/workloads.js';
import { names, table, text } from './read-message.js';
import { defineRequest, invalidRequestError } from './request-handler.js';
import { describeTableFields, RowSerializer } from './row-serializer.js';
import { listFiles, readSandboxText } from './sandbox-files.js';
import type { BrowserClientContext } from './subscriptions/subscription.js';
import { fetchUsagePoints, waitForTaskRow } from './subscriptions/task-subscriptions.js';

const MAX_RESPONSE_CHARS = 8 * 1024 * 1024;
/** Timeout for extension API calls. It exceeds the minute for which the leader waits when a master is being added. */
const CALL_TIMEOUT_MS = 75_000;

const apiCall = z.record(z.string(), z.unknown());

const HANDLERS = new Map(
  [
    defineRequest('mesos', { call: apiCall }, async ({ client }, { call }, signal) =>
      toPlainJson(master.Response, await client.call(readCall(master.Call, call), { signal })),
    ),
    defineRequest('mesoctl', { call: apiCall }, async ({ client }, { call }, signal) =>
      toPlainJson(
        api.Response,
        await client.callExtension(readCall(api.Call, call), { signal, timeoutMs: CALL_TIMEOUT_MS }),
      ),
    ),
    defineRequest('timeline', { at: z.number().min(0).optional() }, (context, { at }, signal) =>
      fetchTimeline(context, at, signal),
    ),
    defineRequest('detail', { table: z.literal('tasks'), key: text }, async (context, request, signal) => {
      const match = await findEntity(context.client, request, signal);
      return { ...taskDetailRecord(match as TaskFindMatch, context.model.masterTime(context.clock.unixMs())) };
    }),
    defineRequest('fields', { table }, (_, request) => describeTableFields(request.table)),
    defineRequest('members', { fold: text, filter: text }, membersOf),
    defineRequest('usage', { task: text }, (context, { task }, signal) => fetchUsagePoints(context, task, signal)),
    defineRequest('appUsage', { tasks: names }, (context, { tasks }, signal) => fetchAppUsage(context, tasks, signal)),
    defineRequest('launch', { task: text }, (context, { task }, signal) =>
      fetchRelaunchCommandLine(context, task, signal),
    ),
    defineRequest('files', { task: text, path: text }, listFiles),
    defineRequest('read', { task: text, path: text, offset: z.int().min(-1) }, readSandboxText),
    ...CLUSTER_SETTING_REQUESTS,
    ...DEFINITION_REQUESTS,
    ...PROJECT_REQUESTS,
    ...SECRET_REQUESTS,
    ...VOLUME_REQUESTS,
    ...BACKUP_REQUESTS,
    ...WORKLOAD_REQUESTS,
    ...ACCESS_REQUESTS,
    ...DRAIN_REQUESTS,
    ...SEARCH_REQUESTS,
  ].map((handler) => [handler.name, handler]),
);

/** Executes a browser request and resolves to its result. Rejects with a MesoError or the signal's abort reason. */
export async function handleBrowserRequest(
  context: BrowserClientContext,
  request: { readonly ask: string },
  signal: AbortSignal,
): Promise<unknown> {
  const handler = HANDLERS.get(request.ask);
  if (handler === undefined) throw invalidRequestError();
  return await handler.handle(context, request, signal);
}

function membersOf(
  { views }: BrowserClientContext,
  { filter, fold }: { readonly filter: string; readonly fold: string },
) {
  const shared = views.acquire('tasks', undefined, filter);
  const writer = new RowSerializer('tasks', { columns: ['state'] });
  const members = new GroupedTaskView(shared.view).membersOf(fold).map((row) => writer.write(row));
  shared.release();
  return members;
}

/** Decodes an API call from JSON. Rejects SUBSCRIBE, which returns a stream instead of a single response. */
function readCall<Call extends { readonly type?: string | undefined }>(
  type: Parameters<typeof decodeJsonValue<Call>>[0],
  value: unknown,
): Call {
  const call = decodeJsonValue(type, value);
  if (isRejection(call)) throw new MesoError('BAD_INPUT', call.message);
  if (call.type === 'SUBSCRIBE')
    throw new MesoError('BAD_INPUT', 'SUBSCRIBE cannot be sent as a request; open a subscription instead');
  return call;
}

/** Converts a response to plain JSON. Throws OVERLOADED if it is too large for a page; use the API directly then. */
function toPlainJson<Response extends object>(
  type: Parameters<typeof encodeJson<Response>>[0],
  response: Response,
): Response {
  if (Object.keys(response).length === 0) return response;
  const json = encodeJson(type, response);
  if (json.length > MAX_RESPONSE_CHARS)
    throw new MesoError('OVERLOADED', `the response is too large for the web UI (${formatBytes(json.length)})`);
  return JSON.parse(json) as Response;
}

/**
 * Returns the command line that relaunches a task. Only the agent knows what a command task runs, and it reports that
 * through the standard GET_EXECUTORS call. Throws NOT_FOUND if the task is unknown or uses a custom executor.
 */
async function fetchRelaunchCommandLine(
  context: BrowserClientContext,
  key: string,
  signal: AbortSignal,
): Promise<RelaunchCommandResponse> {
  await waitForTaskRow(context, key, signal);
  const row = context.model.tables.tasks.get(key);
  const { task_detail } = await findEntity(context.client, { table: 'tasks', key }, signal);
  if (row === undefined || task_detail === undefined) throw new MesoError('NOT_FOUND', 'task not found');
  const client = context.connect(findSandbox(context.model, row).agent);
  try {
    const { get_executors } = await client.call({ type: 'GET_EXECUTORS' }, signal);
    const all = [...(get_executors?.executors ?? []), ...(get_executors?.completed_executors ?? [])];
    const { framework_id, role = '*', task_id } = row.task;
    const own = all.find(
      ({ executor_info: one }) =>
        one.framework_id?.value === framework_id.value &&
        one.executor_id.value === task_id.value &&
        one.source === task_id.value,
    )?.executor_info;
    if (own?.command === undefined) throw new MesoError('NOT_FOUND', "the agent has no record of the task's command");
    const { text: command, ...rest } = buildRelaunchCommandLine(
      { ...task_detail, container: own.container },
      own.command,
      role,
    );
    return { command, ...rest };
  } finally {
    client.close();
  }
}
