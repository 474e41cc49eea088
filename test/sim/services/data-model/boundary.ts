/** Everything through which a command reaches the outside. `load-model.ts` links these methods into the product. */
import { Readable } from 'node:stream';
import { assertPresent } from '../../../../src/base/assert.js';
import { MesoError } from '../../../../src/base/error.js';
import type { HttpRequest, HttpResponse } from '../../../../src/client/http-request.js';
import { joinParts } from '../../../../src/http/body-parts.js';
import type { Exchange } from '../../../../src/http/exchange.js';
import { ANONYMOUS_CALLER } from '../../../../src/security/caller.js';
import { ALLOW_ALL_APPROVER } from '../../../../src/security/rules/approver.js';
import type { SchedulerRequest } from '../../../../src/services/api/connection/scheduler-connection.js';
import { parseChangeWarnings } from '../../../../src/services/api/headers.js';
import { readServicesError } from '../../../../src/services/api/services-error.js';
import { Permissions } from '../../../../src/services/auth/permissions.js';
import { ApiRequest } from '../../../../src/services/http/api-request.js';
import { handleExtensionRequest } from '../../../../src/services/http/extension/extension-api.js';
import { AppJsonCache } from '../../../../src/services/http/marathon/app-json-cache.js';
import type { SchedulerInfo } from '../../../../src/services/http/marathon/info.js';
import { handleMarathonRequest } from '../../../../src/services/http/marathon/marathon-api.js';
import { toNativeReply } from '../../../../src/services/http/native/errors.js';
import type { ServerContext } from '../../../../src/services/http/native/route.js';
import { handleNativeRequest } from '../../../../src/services/http/native/router.js';
import type { Reply } from '../../../../src/services/http/reply.js';
import type { ActiveScheduler } from '../../../../src/services/shell/services.js';
import { ROLE } from '../reserving-cluster.js';
import type { Import } from './oracle.js';
import type { Repository } from './repository.js';
import { rowsIn, toArchive } from './rows.js';
import type { World } from './world.js';

/** The variable through which the bundled product finds the boundary. */
declare const linked: { boundary: Boundary; now: () => number };

export const NO_TIMEOUT = new AbortController().signal;
export const ADDRESS = { host: '127.0.0.1', port: 1 };
export const COMMON_FLAGS = {
  services: '127.0.0.1:1',
  timeout: '30s',
  detach: true,
  json: false,
  yes: true,
  'no-input': true,
};
const PERMISSIONS = new Permissions(ANONYMOUS_CALLER, ALLOW_ALL_APPROVER, 'nobody');

export class Boundary {
  /** The files on the operator's machine. */
  readonly files = new Map<string, Buffer>();
  /** The number of changing requests after which the current command loses its connections. */
  changesLeft = Number.POSITIVE_INFINITY;

  constructor(
    public world: World,
    private readonly repository: Repository,
    private readonly print: (line: string) => void,
    private readonly onImport: (one: Import) => void,
  ) {
    linked.boundary = this;
    linked.now = () => this.world.unixMs;
  }

  withSession<T>(_flags: unknown, run: (session: object) => Promise<T>): Promise<T> {
    const client = {
      accessToAgent: () => undefined,
      readSecret: async () => ({ value: Buffer.from('RESTIC_REPOSITORY=rest:http://127.0.0.1:1\nRESTIC_PASSWORD=x') }),
      getAgents: async () =>
        this.world.machines
          .filter(({ state }) => state === 'up' || state === 'drained')
          .map(({ agentId, host }) => ({ active: true, agent_info: { id: { value: agentId }, hostname: host } })),
    };
    const console = { print: async () => {}, printMessage: this.print, hint: this.print, writeStderr: this.print };
    return run({ client, console, timeoutMs: 30_000, nowMs: linked.now });
  }

  withinTimeout<T>(_timeoutMs: number, _what: string, request: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return request(NO_TIMEOUT);
  }

  /** Pauses for at least five seconds, which saves most polls. */
  async pause(ms: number): Promise<void> {
    this.world.skip(Math.max(ms, 5000));
  }

  async findAgents([name]: readonly string[]) {
    const machine = this.world.machines.find(({ agentId, host }) => name === agentId || name === host);
    if (machine === undefined || machine.state === 'gone') throw new MesoError('NOT_FOUND', `no agent ${name}`);
    return [{ agent_id: { value: machine.agentId }, hostname: machine.host }];
  }

  async saveFile<T>(path: string, _options: unknown, fill: (write: (chunk: Buffer) => Promise<unknown>) => Promise<T>) {
    const chunks: Buffer[] = [];
    const result = await fill(async (chunk) => chunks.push(chunk));
    this.files.set(path, Buffer.concat(chunks));
    return result;
  }

  openFile(path: string): Readable {
    return Readable.from([this.files.get(path) ?? Buffer.alloc(0)], { objectMode: false });
  }

