/**
 * The sole writer of a bridge's nft table. It holds the desired state, so it can rebuild the table after a firewall
 * reload.
 *
 * Changes that arrive while nft runs are batched into its next invocation.
 */
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { runNetworkTool } from '../network-tool.js';
import {
  buildChainChanges,
  buildNatTableScript,
  type NftChain,
  nftMapElementsForPort,
  type PublishedPort,
  portKey,
} from './nat-rules.js';
import { buildPrivateChanges, type PrivateRules } from './private-rules.js';

/** nft repeats its error for every rule that it rejects. */
const MAX_ERROR_CHARS = 500;

export interface BridgeNameAndSubnets {
  /** The name of both the bridge and its table. */
  readonly name: string;
  readonly subnets: readonly string[];
}

export class NatTable {
  readonly #ports = new Map<string, PublishedPort>();
  #target: BridgeNameAndSubnets = { name: '', subnets: [] };
  /** Whether the kernel's table may differ from the desired state and must be rewritten. */
  #isStale = true;
  #lines: string[] = [];
  /** Returns the current chains of scopes. It is called for each write. */
  scopeChains: () => readonly NftChain[] = () => [];
  /**
   * Returns the current rules of private ports. Every write of the table includes them, so that a private port is never
   * published unfiltered.
   */
  privateRules: () => PrivateRules | undefined = () => undefined;
  #writtenPrivateRules: PrivateRules | undefined;
  /** nft commands that precede each full write, so that ports are never published without their source filter. */
  preamble = '';
  #scopeError: string | undefined;
  #writtenChains: readonly NftChain[] = [];
  #running: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  constructor(
    private readonly logger: Logger,
    private readonly runNft: (text: string) => Promise<unknown> = (text) => runNetworkTool('nft', ['-f', '-'], text),
  ) {}

  /** True if the kernel lacks a part of the desired state, because a write has failed. */
  get isStale(): boolean {
    return this.#isStale || this.#scopeError !== undefined;
  }

  /** Why nft rejected the chains of scopes. The table lacks them until a `rebuild` succeeds with them. */
  get scopeError(): string | undefined {
    return this.#scopeError;
  }

  /** Resolves once the kernel has the current `scopeChains`, or has rejected them. */
  refresh(): Promise<void> {
    return this.#commit();
  }

  /** Writes the whole table. */
  rebuild(target: BridgeNameAndSubnets): Promise<void> {
    this.#target = target;
    this.#isStale = true;
    return this.#commit();
  }

  /**
   * Publishes ports, replacing existing mappings. Resource allocation decides who owns a port, and the previous owner's
   * cleanup may be pending.
   */
  publish(ports: readonly PublishedPort[]): Promise<void> {
    if (ports.length === 0) return Promise.resolve();
    for (const port of ports) {
      const before = this.#ports.get(portKey(port));
      if (before !== undefined) this.#change('delete', before);
      this.#change('add', port);
      this.#ports.set(portKey(port), port);
    }
    return this.#commit();
  }

  /** Unpublishes those of `ports` that still map to the given address. */
  withdraw(ports: readonly PublishedPort[]): Promise<void> {
    const own = ports.filter((port) => this.#ports.get(portKey(port))?.address === port.address);
    // The last attempt may have failed.
    if (own.length === 0 && !this.#isStale) return Promise.resolve();
    for (const port of own) {
      this.#change('delete', port);
      this.#ports.delete(portKey(port));
    }
    return this.#commit();
  }

  #change(verb: 'add' | 'delete', port: PublishedPort): void {
    for (const [map, element] of nftMapElementsForPort(port))
      this.#lines.push(`${verb} element ip ${this.#target.name} ${map} { ${element} }\n`);
  }

  #commit(): Promise<void> {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      const running = this.#write();
      this.#running = running.catch(() => undefined);
      return running;
    });
    return this.#next;
  }

  async #write(): Promise<void> {
    const chains = this.#scopeError === undefined ? this.scopeChains() : [];
    const lines =
      this.#lines.join('') +
      buildChainChanges(this.#target.name, this.#writtenChains, chains) +
      this.#takePrivateChanges(this.#writtenPrivateRules);
    this.#writtenChains = chains;
    this.#lines = [];
    if (!this.#isStale) {
      if (lines === '') return;
      try {
        await this.runNft(lines);
        return;
      } catch (error) {
        this.logger.warn(
          { bridge: this.#target.name, reason: getErrorMessage(error) },
          'failed to update the NAT rules of the bridge; rebuilding the table',
        );
      }
    }
    // The full table includes all pending changes. A failure or a concurrent `rebuild` marks it stale again.
    this.#isStale = false;
    this.#lines = [];
    const { name, subnets } = this.#target;
    try {
      const script = buildNatTableScript({ bridge: name, subnets, ports: [...this.#ports.values()] });
      await this.#replaceTable(name, this.preamble + script + this.#takePrivateChanges(undefined));
    } catch (error) {
      this.#isStale = true;
      throw error;
    }
  }

  /**
   * Returns the nft commands that update the private port rules from `before`, and records the new rules as written.
   * When the last private port is removed, the chains stay with empty sets.
   */
  #takePrivateChanges(before: PrivateRules | undefined): string {
    const written = this.#writtenPrivateRules;
    const after = this.privateRules() ?? (written && { ...written, sets: new Map() });
    this.#writtenPrivateRules = after;
    return after === undefined ? '' : buildPrivateChanges(this.#target.name, before, after);
  }

  /** Falls back to the table without scopes. On a kernel that rejects their rules, one VIP label would otherwise fail every launch. */
  async #replaceTable(bridge: string, script: string): Promise<void> {
    this.#writtenChains = this.scopeChains();
    try {
      await this.runNft(script + buildChainChanges(bridge, [], this.#writtenChains));
      this.#scopeError = undefined;
    } catch (error) {
      if (this.#writtenChains.length === 0) throw error;
      await this.runNft(script);
      const reason = getErrorMessage(error).slice(0, MAX_ERROR_CHARS);
      const message = 'nft rejected the rules of scopes and VIPs, so tasks on this agent cannot reach them; retrying';
      if (this.#scopeError === undefined) this.logger.error({ bridge, reason }, message);
      this.#scopeError = reason;
      this.#writtenChains = [];
    }
  }
}
