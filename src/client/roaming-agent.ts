/**
 * The files of an agent that may come back from another address while they are read; its old one may be another agent's by
 * then. Whoever reads need not know.
 */
import { MesoError } from '../base/error.js';
import { type Address, formatAddress } from '../net/address.js';
import { AgentClient } from './agent-client.js';
import type { OperatorClient } from './operator-client.js';

export type AgentFiles = Pick<AgentClient, 'listFiles' | 'readFile' | 'callExtension' | 'close'>;

export interface RoamingAgentOptions {
  readonly address: Address;
  /** Where it is now; undefined: nobody knows. Asked after each failure. */
  readonly find: () => Promise<Address | undefined>;
  readonly connect?: ((agent: Address) => AgentClient) | undefined;
}

export class RoamingAgent implements AgentFiles {
  readonly #options: RoamingAgentOptions;
  #client: AgentClient;
  #search: Promise<void> | undefined;

  constructor(options: RoamingAgentOptions) {
    this.#options = options;
    this.#client = this.#connect(options.address);
  }

  listFiles(path: string, signal?: AbortSignal): ReturnType<AgentClient['listFiles']> {
    return this.#ask((client) => client.listFiles(path, signal), signal);
  }

  readFile(path: string, offset: number, length?: number, signal?: AbortSignal): ReturnType<AgentClient['readFile']> {
    return this.#ask((client) => client.readFile(path, offset, length, signal), signal);
  }

  openFile(path: string, signal?: AbortSignal): ReturnType<AgentClient['openFile']> {
    return this.#ask((client) => client.openFile(path, signal), signal);
  }

  /** Only for calls that can be repeated. */
  callExtension(...[call, signal]: Parameters<AgentClient['callExtension']>): ReturnType<AgentClient['callExtension']> {
    return this.#ask((client) => client.callExtension(call, signal), signal);
  }

  close(): void {
    this.#client.close();
  }

  #connect(agent: Address): AgentClient {
    return this.#options.connect?.(agent) ?? new AgentClient({ agent });
  }

  async #ask<T>(read: (client: AgentClient) => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const client = this.#client;
    try {
      return await read(client);
    } catch (error) {
      if (!(error instanceof MesoError) || signal?.aborted === true) throw error;
      if (this.#client === client) await this.#follow();
      if (this.#client === client) throw error;
      return read(this.#client);
    }
  }

  /** Both streams of a task fail at the same time and ask once. */
  #follow(): Promise<void> {
    this.#search ??= this.#move().finally(() => {
      this.#search = undefined;
    });
    return this.#search;
  }

  async #move(): Promise<void> {
    const address = await this.#options.find().catch(() => undefined);
    if (address === undefined || formatAddress(address) === formatAddress(this.#client.address)) return;
    this.#client.close();
    this.#client = this.#connect(address);
  }
}

/** Where the masters see an agent. */
export async function findAgentAddress(
  client: Pick<OperatorClient, 'find'>,
  agentId: string,
): Promise<Address | undefined> {
  const { matches = [] } = await client.find({ kind: 'AGENTS', reference: agentId, limit: 1 });
  const agent = matches[0]?.agent;
  return agent?.ip === undefined || agent.port === undefined ? undefined : { host: agent.ip, port: agent.port };
}
