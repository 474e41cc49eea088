/**
 * Handles one-off requests from browser clients. API calls go to the leader, regardless of which master serves the
 * client. Files are read from the task's agent.
 */

import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { formatBytes } from '../../base/text/format.js';
import { findServicesClient } from '../../services/api/connection/find-client.js';
import * as master from '../../wire/gen/master.js';
import * as api from '../../wire/gen/mesoctl-api.js';
import { decodeJsonValue, encodeJson } from '../../wire/json/json.js';
import { fetchAppUsage } from '../control/app-usage.js';
import { changeApp, changeJob, changeProject } from '../control/change-services.js';
import { findEntity } from '../control/find-entity.js';
import { findSandbox } from '../control/sandbox-location.js';
import { buildRelaunchCommandLine } from '../fields/entities/launch-command.js';
import { type TaskFindMatch, taskDetailRecord } from '../fields/entities/task-detail.js';
import type { RelaunchCommandResponse } from '../web/protocol.js';
import { GroupedTaskView } from './grouped-task-view.js';
import { changeQuota, changeSchedule } from './operations/cluster-settings.js';
import { deployDefinition, fetchDefinition } from './operations/definitions.js';
import { deleteSecret, setSecret } from './operations/secrets.js';
import { fetchTimeline } from './operations/timeline.js';
import { deleteVolume } from './operations/volumes.js';
import type { ValidatedBrowserRequest } from './read-message.js';
import { describeTableFields, RowSerializer } from './row-serializer.js';
import { listFiles, readSandboxText } from './sandbox-files.js';
import type { BrowserClientContext } from './subscriptions/subscription.js';
import { fetchUsagePoints, waitForTaskRow } from './subscriptions/task-subscriptions.js';

const MAX_RESPONSE_CHARS = 8 * 1024 * 1024;
/** Timeout for extension API calls. It exceeds the minute for which the leader waits when a master is being added. */
const CALL_TIMEOUT_MS = 75_000;

/** Executes a browser request and resolves to its result. Rejects with a MesoError or the signal's abort reason. */
export async function handleBrowserRequest(
  context: BrowserClientContext,
  request: ValidatedBrowserRequest,
  signal: AbortSignal,
): Promise<unknown> {
  switch (request.ask) {
    case 'mesos': {
      const call = readCall(master.Call, request.call);
      return toPlainJson(master.Response, await context.client.call(call, { signal }));
    }
    case 'mesoctl': {
      const call = readCall(api.Call, request.call);
      return toPlainJson(
        api.Response,
        await context.client.callExtension(call, { signal, timeoutMs: CALL_TIMEOUT_MS }),
      );
    }
    case 'timeline':
      return await fetchTimeline(context, request.at, signal);
    case 'detail': {
      const match = await findEntity(context.client, request, signal);
      return taskDetailRecord(match as TaskFindMatch, context.model.masterTime(context.clock.unixMs()));
    }
    case 'fields':
      return describeTableFields(request.table);
    case 'members':
      return membersOf(context, request);
    case 'usage':
      return await fetchUsagePoints(context, request.task, signal);
    case 'appUsage':
      return await fetchAppUsage(context, request.tasks, signal);
    case 'launch':
      return await fetchRelaunchCommandLine(context, request.task, signal);
    case 'files':
      return await listFiles(context, request, signal);
    case 'read':
      return await readSandboxText(context, request, signal);
    case 'definition':
      return await fetchDefinition(context, request);
    case 'deploy':
      return await deployDefinition(context, request);
    case 'setSecret':
      return await setSecret(context, request);
    case 'deleteSecret':
      return await deleteSecret(context, request);
    case 'deleteVolume':
      return await deleteVolume(context, request);
    case 'changeSchedule':
      await changeSchedule(context, request);
      return {};
    case 'changeQuota':
      await changeQuota(context, request);
      return {};
    case 'changeProject':
      await changeProject(await findServicesClient(context, signal), request, signal);
      return {};
    case 'changeApp':
      return { warnings: await changeApp(await findServicesClient(context, signal), request, signal) };
    case 'changeJob':
      await changeJob(await findServicesClient(context, signal), request, signal);
      return {};
  }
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
): unknown {
  if (Object.keys(response).length === 0) return {};
  const text = encodeJson(type, response);
  if (text.length > MAX_RESPONSE_CHARS)
    throw new MesoError('OVERLOADED', `the response is too large for the web UI (${formatBytes(text.length)})`);
  return JSON.parse(text);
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
    const { text, ...rest } = buildRelaunchCommandLine({ ...task_detail, container: own.container }, own.command, role);
    return { command: text, ...rest };
  } finally {
    client.close();
  }
}