  startRestic(args: readonly string[]) {
    const input: Buffer[] = [];
    const stdout = Object.assign([] as Buffer[], { resume: () => {} });
    const stdin = {
      write: (chunk: Buffer, done: () => void) => input.push(chunk) && done(),
      end: () => stdout.push(Buffer.from(this.repository.run(args, Buffer.concat(input)))),
    };
    return { stdin, stdout, stderr: () => '', finished: Promise.resolve(), stop: async () => {} };
  }

  /** Serves the `/volumes` routes of the agents. */
  async sendRequest({ address, path, upload }: HttpRequest): Promise<HttpResponse> {
    const { directories, disk, host, state } = this.world.machineOf(address.host);
    if (state === 'unreachable') throw new MesoError('AGENT_UNREACHABLE', `cannot connect to ${host}`);
    const [route, search] = path.split('?');
    if (route === '/volumes') {
      const volumes = Array.from(directories, ([id, directory]) => {
        const user = this.world.writers.find(({ mounts }) => mounts.some((one) => one.directory === directory));
        return { id, role: ROLE, used_by: user && `task ${user.taskId}` };
      });
      return toResponse(200, JSON.stringify({ volumes }));
    }
    const query = new URLSearchParams(search);
    const directory = assertPresent(directories.get(query.get('id') ?? ''), path);
    if (upload === undefined) {
      const body = Readable.from([toArchive(directory.rows)]);
      return { status: 200, body: Object.assign(body, { setTimeout: () => body }) } as unknown as HttpResponse;
    }
    this.#countChange();
    if (directory.rows.length > 0 && query.get('replace') !== 'true')
      return toResponse(409, 'the volume is not empty: use --replace to delete its files');
    const chunks: Uint8Array[] = [];
    for await (const chunk of upload.chunks) chunks.push(chunk);
    directory.rows = rowsIn(Buffer.concat(chunks));
    directory.isEmptied = undefined;
    disk.recordImport(query.get('id') ?? '');
    this.onImport({ directory, rows: directory.rows, snapshot: this.repository.lastDumped });
    return toResponse(200, JSON.stringify({ entries: 2, bytes: 1, skipped_devices: 0, cleared_setuid: 0 }));
  }

  /** Calls the scheduler's real routes. */
  async callScheduler({ json, path, method: named }: SchedulerRequest) {
    const method = named ?? (json === undefined ? 'GET' : 'POST');
    if (path === '/v2/info') return { marathon_config: { mesos_user: 'nobody' } };
    if (method !== 'GET') this.#countChange();
    const [route = '', search] = path.split('?');
    const exchange: Partial<Exchange> = {
      method,
      query: new URLSearchParams(search),
      header: (name) => (name.toLowerCase() === 'mesoctl-volumes' ? 'shared' : undefined),
      setAuditLine: () => {},
      extendAuditLine: () => {},
      readBody: async () => Buffer.from(JSON.stringify(json)),
    };
    const request = new ApiRequest(exchange as Exchange, this.#scheduler() as ActiveScheduler, PERMISSIONS, () => {});
    const { body = '{}', headers, status } = await dispatch(request, decodeURIComponent(route));
    for (const warning of parseChangeWarnings(headers?.Warning)) this.print(`mesoctl: warning: ${warning}`);
    const text = typeof body === 'string' ? body : joinParts(body).toString();
    if (status >= 300) throw await readServicesError(toResponse(status, text), path);
    return JSON.parse(text);
  }

  #countChange(): void {
    if (this.changesLeft-- <= 0) throw new MesoError('CONNECTION_LOST', 'the command was interrupted');
  }

  #scheduler(): Partial<ActiveScheduler> {
    const { world } = this;
    const answerTo = async <T>(id: number, answers: ReadonlyMap<number, T>) => {
      world.settle();
      return assertPresent(answers.get(id), 'the core answers every request');
    };
    return {
      view: world.core.view,
      jobs: world.core.jobs,
      submitChange: (change) => answerTo(world.ask(change), world.answers),
      submitJobChange: (change) => answerTo(world.submitJobChange(change), world.jobAnswers),
      supportsReleases: async () => true,
      supportsConditionGroups: async () => true,
      resolveImage: async (call) => ({ outcome: 'FOUND', digest: digestOf(call.name) }),
    };
  }
}

function digestOf(image: string): string {
  return image.split('@')[1] ?? `sha256:${Buffer.from(image).toString('hex').padEnd(64, '0')}`;
}

async function dispatch(request: ApiRequest, route: string): Promise<Reply> {
  const [, api, path = ''] = /^(.*?\/v\d)\/(.*)$/.exec(route) ?? [];
  if (api === '/mesoctl/v1') return handleExtensionRequest(request, path);
  if (api === '/mesoctl/v2') return toNativeReply(await handleNativeRequest(request, path, {} as ServerContext));
  const jsonCache = new AppJsonCache(request.services.view);
  return handleMarathonRequest({ request, jsonCache, about: {} as SchedulerInfo }, path);
}

function toResponse(status: number, text: string): HttpResponse {
  return { status, address: ADDRESS, headers: {}, body: [Buffer.from(text)] } as unknown as HttpResponse;
}
