/**
 * A fake Docker daemon. It serves the part of the Docker Engine API that mesoctl uses, and runs container commands as
 * ordinary host processes. They see the host's files; only a working directory that is a volume is mapped to the
 * volume's source.
 */
import { randomBytes } from 'node:crypto';
import { constants } from 'node:os';
import type { EngineContainerConfig, EngineExecConfig } from '../../src/runtime/docker/engine/engine.js';
import { type EngineCall, EngineServer, FakeDockerError, type Reply } from './engine-server.js';
import { FakeContainer, type FakeImage, type FakeLogEntry } from './fake-container.js';
import type { FakeProgram, StreamName } from './fake-program.js';

/**
 * An image in the fake registry. Each layer downloads in two halves, and `fault` occurs halfway through the last
 * layer.
 */
export interface FakePull {
  readonly image?: FakeImage;
  readonly layerBytes?: readonly number[];
  readonly credentials?: { readonly username: string; readonly password: string };
  readonly fault?: 'hang' | 'cut' | { readonly error: string };
  /** What DistributionInspect lists (https://docs.docker.com/reference/api/engine/), or the registry's error status. */
  readonly platforms?: readonly { readonly os: string; readonly architecture: string }[] | number;
}

interface FakeExec {
  readonly container: FakeContainer;
  readonly spec: EngineExecConfig;
  program?: FakeProgram;
}

type Handler = (engine: FakeEngine, call: EngineCall, reply: Reply, name: string) => unknown;

const RAW = 'application/vnd.docker.raw-stream';
const { SIGKILL } = constants.signals;
const SIGRTMIN = 34;

const ROUTES: readonly (readonly [call: RegExp, Handler])[] = [
  [/^GET \/version$/, (engine, _call, reply) => reply.json(200, engine.versions)],
  [/^GET \/info$/, (engine, _call, reply) => reply.json(200, engine.info)],
  [/^GET \/images\/(.+)\/json$/, (engine, _call, reply, name) => reply.json(200, engine.inspectImage(name))],
  [/^GET \/distribution\/(.+)\/json$/, (engine, _call, reply, name) => reply.json(200, engine.inspectRemote(name))],
  [/^POST \/images\/create$/, (engine, call, reply) => engine.pull(call, reply)],
  [/^POST \/containers\/create$/, (engine, call, reply) => engine.create(call, reply)],
  [/^GET \/containers\/json$/, (engine, { query }, reply) => reply.json(200, engine.list(query.filters))],
  [/^GET \/containers\/([^/]+)\/json$/, (engine, _call, reply, name) => reply.json(200, engine.find(name).inspect())],
  [
    /^GET \/containers\/([^/]+)\/stats$/,
    (engine, _call, reply, name) => engine.find(name) && reply.json(200, engine.stats),
  ],
  [/^GET \/containers\/([^/]+)\/logs$/, (engine, { query }, reply, name) => sendLog(engine.find(name), query, reply)],
  [/^POST \/containers\/([^/]+)\/start$/, (engine, _call, reply, name) => start(engine.find(name), reply)],
  [/^POST \/containers\/([^/]+)\/wait$/, (engine, { query }, reply, name) => wait(engine.find(name), query, reply)],
  [/^POST \/containers\/([^/]+)\/kill$/, (engine, { query }, reply, name) => kill(engine.find(name), query, reply)],
  [/^POST \/containers\/([^/]+)\/update$/, (engine, { body }, reply, name) => update(engine.find(name), body, reply)],
  [/^POST \/containers\/([^/]+)\/attach$/, (engine, _call, reply, name) => attach(engine.find(name), reply)],
  [
    /^POST \/containers\/([^/]+)\/resize$/,
    (engine, { query }, reply, name) => resize(engine.find(name).program, query, reply),
  ],
  [/^DELETE \/containers\/([^/]+)$/, (engine, _call, reply, name) => engine.remove(name, reply)],
  [/^POST \/containers\/([^/]+)\/exec$/, (engine, { body }, reply, name) => engine.createExec(name, body, reply)],
  [/^POST \/exec\/([^/]+)\/start$/, (engine, _call, reply, id) => startExec(engine.findExec(id), reply)],
  [
    /^POST \/exec\/([^/]+)\/resize$/,
    (engine, { query }, reply, id) => resize(engine.findExec(id).program, query, reply),
  ],
  [/^GET \/exec\/([^/]+)\/json$/, (engine, _call, reply, id) => reply.json(200, inspectExec(engine.findExec(id)))],
];

