/** `GET logs/TASK`. It calls the masters and the agent with the caller's credentials, so that their rules apply. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { type AgentClient, sandboxPath } from '../../../client/agent-client.js';
import { createAgentClient } from '../../../client/agent-endpoint.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { findAgentAddress } from '../../../client/relocating-agent-client.js';
import { BodyPart } from '../../../http/body-parts.js';
import { isTerminal } from '../../../wire/task-state.js';
import type { logHeaders } from '../../api/resources.js';
import type { ApiRequest } from '../api-request.js';
import { locateTask, type TaskLocation } from './locate-task.js';
import { defineRoute } from './route.js';
import { countWaits, longPoll } from './waits.js';

const BYTES = 'application/octet-stream';
/**
 * Timeout for the calls to the masters and the agent, excluding the long-poll wait. It is shorter than the timeout of a
 * standby scheduler that forwards the request.
 */
const READ_TIMEOUT_MS = 15_000;
const MIN_POLL_MS = 200;
/**
 * Each waiting request adds this much to the poll interval, so that all of them together make at most 200 calls a
 * second.
 */
const POLL_MS_PER_WAIT = 5;
/**
 * Statuses that mean READ_OUTPUT is unavailable: agents before 0.2.0+142d5a1 lack the call, and agents of that release
 * refuse it without attach permission.
 */
const UNAVAILABLE_STATUSES: readonly unknown[] = [400, 403, 404, 501];

interface LogPart {
  /** The byte offset of `data` from the start of the output, including rotated files. */
  readonly offset: number;
  readonly data: Uint8Array;
  /** The size of all output so far. */
  readonly sizeBytes: number;
}

export const LOG_ROUTE = defineRoute(
  'readLog',
  async (request, { name, query: { offset, stream, wait: waitMs = 0 }, server }) => {
    const authorization = request.exchange.header('authorization');
    const access = { authorities: server.authorities?.(), authorization: () => authorization };
    // A read without `wait` also counts towards the limit on waiting requests, because it holds connections and a
    // buffer.
    const part = await longPoll(request, { server, waitMs }, async (over) => {
      const reader = new TaskLogReader(request, new OperatorClient({ masters: server.masters, access }), name);
      try {
        for (;;) {
          const read = await reader.read(stream, offset);
          if (read.data.length > 0 || read.isEnd) return read;
          await pause(Math.max(MIN_POLL_MS, POLL_MS_PER_WAIT * countWaits(request.services)), over);
          if (over.aborted) return read;
        }
      } finally {
        reader.close();
      }
    });
    const headers = {
      'Mesoctl-Offset': String(part.offset),
      'Mesoctl-Next-Offset': String(part.offset + part.data.length),
      'Mesoctl-End': String(part.isEnd),
    } satisfies Record<keyof typeof logHeaders.shape, string>;
    // Also set Content-Type in `headers`, so that it is sent even with an empty body. Generated clients expect it.
    return {
      status: 200,
      contentType: BYTES,
      body: [BodyPart.of(part.data)],
      headers: { ...headers, 'Content-Type': BYTES },
    };
  },
);

/** Reads one task's output for one request, and keeps its connections between polls. */
class TaskLogReader {
  /**
   * Agent clients by agent id. The task's agent can change between polls: if its launch is not accepted, it is placed
   * again under the same task id.
   */
  readonly #agents = new Map<string, AgentClient>();

  constructor(
    private readonly request: ApiRequest,
    private readonly masters: OperatorClient,
    private readonly taskId: string,
  ) {}

  async read(stream: string, offset: number): Promise<LogPart & { readonly isEnd: boolean }> {
    const signal = AbortSignal.timeout(READ_TIMEOUT_MS);
    try {
      // Check for termination before reading, so that no output can follow a response that reports the end of the log.
      const task = await this.#locate(signal);
      const part = (await this.#readPart(task, { stream, offset, signal })) ?? {
        offset,
        data: new Uint8Array(),
        sizeBytes: 0,
      };
      return { ...part, isEnd: task.hasEnded && part.offset + part.data.length >= part.sizeBytes };
    } catch (error) {
      throw this.#explain(signal.aborted ? new MesoError('TIMEOUT', 'the request timed out') : error);
    }
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.close();
    this.masters.close();
  }

