/**
 * Handles one-off requests from browser clients. API calls go to the leader, regardless of which master serves the
 * client. Files are read from the task's agent.
 */
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { formatBytes } from '../../base/text/format.js';
import { reachServices } from '../../services/client/reach-services.js';
import * as master from '../../wire/gen/master.js';
import * as api from '../../wire/gen/mesoctl-api.js';
import { decodeJsonValue, encodeJson } from '../../wire/json.js';
import { changeApp, changeJob } from '../control/change-services.js';
import { findThing } from '../control/find-thing.js';
import { explain } from '../control/reasons.js';
import { type AgentMatch, agentDetailRecord } from '../facts/agent-detail.js';
import { type FrameworkMatch, frameworkDetailRecord } from '../facts/framework-detail.js';
import { type TaskMatch, taskDetailRecord } from '../facts/task-detail.js';
import { launchOf } from './launch-again.js';
import type { TabWorld } from './live-part.js';
import { OneThing } from './one-thing.js';
import type { KnownQuestion } from './read-message.js';
import { fieldHeads, RowWriter } from './row-writer.js';
import { listFiles, readText } from './sandbox-files.js';
import { TaskFolds } from './task-folds.js';
import { usageOver } from './task-parts.js';

const MOST_ANSWER_CHARS = 8 * 1024 * 1024;
/** Timeout for extension API calls. It exceeds the minute for which the leader waits when a master is being added. */
const PATIENCE_MS = 75_000;

/** Executes a browser request and resolves to its result. Rejects with a MesoError or the signal's abort reason. */
export async function answer(world: TabWorld, question: KnownQuestion, signal: AbortSignal): Promise<unknown> {
  switch (question.ask) {
    case 'mesos': {
      const call = readCall(master.Call, question.call);
      return plain(master.Response, await world.client.call(call, { signal }));
    }
    case 'mesoctl': {
      const call = readCall(api.Call, question.call);
      return plain(api.Response, await world.client.callExtension(call, { signal, timeoutMs: PATIENCE_MS }));
    }
    case 'explain': {
      const now = world.model.masterTime(world.clock.unixMs());
      return await explain(world.model, { table: question.table, key: question.key, now }, world.client);
    }
    case 'detail':
      return await detail(world, question, signal);
    case 'fields':
      return fieldHeads(question.table);
    case 'members':
      return membersOf(world, question);
    case 'usage':
      return await usageOver(world, question.task, signal);
    case 'launch':
      return await launchOf(world, question.task, signal);
    case 'files':
      return await listFiles(world, question, signal);
    case 'read':
      return await readText(world, question, signal);
    case 'changeApp':
      await changeApp(await reachServices(world, signal), question, signal);
      return {};
    case 'changeJob':
      await changeJob(await reachServices(world, signal), question, signal);
      return {};
  }
}

function membersOf({ views }: TabWorld, { filter, fold }: { readonly filter: string; readonly fold: string }) {
  const picture = views.take('tasks', undefined, filter);
  const writer = new RowWriter('tasks', { columns: ['state'] });
  const members = new TaskFolds(picture.view).membersOf(fold).map((row) => writer.write(row));
  picture.release();
  return members;
}

/** Decodes an API call from JSON. Rejects SUBSCRIBE, which returns a stream instead of a single response. */
function readCall<Call extends { readonly type?: string | undefined }>(
  type: Parameters<typeof decodeJsonValue<Call>>[0],
  value: unknown,
): Call {
  const call = decodeJsonValue(type, value);
  if (isRejection(call)) throw new MesoError('BAD_INPUT', call.message);
  if (call.type === 'SUBSCRIBE') throw new MesoError('BAD_INPUT', 'SUBSCRIBE is no question: open a part');
  return call;
}

/** Converts a response to plain JSON. Throws OVERLOADED if it is too large for a page; use the API directly then. */
function plain<Response extends object>(type: Parameters<typeof encodeJson<Response>>[0], response: Response): unknown {
  if (Object.keys(response).length === 0) return {};
  const text = encodeJson(type, response);
  if (text.length > MOST_ANSWER_CHARS)
    throw new MesoError('OVERLOADED', `the answer has ${formatBytes(text.length)}, too much for a page`);
  return JSON.parse(text);
}

async function detail(
  { client, clock, model }: TabWorld,
  subject: { readonly table: 'agents' | 'frameworks' | 'tasks' | 'offers' | 'roles'; readonly key: string },
  signal: AbortSignal,
): Promise<unknown> {
  const { table, key } = subject;
  const now = model.masterTime(clock.unixMs());
  const match = await findThing(client, subject, signal);
  if (table === 'tasks') return taskDetailRecord(match as TaskMatch, now);
  if (table === 'agents') return agentDetailRecord(match as AgentMatch);
  if (table === 'frameworks')
    return frameworkDetailRecord(match as FrameworkMatch, model.tables.frameworks.get(key)?.oldestOfferAt);
  const { row } = new OneThing(model, table, key).value() as { readonly row: { readonly facts: object } | null };
  return row?.facts ?? {};
}