export class FakeEngine extends EngineServer {
  /** Local images, by name and tag. */
  readonly images = new Map<string, FakeImage>([['test:latest', {}]]);
  readonly registry = new Map<string, FakePull>();
  readonly containers: FakeContainer[] = [];
  readonly #execs = new Map<string, FakeExec>();
  versions = { Version: '20.10.24', ApiVersion: '1.41', MinAPIVersion: '1.12', Os: 'linux', Arch: 'amd64' };
  info: Readonly<Record<string, unknown>> = { CgroupVersion: '2', Warnings: null };
  stats: unknown = {};
  /** The architecture of all local images. */
  architecture: string | undefined;
  onCreated: (container: FakeContainer) => void = () => undefined;

  /** Creates a fake daemon that listens on `socketPath`. */
  static async start(socketPath: string): Promise<FakeEngine> {
    const engine = new FakeEngine(socketPath);
    await engine.listen();
    return engine;
  }

  /** Calls `die` and also kills the containers, as Docker does without `live-restore`. */
  async stop(): Promise<void> {
    await this.die();
    await Promise.all(this.containers.map((container) => container.kill(SIGKILL)));
  }

  /** Finds a container by name, id or id prefix. */
  find(name: string): FakeContainer {
    const found = this.containers.find((one) => one.name === name || one.id.startsWith(name));
    if (found === undefined) throw new FakeDockerError(404, `No such container: ${name}`);
    return found;
  }

  findExec(id: string): FakeExec {
    const found = this.#execs.get(id);
    if (found === undefined) throw new FakeDockerError(404, `No such exec instance: ${id}`);
    return found;
  }

  inspectImage(name: string): object {
    const image = this.images.get(tagged(name));
    if (image === undefined) throw new FakeDockerError(404, `No such image: ${tagged(name)}`);
    return {
      Id: `sha256:${Buffer.from(name).toString('hex').padEnd(64, '0').slice(0, 64)}`,
      RepoTags: [tagged(name)],
      RepoDigests: [],
      Config: image,
      Architecture: this.architecture,
    };
  }

  inspectRemote(name: string): object {
    const { platforms = null } = this.registry.get(tagged(name)) ?? { platforms: 404 };
    if (typeof platforms === 'number') throw new FakeDockerError(platforms, `the registry answered ${platforms}`);
    return { Descriptor: { digest: `sha256:${'d'.repeat(64)}` }, Platforms: platforms };
  }

