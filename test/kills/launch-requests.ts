/**
 * Pure functions that build the launch operations of a sequence. Each task writes a log (task.sh), and runs alone,
 * under the test executor, or in a group.
 */
import { fileURLToPath } from 'node:url';
import { type Json, scalars } from '../harness/api.mjs';
import type { Plan } from './plan.js';
import { makeVolume, volumeOf } from './volumes.js';

const TASK_SCRIPT = fileURLToPath(new URL('task.sh', import.meta.url));
const EXECUTOR = fileURLToPath(new URL('../../examples/javascript/many-tasks-executor.mjs', import.meta.url));
/** Longer than any wait in the test. */
const FOR_EVER_S = 1_000;
const CONTAINER = { type: 'DOCKER', docker: { image: 'test', network: 'HOST' } };
/** The delay between a task's last log line and its exit, so that a fault can hit in between. */
const LINGERS_S = 0.01;

/** Builds the operations for an offer from the given agent. */
export type LaunchRequest = (agentId: Json) => readonly Json[];

export interface LaunchContext {
  /** Returns the log path of a task, or of an executor process if `ofProgram` is set. */
  taskLog(id: string, ofProgram?: boolean): string;
  /** The URL of a server that responds to any file name. */
  readonly filesUrl: string;
}

/** The tasks of a sequence are named after it. */
export function taskIdsOf(name: string, { kind }: Plan): readonly string[] {
  return kind === 'command' || kind === 'docker' ? [`${name}.1`] : [`${name}.1`, `${name}.2`];
}

/** Returns the orders of a sequence, which are sent sequentially. */
export function launchRequestsOf(name: string, plan: Plan, around: LaunchContext): readonly LaunchRequest[] {
  const tasks = taskIdsOf(name, plan).map((taskId) => taskOf(name, taskId, plan, around));
  if (plan.kind === 'group') {
    const executor = {
      type: 'DEFAULT',
      executor_id: { value: name },
      resources: scalars({ cpus: 0.1, mem: 32, disk: 1 }),
    };
    const on = (agent_id: Json) => ({ executor, task_group: { tasks: tasks.map((task) => ({ agent_id, ...task })) } });
    return [(agentId) => [{ type: 'LAUNCH_GROUP', launch_group: on(agentId) }]];
  }
  return tasks.map((task) => (agent_id) => [
    ...(plan.hasVolume ? makeVolume(name) : []),
    { type: 'LAUNCH', launch: { task_infos: [{ agent_id, ...task }] } },
  ]);
}

function taskOf(name: string, taskId: string, plan: Plan, around: LaunchContext): Json {
  const command = commandOf(taskId, plan, around);
  const resources = [...scalars({ cpus: 0.1, mem: 32 }), ...(plan.hasVolume ? [volumeOf(name)] : [])];
  const task = { name: taskId, task_id: { value: taskId }, resources };
  if (plan.kind === 'executor')
    return { ...task, executor: executorOf(name, around), data: Buffer.from(command).toString('base64') };
  if (plan.kind === 'docker') return { ...task, command: { value: command }, container: CONTAINER };
  const uris = plan.fetches ? [{ value: `${around.filesUrl}/${taskId}`, extract: false }] : [];
  return { ...task, command: { value: command, uris } };
}

function commandOf(
  taskId: string,
  { isKilled, durationMs, status, shutdownMs }: Plan,
  { taskLog }: LaunchContext,
): string {
  const seconds = [isKilled ? FOR_EVER_S : durationMs / 1000, status, shutdownMs / 1000, LINGERS_S];
  return `exec sh ${TASK_SCRIPT} ${taskLog(taskId)} ${seconds.join(' ')}`;
}

/** Returns the executor info. The executor's output goes to its log. */
function executorOf(name: string, { taskLog }: LaunchContext): Json {
  return {
    executor_id: { value: name },
    type: 'CUSTOM',
    name,
    command: {
      value: `echo begin >>${taskLog(name, true)}; exec ${process.execPath} ${EXECUTOR} >>${taskLog(name, true)} 2>&1`,
    },
    resources: scalars({ cpus: 0.1, mem: 64 }),
  };
}
