/**
 * One local server that acts as every agent of a generated cluster. Its tasks have growing logs and use part of their
 * resources.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { isRejection } from '../../src/base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../src/wire/codec.js';
import * as agent from '../../src/wire/gen/agent.js';
import * as extension from '../../src/wire/gen/mesoctl-agent.js';
import type * as api from '../../src/wire/gen/mesoctl-api.js';
import type * as mesos from '../../src/wire/gen/mesos.js';

const MB = 1024 * 1024;
const LINES_PER_SECOND = 4;
const FIRST_LINES = 2_000;
/** All lines have this length, so that any range of the file can be generated directly. */
const LINE_BYTES = 64;

const LINES: Readonly<Record<string, (second: string, number: number) => string>> = {
  stdout: (time, number) => `${time} cart ${9800 + number} priced in ${(number * 7) % 90} ms`,
  stderr: (time, number) => `${time} WARN  request queue ${(number * 37) % 1300}`,
  log: (time, number) => `{"time":"${time}","level":"info","msg":"launched web.${number}"}`,
};

/** The source of the tasks that the fake agents report. */
export interface StreamTasks {
  live(): Iterable<api.Task>;
  ended(): Iterable<api.Task>;
  /** Finds a task by the container id that `containerIdOf` returns. */
  find(containerId: string): api.Task | undefined;
}

/** Returns the id of a task's container. Each generated task has exactly one. */
export function containerIdOf({ framework_id, task_id }: Pick<api.Task, 'framework_id' | 'task_id'>): string {
  return `${framework_id.value}/${task_id.value}`;
}

export class StreamAgent {
  readonly #startedMs = Date.now();
  readonly #server: Server = createServer((request, response) => void this.#onRequest(request, response));

  private constructor(private readonly tasks: StreamTasks) {}

  static async start(tasks: StreamTasks): Promise<StreamAgent> {
    const own = new StreamAgent(tasks);
    await new Promise<void>((resolve) => own.#server.listen(0, '127.0.0.1', resolve));
    return own;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = [];
    for await (const chunk of request as AsyncIterable<Buffer>) chunks.push(chunk);
    const answer = this.#answerTo(request.url ?? '', Buffer.concat(chunks));
    if (answer === undefined) response.writeHead(404).end('nothing here');
    else response.writeHead(200, { 'Content-Type': 'application/x-protobuf' }).end(answer);
  }

  #answerTo(path: string, body: Buffer): Uint8Array | undefined {
    if (path === '/api/mesoctl/v1') {
      const call = decodeProtobuf(extension.Call, body);
      if (isRejection(call) || call.type !== 'CONTAINER_USAGE') return undefined;
      const task = this.tasks.find(call.container_usage?.container_id.value ?? '');
      return encodeProtobuf(extension.Response, { type: call.type, usage: task === undefined ? [] : usageOver(task) });
    }
    const call = path === '/api/v1' ? decodeProtobuf(agent.Call, body) : undefined;
    const answer = call === undefined || isRejection(call) ? undefined : this.#answer(call);
    return answer && encodeProtobuf(agent.Response, answer);
  }

  #answer({ type, list_files, read_file }: agent.Call): agent.Response | undefined {
    switch (type) {
      case 'LIST_FILES':
        return {
          type,
          list_files: { file_infos: Object.keys(LINES).map((name) => this.#file(`${list_files?.path}/${name}`)) },
        };
      case 'READ_FILE':
        return read_file === undefined ? undefined : this.#read(read_file);
      case 'GET_EXECUTORS': {
        const describe = (tasks: Iterable<api.Task>) =>
          Array.from(tasks, (task) => ({ executor_info: executorOf(task) }));
        const { tasks } = this;
        return {
          type,
          get_executors: { executors: describe(tasks.live()), completed_executors: describe(tasks.ended()) },
        };
      }
      case 'GET_CONTAINERS':
        return { type, get_containers: { containers: [...this.tasks.live()].map((task) => this.#container(task)) } };
      default:
        return undefined;
    }
  }

  get #sizeBytes(): number {
    return LINE_BYTES * (FIRST_LINES + Math.floor((LINES_PER_SECOND * (Date.now() - this.#startedMs)) / 1000));
  }

  #file(path: string): mesos.FileInfo {
    const mtime = { nanoseconds: BigInt(Date.now()) * 1_000_000n };
    return { path, nlink: 1, size: this.#sizeBytes, mtime, mode: 0o100644, uid: 'ops', gid: 'ops' };
  }

  #read({ path, offset, length = 65_536 }: agent.Call_ReadFile): agent.Response | undefined {
    const write = LINES[path.slice(path.lastIndexOf('/') + 1)];
    if (write === undefined) return undefined;
    const size = this.#sizeBytes;
    const from = Math.min(size, Number(offset));
    const end = Math.min(size, from + Math.min(65_536, Number(length)));
    const first = Math.floor(from / LINE_BYTES);
    const lines: string[] = [];
    for (let number = first; number * LINE_BYTES < end; number++) {
      const atMs = this.#startedMs + ((number - FIRST_LINES) * 1000) / LINES_PER_SECOND;
      lines.push(`${write(new Date(atMs).toISOString().slice(11, 23), number).padEnd(LINE_BYTES - 1)}\n`);
    }
    const data = Buffer.from(lines.join('')).subarray(from - first * LINE_BYTES, end - first * LINE_BYTES);
    return { type: 'READ_FILE', read_file: { size, data } };
  }

  #container({ framework_id, resources = {}, task_id }: api.Task): agent.Response_GetContainers_Container {
    const timestamp = Date.now() / 1000;
    const [cpus = 1, memMb = 64] = [resources.cpus, resources.mem_mb];
    return {
      framework_id,
      executor_id: { value: task_id.value },
      executor_name: '',
      container_id: { value: task_id.value },
      resource_statistics: {
        timestamp,
        cpus_user_time_secs: timestamp * cpus * 0.4,
        cpus_system_time_secs: timestamp * cpus * 0.02,
        cpus_limit: cpus,
        mem_total_bytes: Math.round(memMb * MB * (0.6 + 0.05 * Math.sin(timestamp / 10))),
        mem_limit_bytes: memMb * MB,
      },
    };
  }
}

function executorOf({ framework_id, task_id }: api.Task): mesos.ExecutorInfo {
  const variables: mesos.Environment_Variable[] = [
    { name: 'MODE', value: 'fast' },
    { name: 'TOKEN', type: 'SECRET', secret: { type: 'VALUE' } },
  ];
  const command = { shell: true, value: 'bin/serve --port 8000 | tee log', environment: { variables } };
  return { executor_id: task_id, framework_id, source: task_id.value, command };
}

/** Generates usage samples with growing memory, from the task's launch until now or until it terminated. */
function usageOver({ launched_at = 0, resources = {}, since = 0, state }: api.Task): extension.UsagePoint[] {
  const end = state === 'TASK_RUNNING' ? Date.now() / 1000 : since;
  const { cpus = 1, mem_mb = 64 } = resources;
  return Array.from({ length: 60 }, (_, i) => ({
    time: launched_at + ((end - launched_at) * i) / 59,
    ...(i === 0 ? {} : { cpus: cpus * (0.4 + 0.2 * Math.sin(i)) }),
    mem_bytes: Math.round(mem_mb * MB * (i === 0 ? 0.05 : 0.5 + i / 150 + 0.05 * Math.sin(2 * i))),
  }));
}