  list(filters = '{}'): readonly object[] {
    const { label: wanted = [] } = JSON.parse(filters) as { readonly label?: readonly string[] };
    return this.containers
      .filter(({ config: { Labels = {} } }) => {
        const labels = Object.entries(Labels).flatMap(([key, value]) => [key, `${key}=${value}`]);
        return wanted.every((one) => labels.includes(one));
      })
      .map(({ config, id, name }) => ({ Id: id, Names: [...this.#linksTo(name), `/${name}`], Labels: config.Labels }));
  }

  /**
   * Returns the aliases under which other containers link to this one. Docker lists them as names too, and they can
   * sort before the real name.
   */
  #linksTo(name: string): readonly string[] {
    return this.containers.flatMap(({ config, name: other }) => {
      const { Links = [] } = config.HostConfig as { readonly Links?: readonly string[] };
      return Links.flatMap((link) => (link.startsWith(`${name}:`) ? [`/${other}/${link.slice(name.length + 1)}`] : []));
    });
  }

  create({ body, query: { name = '' } }: EngineCall, reply: Reply): void {
    const config = body as EngineContainerConfig;
    this.inspectImage(config.Image);
    if (this.containers.some((one) => one.name === name))
      throw new FakeDockerError(409, `Conflict. The container name "/${name}" is already in use`);
    const container = new FakeContainer(name, config, this.images.get(tagged(config.Image)) ?? {});
    this.containers.push(container);
    this.onCreated(container);
    reply.json(201, { Id: container.id, Warnings: [] });
  }

  async remove(name: string, reply: Reply): Promise<void> {
    const container = this.find(name);
    await container.kill(SIGKILL);
    this.containers.splice(this.containers.indexOf(container), 1);
    container.emit('removed');
    reply.json(204);
  }

  createExec(name: string, body: unknown, reply: Reply): void {
    const container = this.find(name);
    if (!container.isRunning) throw new FakeDockerError(409, `Container ${container.id} is not running`);
    const id = randomBytes(32).toString('hex');
    this.#execs.set(id, { container, spec: body as EngineExecConfig });
    reply.json(201, { Id: id });
  }

  async pull({ headers, query: { fromImage = '' } }: EngineCall, reply: Reply): Promise<void> {
    const found = this.registry.get(fromImage);
    if (found === undefined) throw new FakeDockerError(404, `manifest for ${fromImage} not found: manifest unknown`);
    if (found.credentials !== undefined && !isSame(found.credentials, headers['x-registry-auth']))
      throw new FakeDockerError(500, `pull access denied for ${fromImage}: unauthorized: authentication required`);
    const answer = reply.begin(200, 'application/json');
    const tell = (news: object) => answer.write(`${JSON.stringify(news)}\r\n`);
    const layers = [...(found.layerBytes ?? [1000]).entries()].map(([at, total]) => ({ id: `layer${at}`, total }));
    for (const { id } of layers) tell({ status: 'Pulling fs layer', progressDetail: {}, id });
    for (const { id, total } of layers) {
      tell({ status: 'Downloading', progressDetail: { current: total / 2, total }, id });
      if (found.fault !== undefined && id === layers.at(-1)?.id) {
        if (found.fault === 'hang') return;
        if (found.fault === 'cut') return reply.cut();
        tell({ errorDetail: { message: found.fault.error }, error: found.fault.error });
        return void answer.end();
      }
      tell({ status: 'Download complete', progressDetail: {}, id });
      tell({ status: 'Pull complete', progressDetail: {}, id });
    }
    this.images.set(fromImage, found.image ?? {});
    tell({ status: `Status: Downloaded newer image for ${fromImage}` });
    answer.end();
  }

  protected async execute(call: EngineCall, reply: Reply): Promise<void> {
    this.#refuseVersion(call.version);
    for (const [pattern, handler] of ROUTES) {
      const match = pattern.exec(`${call.method} ${call.path}`);
      if (match !== null) return void (await handler(this, call, reply, match[1] ?? ''));
    }
    throw new FakeDockerError(404, 'page not found');
  }

  #refuseVersion(version: string | undefined): void {
    if (version === undefined) return;
    const { ApiVersion, MinAPIVersion } = this.versions;
    const minor = minorOf(version);
    const words = `client version ${version} is too`;
    if (minor > minorOf(ApiVersion))
      throw new FakeDockerError(400, `${words} new. Maximum supported API version is ${ApiVersion}`);
    if (minor < minorOf(MinAPIVersion))
      throw new FakeDockerError(400, `${words} old. Minimum supported API version is ${MinAPIVersion}`);
  }
}

function minorOf(version: string): number {
  return Number(version.split('.')[1]);
}

function tagged(name: string): string {
  return /[:@][^/]*$/.test(name) ? name : `${name}:latest`;
}

/**
 * Compares the X-Registry-Auth header with the expected credentials. Like Docker, it treats an undecodable header as
 * missing.
 */
function isSame(wanted: NonNullable<FakePull['credentials']>, header: string | string[] | undefined): boolean {
  if (!/^([\w-]{4})*([\w-]{2}==|[\w-]{3}=)?$/.test(String(header))) return false;
  const given = JSON.parse(Buffer.from(String(header ?? ''), 'base64url').toString() || '{}') as Partial<typeof wanted>;
  return given.username === wanted.username && given.password === wanted.password;
}

async function start(container: FakeContainer, reply: Reply): Promise<void> {
  if (container.isRunning) return reply.json(304);
  await container.start().catch((error: Error) => {
    throw new FakeDockerError(400, `failed to create shim task: OCI runtime create failed: ${error.message}`);
  });
  reply.json(204);
}

function wait(container: FakeContainer, { condition }: EngineCall['query'], reply: Reply): void {
  const answer = reply.begin(200, 'application/json');
  const end = () => answer.end(JSON.stringify({ StatusCode: container.program?.exitCode ?? 0 }));
  if (condition === 'removed') container.once('removed', end);
  else if (container.isRunning) container.once('end', end);
  else end();
}

async function kill(container: FakeContainer, { signal }: EngineCall['query'], reply: Reply): Promise<void> {
  if (!container.isRunning)
    throw new FakeDockerError(409, `Cannot kill container: ${container.id}: Container ${container.id} is not running`);
  const signalNumber = signalNumberOf(signal ?? 'SIGKILL');
  if (signalNumber === SIGKILL) await container.kill(SIGKILL);
  else container.program?.signal(signalNumber);
  reply.json(204);
}

function signalNumberOf(signal: string): number {
  const [isRealTime, offset = 0] = /^SIGRTMIN(?:\+(\d+))?$/.exec(signal) ?? [];
  if (isRealTime !== undefined) return SIGRTMIN + Number(offset);
  const found = Number(signal) || constants.signals[signal as NodeJS.Signals];
  if (found === undefined) throw new FakeDockerError(400, `Invalid signal: ${signal}`);
  return found;
}

function update(container: FakeContainer, resources: unknown, reply: Reply): void {
  Object.assign(container.config.HostConfig, resources);
  reply.json(200, { Warnings: null });
}

function resize(program: FakeProgram | undefined, { h, w }: EngineCall['query'], reply: Reply): void {
  if (program === undefined || program.exitCode !== undefined) throw new FakeDockerError(409, 'it is not running');
  program.resize(Number(h), Number(w));
  reply.json(200);
}

/** Attaches to the container's streams. This also works before the container starts. */
function attach(container: FakeContainer, reply: Reply): void {
  const socket = reply.upgrade();
  const joinNow = () => join(socket, container.program as FakeProgram, container.hasTerminal);
  if (container.program === undefined) container.once('start', joinNow);
  else joinNow();
}

async function startExec(exec: FakeExec, reply: Reply): Promise<void> {
  const { container, spec } = exec;
  const socket = reply.upgrade();
  exec.program = await container.run(spec.Cmd, { env: spec.Env ?? [], hasTerminal: spec.Tty });
  join(socket, exec.program, spec.Tty);
}

function inspectExec({ program }: FakeExec): object {
  return {
    Running: program !== undefined && program.exitCode === undefined,
    ExitCode: program?.exitCode ?? null,
    Pid: program?.pid ?? 0,
  };
}

/** Connects the socket to the program's standard streams. */
function join(socket: Reply['socket'], program: FakeProgram, hasTerminal: boolean): void {
  program.on('output', (name, data) => socket.write(hasTerminal ? data : frame(name, data)));
  program.once('end', () => socket.end());
  socket.on('data', (data: Buffer) => program.write(data));
  socket.once('end', () => program.endInput()).resume();
}

function sendLog(container: FakeContainer, { since, tail }: EngineCall['query'], reply: Reply): void {
  const from = BigInt((since ?? '0.0').replace('.', ''));
  const answer = reply.begin(200, RAW);
  const send = ({ data, name, nanoseconds }: FakeLogEntry) => {
    const entry = Buffer.concat([Buffer.from(`${timeOf(nanoseconds)} `), data]);
    if (nanoseconds >= from) answer.write(container.hasTerminal ? entry : frame(name, entry));
  };
  for (const entry of container.log.slice(-Number(tail) || 0)) send(entry);
  answer.end();
}

function timeOf(nanoseconds: bigint): string {
  const milliseconds = new Date(Number(nanoseconds / 1_000_000n)).toISOString();
  return milliseconds.replace('Z', `${String(nanoseconds % 1_000_000n).padStart(6, '0')}Z`);
}

function frame(name: StreamName, data: Buffer): Buffer {
  const header = Buffer.from([name === 'stdout' ? 1 : 2, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(data.length, 4);
  return Buffer.concat([header, data]);
}
