/** Test agents with a bridge on a fake host, and fake containers that consist only of a network namespace. */
import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { BridgeNetworkOptions } from '../../../src/runtime/network/bridge/bridge-network.js';
import type {
  AttachedInterface,
  PortMapping,
  RecoveredInterface,
  TaskPrivatePorts,
} from '../../../src/runtime/network/network.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { compileProgram } from '../../harness/compiled.js';
import { FakeHost } from '../../harness/fake-host.js';

const PROGRAM = await compileProgram(import.meta.url, 'bridge-process');
const RESPONSE_TIMEOUT_SECONDS = 50;
const CLOSED_PORT_TIMEOUT_SECONDS = 2;

interface BridgeResponse {
  readonly id: number;
  readonly value?: unknown;
  readonly message?: string;
  readonly tookMs?: number;
}

/** An agent process that forwards each request to its bridge `Network`. */
export class BridgeAgent {
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, (answer: BridgeResponse) => void>();
  #lastId = 0;
  /** The duration of the most recent request. */
  tookMs = 0;

  constructor(host: FakeHost, options: Omit<BridgeNetworkOptions, 'logger'> & { readonly taskCgroup?: string }) {
    this.#process = host.start(process.execPath, [PROGRAM, JSON.stringify(options)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    createInterface({ input: this.#process.stdout as NodeJS.ReadableStream }).on('line', (line) => {
      const answer = JSON.parse(line) as BridgeResponse;
      this.#waiting.get(answer.id)?.(answer);
      this.#waiting.delete(answer.id);
    });
  }

  async ask(
    verb:
      | 'recover'
      | 'plan'
      | 'attach'
      | 'detach'
      | 'diagnose'
      | 'findWarnings'
      | 'setScope'
      | 'setPrivatePorts'
      | 'countHandshakes',
    ...args: readonly unknown[]
  ): Promise<unknown> {
    this.#lastId += 1;
    const id = this.#lastId;
    const answer = await new Promise<BridgeResponse>((resolve) => {
      this.#waiting.set(id, resolve);
      this.#process.stdin?.write(`${JSON.stringify({ id, verb, args })}\n`);
    });
    this.tookMs = answer.tookMs ?? 0;
    if (answer.message !== undefined) throw new Error(answer.message);
    return answer.value;
  }

  async kill(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const exited = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await exited;
  }
}

/** A network namespace with an interface on the bridge. */
export class FakeContainer {
  readonly #servers: ChildProcess[] = [];
  plan: unknown;
  address = '';
  dnsForwarder: string | undefined;

  private constructor(
    readonly network: FakeHost,
    readonly containerId: string,
  ) {}

  static async attach(
    agent: BridgeAgent,
    portMappings: readonly PortMapping[] = [],
    info: mesos.NetworkInfo = {},
    scopes?: readonly string[],
    role?: string,
    privatePorts?: TaskPrivatePorts,
  ): Promise<FakeContainer> {
    const container = new FakeContainer(await FakeHost.open(), randomUUID());
    const request = { ...container.request, portMappings, info, scopes, role, privatePorts };
    try {
      container.plan = await agent.ask('plan', request);
      const { addresses, dnsForwarder } = (await agent.ask('attach', request, container.plan)) as AttachedInterface;
      container.address = addresses[0]?.address ?? '';
      container.dnsForwarder = dnsForwarder;
      return container;
    } catch (error) {
      await container.close();
      throw error;
    }
  }

  get request() {
    return { containerId: this.containerId, interfaceName: 'eth0', namespacePath: this.network.namespacePath };
  }

  get earlier(): RecoveredInterface {
    return { containerId: this.containerId, interfaceName: 'eth0', plan: this.plan };
  }

  async detach(agent: BridgeAgent): Promise<void> {
    await agent.ask('detach', this.request, this.plan);
  }

  serve(port: number): Promise<void> {
    return serve(this.network, port, this.#servers);
  }

  async close(): Promise<void> {
    for (const server of this.#servers) server.kill('SIGKILL');
    await this.network.close();
  }
}

/**
 * Starts a server that answers every TCP connection and UDP datagram with the client's source address. The process is
 * added to `servers` for the test to kill.
 */
export async function serve(host: FakeHost, port: number, servers: ChildProcess[], address = '0.0.0.0'): Promise<void> {
  const script = `
    const [port, address] = [Number(process.argv[1]), process.argv[2]];
    const udp = require('dgram').createSocket('udp4').on('message', (_, from) => udp.send(from.address + '\\n', from.port, from.address));
    udp.bind(port, address, () => require('net').createServer((socket) => socket.on('error', () => {}).end(socket.remoteAddress + '\\n'))
      .listen(port, address, () => console.log('ready')));`;
  const server = host.start(process.execPath, ['-e', script, String(port), address], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  servers.push(server);
  await once(server.stdout as NodeJS.ReadableStream, 'data');
}

/** Returns the shell command that a remedy quotes. */
export function commandIn(remedy = ''): string {
  return /`(.+?)`/.exec(remedy)?.[1] ?? `echo "The remedy has no command: ${remedy}" >&2; false`;
}

/** Connects to a `serve` server and returns the source address that it saw. Throws if no server responds. */
export function call(from: FakeHost, address: string, port: number, protocol = 'tcp'): string {
  return from.run('timeout', [`${RESPONSE_TIMEOUT_SECONDS}`, 'bash', ...dialArgs(address, port, protocol)]).trim();
}

/**
 * Checks with a short timeout whether a port responds. Use it for ports that should be closed or are not open yet.
 * Dropped packets show only as silence, so a slow machine can produce a false negative.
 */
export function isAnswered(from: FakeHost, address: string, port: number, protocol = 'tcp'): boolean {
  return (
    from.try('timeout', [`${CLOSED_PORT_TIMEOUT_SECONDS}`, 'bash', ...dialArgs(address, port, protocol)]).status === 0
  );
}

/**
 * Returns bash arguments that send a line and print the response. Without `--norc`, bash would mistake Node's stdin
 * socket for a remote login and read ~/.bashrc, which can be slow.
 */
function dialArgs(address: string, port: number, protocol: string): readonly string[] {
  const script = `exec 3<>"/dev/$1/$2/$3" && echo >&3 && head -n 1 <&3`;
  return ['--norc', '-c', script, 'bash', protocol, address, `${port}`];
}
