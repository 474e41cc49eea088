/**
 * Reads an agent's files and transparently follows the agent if it restarts at another address. The old address may
 * belong to a different agent by then.
 */
import { MesoError } from '../base/error.js';
import { type Address, formatAddress } from '../net/address.js';
import { AgentClient } from './agent-client.js';
import type { FileSource } from './log-follower.js';
import type { OperatorClient } from './operator-client.js';

export type AgentFileClient = Pick<AgentClient, 'listFiles' | 'readFile' | 'callExtension' | 'close'>;

/** The largest part that an agent returns. */
const PART_BYTES = 1024 * 1024;

/** Returns a source for the files in an agent's `directory`, which reads them in as few round trips as possible. */
export function createFileSource(
  agent: Pick<AgentClient, 'listFiles' | 'readFile'>,
  directory: string,
  signal: AbortSignal,
): FileSource {
  return {
    list: () => agent.listFiles(directory, signal),
    read: (name, offset) => agent.readFile(`${directory}/${name}`, offset, PART_BYTES, signal),
  };
}

export interface RelocatingAgentClientOptions {
  readonly address: Address;
  /** Looks up the agent's current address, or undefined if unknown. Called after each failure. */
  readonly find: () => Promise<Address | undefined>;
  readonly connect?: ((agent: Address) => AgentClient) | undefined;
}

export class RelocatingAgentClient implements AgentFileClient {
  readonly #options: RelocatingAgentClientOptions;
  #client: AgentClient;
  #search: Promise<void> | undefined;

  constructor(options: RelocatingAgentClientOptions) {
    this.#options = options;
    this.#client = this.#connect(options.address);
  }

  listFiles(path: string, signal?: AbortSignal): ReturnType<AgentClient['listFiles']> {
    return this.#withRelocation((client) => client.listFiles(path, signal), signal);
  }

  readFile(path: string, offset: number, length?: number, signal?: AbortSignal): ReturnType<AgentClient['readFile']> {
    return this.#withRelocation((client) => client.readFile(path, offset, length, signal), signal);
  }

  openFile(path: string, signal?: AbortSignal): ReturnType<AgentClient['openFile']> {
    return this.#withRelocation((client) => client.openFile(path, signal), signal);
  }

  /** Use only for idempotent calls, because a failed call may be retried. */
  callExtension(...[call, signal]: Parameters<AgentClient['callExtension']>): ReturnType<AgentClient['callExtension']> {
    return this.#withRelocation((client) => client.callExtension(call, signal), signal);
  }

  close(): void {
    this.#client.close();
  }

  #connect(agent: Address): AgentClient {
    return this.#options.connect?.(agent) ?? new AgentClient({ agent });
  }

  async #withRelocation<T>(read: (client: AgentClient) => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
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

  /** Shares one address lookup among concurrent callers, since stdout and stderr reads fail together. */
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

/** Looks up an agent's address at the master. */
export async function findAgentAddress(
  client: Pick<OperatorClient, 'find'>,
  agentId: string,
  signal?: AbortSignal,
): Promise<Address | undefined> {
  const { matches = [] } = await client.find({ kind: 'AGENTS', reference: agentId, limit: 1 }, { signal });
  const agent = matches[0]?.agent;
  return agent?.ip === undefined || agent.port === undefined ? undefined : { host: agent.ip, port: agent.port };
}