  /**
   * Locates the task, or throws NOT_FOUND. Falls back on the leading master, which retains more ended tasks than the
   * scheduler.
   */
  async #locate(signal: AbortSignal): Promise<TaskLocation> {
    const { masters, request, taskId } = this;
    const location = locateTask(request, taskId);
    const frameworkId = request.services.view.framework.id;
    if (location?.isKnown === true) return location;
    if (location !== undefined && frameworkId !== undefined) {
      const query = { kind: 'TASKS', reference: taskId, framework_id: { value: frameworkId } } as const;
      const { matches = [] } = await masters.find(query, { signal });
      const task = matches.find((match) => match.task?.task_id.value === taskId)?.task;
      if (task !== undefined) return { ...location, agentId: task.agent_id?.value, hasEnded: isTerminal(task.state) };
    }
    return this.#locateInOtherFrameworks(signal);
  }

  /** If several frameworks have used the id, returns the live task, or else the newest. */
  async #locateInOtherFrameworks(signal: AbortSignal): Promise<TaskLocation> {
    const { masters, request, taskId } = this;
    const { matches = [] } = await masters.find({ kind: 'TASKS', reference: taskId }, { signal });
    const [task, other] = matches
      .flatMap((match) => (match.task?.task_id.value === taskId ? [match.task] : []))
      .filter(({ framework_id }) => framework_id.value !== request.services.view.framework.id);
    if (task === undefined) throw new MesoError('NOT_FOUND', 'no app, run or framework has this task');
    if (other !== undefined && !isTerminal(other.state))
      throw new MesoError('REFUSED', 'several frameworks run a task with this id. Use mesoctl task logs --framework');
    return {
      isKnown: true,
      agentId: task.agent_id?.value,
      hasEnded: isTerminal(task.state),
      frameworkId: task.framework_id.value,
      executorId: task.executor_id?.value ?? taskId,
      isInPod: task.in_group === true,
    };
  }

  /** Reads output from the task's agent. Returns undefined if the task has no sandbox yet, or has never been placed. */
  async #readPart(
    { agentId, executorId, frameworkId = this.request.services.view.framework.id, hasEnded, isInPod }: TaskLocation,
    read: OutputRead,
  ): Promise<LogPart | undefined> {
    const { masters, taskId } = this;
    if (agentId === undefined) return undefined;
    let agent = this.#agents.get(agentId);
    if (agent === undefined) {
      const address = await findAgentAddress(masters, agentId, read.signal);
      if (address === undefined)
        throw new MesoError('AGENT_UNREACHABLE', `its agent ${agentId} is not registered with the masters`);
      agent = createAgentClient(masters, { ...address, agentId });
      this.#agents.set(agentId, agent);
    }
    const sandbox = sandboxPath(frameworkId ?? '', executorId, isInPod ? taskId : undefined);
    try {
      return await readOutput(agent, sandbox, read);
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
      if (hasEnded) throw new MesoError('NOT_FOUND', 'the task never started, or its agent has deleted its sandbox');
      return undefined;
    }
  }

  /**
   * Adds the task id to the error message. Maps unexpected codes to AGENT_UNREACHABLE, so that an agent failure does
   * not look like a bad request.
   */
  #explain(error: unknown): unknown {
    if (!(error instanceof MesoError)) return error;
    const kept = ['NOT_FOUND', 'NOT_ALLOWED', 'REFUSED', 'NO_LEADER', 'NO_MASTER'].includes(error.code);
    const message = `Cannot read the output of task '${this.taskId}': ${getErrorMessage(error)}`;
    return new MesoError(kept ? error.code : 'AGENT_UNREACHABLE', message, { cause: error });
  }
}

interface OutputRead {
  readonly stream: string;
  readonly offset: number;
  readonly signal: AbortSignal;
}

/** Reads a chunk of stdout or stderr from `offset`. Throws NOT_FOUND if the sandbox does not exist. */
async function readOutput(
  agent: AgentClient,
  sandbox: string,
  { offset, signal, stream }: OutputRead,
): Promise<LogPart> {
  const path = `${sandbox}/${stream}`;
  try {
    const read_output = { path, offset, peek: true };
    const { output } = await agent.callExtension({ type: 'READ_OUTPUT', read_output }, signal);
    if (output === undefined) throw new MesoError('PROTOCOL', 'the response to READ_OUTPUT has no output');
    const part = { offset: Number(output.offset), data: output.data, sizeBytes: Number(output.size) };
    // If rotation has deleted the requested range, the response is empty and has the first retained offset. Read again
    // from there.
    if (part.data.length > 0 || part.offset <= offset) return part;
    return await readOutput(agent, sandbox, { offset: part.offset, signal, stream });
  } catch (error) {
    if (!(error instanceof MesoError) || !UNAVAILABLE_STATUSES.includes(error.details.status)) throw error;
  }
  // Fall back to reading the log file directly. Its offsets match those of the whole output only until the first
  // rotation.
  const part = await agent.readFile(path, offset, undefined, signal);
  const files = await agent.listFiles(sandbox, signal);
  if (files.some((file) => file.path.endsWith(`/${stream}.1`) || file.path.endsWith(`/${stream}.truncated`)))
    throw new MesoError(
      'REFUSED',
      'the log has been rotated, and its agent cannot read it by offset. Upgrade the agent to 0.3.0, or use mesoctl task logs',
    );
  return { ...part, offset };
}
