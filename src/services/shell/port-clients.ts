/**
 * Tracks the addresses of schedulers and ingresses, which must reach private ports from outside the ports' scopes. An
 * ingress keeps serving while disconnected from the scheduler, so its address is persisted and stays allowed for a day.
 */
import { createHash } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import type { Clock } from '../../base/clock.js';
import { isIpv4 } from '../../base/subnet.js';
import { pause } from '../../base/system/pause.js';
import { isLoopback } from '../../net/ip.js';
import { INGRESSES_PREFIX } from '../store/record-keys.js';
import type { TermStore } from './term-store.js';

const RETENTION_MS = 24 * 3_600_000;
const RENEWAL_MS = 3_600_000;
const LOOKUP_TIMEOUT_MS = 2_000;
const MAX_ADDRESSES = 100;

/** When each address was last seen, in Unix ms. */
type LastSeen = Readonly<Record<string, number>>;

interface PortClientOptions {
  readonly store: Pick<TermStore, 'ingressEntries' | 'space' | 'writer'>;
  readonly clock: Pick<Clock, 'now'>;
  /** Returns the hosts of this scheduler and of the masters. */
  listHosts(): Promise<readonly string[]>;
  onChange(role: string): void;
}

export class PortClients {
  readonly #ingresses: Map<string, LastSeen>;
  #schedulers: readonly string[] | undefined;

  constructor(private readonly options: PortClientOptions) {
    const stored = options.store.ingressEntries.map(
      ({ value }) => JSON.parse(new TextDecoder().decode(value)) as [role: string, LastSeen],
    );
    this.#ingresses = new Map(stored);
  }

  /**
   * Returns the addresses that may reach the role's private ports. Rejects if the masters do not respond. Scheduler
   * addresses are cached for the term, because a newly added master sends no health checks until it becomes the
   * scheduler.
   */
  async addressesFor(role: string): Promise<Record<'ingresses' | 'schedulers', readonly string[]>> {
    this.#schedulers ??= await resolveHosts(await this.options.listHosts());
    const schedulers = this.#schedulers;
    const ingresses = Object.keys(this.#ingresses.get(role) ?? {}).flatMap((ip) => (isLoopback(ip) ? schedulers : ip));
    return { schedulers, ingresses: [...new Set(ingresses)].filter(isIpv4).sort() };
  }

  /** Records that an ingress at `address` serves routes of the role. */
  admitIngress(address: string, role: string): void {
    const now = this.options.clock.now().unixMs;
    const known = this.#ingresses.get(role);
    const seenAt = known?.[address];
    if (seenAt === undefined || now - seenAt >= RENEWAL_MS) this.#set(role, { ...known, [address]: now });
  }

  expire(): void {
    const oldest = this.options.clock.now().unixMs - RETENTION_MS;
    for (const [role, known] of this.#ingresses) {
      const recent = Object.entries(known).filter(([, seenAt]) => seenAt > oldest);
      if (recent.length < Object.keys(known).length) this.#set(role, Object.fromEntries(recent));
    }
  }

  /** Periodically removes expired ingress addresses, until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await pause(RENEWAL_MS, signal)) this.expire();
  }

  #set(role: string, all: LastSeen): void {
    const { onChange, store } = this.options;
    const newest = Object.entries(all)
      .sort(([, a], [, b]) => b - a)
      .slice(0, MAX_ADDRESSES);
    this.#ingresses.set(role, Object.fromEntries(newest));
    const value = newest.length === 0 ? undefined : Buffer.from(JSON.stringify([role, this.#ingresses.get(role)]));
    const key = INGRESSES_PREFIX + createHash('sha256').update(role).digest('hex');
    if (value === undefined || !store.space.isOverCapacity)
      store.writer.write(new Map([[key, value]]), () => undefined);
    onChange(role);
  }
}

/** Resolves hosts to IPv4 addresses. Omits names that do not resolve, and loopback addresses. */
async function resolveHosts(hosts: readonly string[]): Promise<readonly string[]> {
  const resolve = (host: string) =>
    Promise.race([lookup(host, { all: true, family: 4 }).catch(() => []), pause(LOOKUP_TIMEOUT_MS).then(() => [])]);
  const addresses = (await Promise.all(hosts.map(resolve))).flat().map(({ address }) => address);
  return [...new Set(addresses)]
    .filter((ip) => isIpv4(ip) && !isLoopback(ip))
    .sort()
    .slice(0, MAX_ADDRESSES);
}
