/** Agents with a bridge in the network of a fake machine, and containers that are nothing but a network. */
import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { BridgeNetworkOptions } from '../../../src/runtime/network/bridge/bridge-network.js';
import type { AttachedInterface, PortMapping, RecoveredInterface } from '../../../src/runtime/network/network.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { compileProgram } from '../../harness/compiled.js';
import { FakeHost } from '../../harness/fake-host.js';

const PROGRAM = await compileProgram(import.meta.url, 'bridge-process');
const PATIENCE_SECONDS = 50;
const SILENCE_SECONDS = 2;

interface Answer {
  readonly id: number;
  readonly value?: unknown;
  readonly message?: string;
  readonly tookMs?: number;
}

/** One agent process: what it is asked, `Network` of its program answers. */
export class BridgeAgent {
  readonly #process: ChildProcess;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #lastId = 0;
  /** Of what was asked last. */
  tookMs = 0;

  constructor(host: FakeHost, options: Omit<BridgeNetworkOptions, 'logger'>) {
    this.#process = host.start(process.execPath, [PROGRAM, JSON.stringify(options)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    createInterface({ input: this.#process.stdout as NodeJS.ReadableStream }).on('line', (line) => {
      const answer = JSON.parse(line) as Answer;
      this.#waiting.get(answer.id)?.(answer);
      this.#waiting.delete(answer.id);
    });
  }

  async ask(
    verb: 'recover' | 'plan' | 'attach' | 'detach' | 'diagnose' | 'diagnoseDns',
    ...args: readonly unknown[]
  ): Promise<unknown> {
    this.#lastId += 1;
    const id = this.#lastId;
    const answer = await new Promise<Answer>((resolve) => {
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

/** A network namespace with an interface of the bridge in it. */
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
  ): Promise<FakeContainer> {
    const container = new FakeContainer(await FakeHost.open(), randomUUID());
    const request = { ...container.request, portMappings, info };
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

/** Answers every connection and every datagram with the address from which it seems to come. The test ends it. */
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

/** Whom a server there took us for. Throws if none answers. */
export function call(from: FakeHost, address: string, port: number, protocol = 'tcp'): string {
  return from.run('timeout', [`${PATIENCE_SECONDS}`, 'bash', ...dialling(address, port, protocol)]).trim();
}

/** For what is to be closed, or not open yet. What is dropped shows only as silence, so a slow machine may say no where it is yes. */
export function isAnswered(from: FakeHost, address: string, port: number, protocol = 'tcp'): boolean {
  return from.try('timeout', [`${SILENCE_SECONDS}`, 'bash', ...dialling(address, port, protocol)]).status === 0;
}

/** `--norc`: bash takes the socket that Node gives it as input for a remote login, and would read ~/.bashrc, however long that takes. */
function dialling(address: string, port: number, protocol: string): readonly string[] {
  const script = `exec 3<>"/dev/$1/$2/$3" && echo >&3 && head -n 1 <&3`;
  return ['--norc', '-c', script, 'bash', protocol, address, `${port}`];
}
