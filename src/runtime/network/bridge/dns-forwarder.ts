/**
 * Forwards the DNS queries of containers to the machine's name servers, over UDP and TCP. It listens on the gateway
 * address of each subnet of the bridge, and the NAT table redirects port 53 there. Containers need it when the
 * machine's resolver listens on a loopback address.
 *
 * Invariants: only addresses of the bridge get a reply; every query and connection has a deadline; neither a container
 * nor a role can use up the capacity; the sockets do not keep the process alive.
 */
import type { Socket } from 'node:net';
import { getErrorMessage } from '../../../base/error.js';
import { addToCount } from '../../../base/group-by.js';
import {
  gatewayOf,
  ipv4ToNumber,
  isIpv4,
  numberToIpv4,
  parseSubnet,
  type Subnet,
  subnetContains,
} from '../../../base/subnet.js';
import type { Logger } from '../../../base/system/logger.js';
import { dial } from '../../../net/dial.js';
import { createSocketServer, listen, listenForDatagrams } from '../../../net/listen.js';
import { requestOverUdp } from '../../../net/udp-request.js';
import { readNameServers } from '../resolver.js';
import { DNS_FORWARDER_PORT, DNS_PORT } from './nat-rules.js';

/** Limits on queries and connections in progress. A query beyond them is dropped, and its client retries. */
const MAX_PENDING = 512;
const MAX_PENDING_PER_CLIENT = 128;
/**
 * Limits a role's pending queries to this multiple of the free slots, so that one role cannot take all `MAX_PENDING`
 * slots.
 */
const PENDING_PER_FREE_SLOT = 3;
/** Delay before trying the next server. It must be below the usual client timeout of 5 s. */
const FAILOVER_MS = 2_000;
const QUERY_TIMEOUT_MS = 10_000;
const CONNECTION_LIFETIME_MS = 60_000;
const SERVERS_CACHE_MS = 1_000;

export class DnsForwarder {
  /** Functions that close the listening sockets, keyed by subnet. */
  readonly #listeners = new Map<string, () => void>();
  readonly #pendingByClient = new Map<string, number>();
  /** Number of pending queries by role. Clients of an unknown role share one entry. */
  readonly #pendingByRole = new Map<string | undefined, number>();
  #pending = 0;
  #servers: Promise<readonly string[]> | undefined;

  constructor(
    private readonly logger: Logger,
    private readonly findRole: (address: string) => string | undefined,
  ) {}

  /** Updates the listeners to match these subnets. Never rejects, because containers can run without the forwarder. */
  async listenIn(ranges: readonly string[]): Promise<void> {
    for (const [range, close] of this.#listeners) {
      if (ranges.includes(range)) continue;
      close();
      this.#listeners.delete(range);
    }
    for (const range of ranges) {
      const subnet = parseSubnet(range);
      if (subnet === undefined || this.#listeners.has(range)) continue;
      try {
        this.#listeners.set(range, await this.#listen(subnet));
      } catch (error) {
        const fields = { subnet: range, port: DNS_FORWARDER_PORT, reason: getErrorMessage(error) };
        this.logger.warn(fields, 'cannot open the DNS forwarder; containers cannot use name servers on loopback');
      }
    }
  }

  /** Returns the name server address for containers in this subnet, or undefined if the forwarder does not listen there. */
  addressIn(range: string): string | undefined {
    const subnet = this.#listeners.has(range) ? parseSubnet(range) : undefined;
    return subnet && numberToIpv4(gatewayOf(subnet));
  }

  async #listen(subnet: Subnet): Promise<() => void> {
    const endpoint = { ip: numberToIpv4(gatewayOf(subnet)), port: DNS_FORWARDER_PORT };
    const onError = (reason: string) => this.logger.warn({ reason }, 'socket error in the DNS forwarder');
    const udp = (await listenForDatagrams(endpoint, onError)).unref();
    const tcp = createSocketServer((socket) => {
      socket.on('error', () => socket.destroy()).unref();
      if (!this.#admit(subnet, socket.remoteAddress ?? '', () => this.#relay(socket))) socket.destroy();
    }).unref();
    await listen(tcp, { ...endpoint, backlog: MAX_PENDING }, onError).catch((error: unknown) => {
      udp.close();
      throw error;
    });
    udp.on('message', (query, from) =>
      this.#admit(subnet, from.address, async () => {
        const reply = await this.#query(query);
        if (reply !== undefined) udp.send(reply, from.port, from.address, () => undefined);
      }),
    );
    return () => {
      udp.close();
      tcp.close();
    };
  }

  /** Starts `work` and returns true if the client is on the bridge and within the limits. */
  #admit(subnet: Subnet, client: string, work: () => Promise<void>): boolean {
    if (!isIpv4(client) || !subnetContains(subnet, ipv4ToNumber(client))) return false;
    if ((this.#pendingByClient.get(client) ?? 0) >= MAX_PENDING_PER_CLIENT) return false;
    const role = this.findRole(client);
    if ((this.#pendingByRole.get(role) ?? 0) >= (MAX_PENDING - this.#pending) * PENDING_PER_FREE_SLOT) return false;
    this.#count(client, role, 1);
    void work()
      .catch((error: unknown) =>
        this.logger.debug({ client, reason: getErrorMessage(error) }, 'cannot forward a DNS query'),
      )
      .finally(() => this.#count(client, role, -1));
    return true;
  }

  #count(client: string, role: string | undefined, change: 1 | -1): void {
    addToCount(this.#pendingByClient, client, change);
    addToCount(this.#pendingByRole, role, change);
    this.#pending += change;
  }

  #nameServers(): Promise<readonly string[]> {
    if (this.#servers !== undefined) return this.#servers;
    this.#servers = readNameServers();
    setTimeout(() => {
      this.#servers = undefined;
    }, SERVERS_CACHE_MS).unref();
    return this.#servers;
  }

  async #query(query: Buffer): Promise<Buffer | undefined> {
    const servers = await this.#nameServers();
    for (const [i, ip] of servers.entries()) {
      const timeoutMs = i === servers.length - 1 ? QUERY_TIMEOUT_MS : FAILOVER_MS;
      const reply = await requestOverUdp({ ip, port: DNS_PORT }, query, timeoutMs);
      if (reply !== undefined) return reply;
    }
    return undefined;
  }

  /** Relays a TCP connection to a name server. Resolves when the client's connection closes. */
  async #relay(client: Socket): Promise<void> {
    const closed = new Promise((resolve) => client.once('close', resolve));
    const deadline = setTimeout(() => client.destroy(), CONNECTION_LIFETIME_MS).unref();
    // A client that has sent all its queries still gets the replies.
    client.allowHalfOpen = true;
    let server: Socket | undefined;
    for (const ip of await this.#nameServers()) server ??= await connectTo(ip);
    if (server === undefined) client.destroy();
    else {
      server.on('error', () => client.destroy()).on('end', () => client.resume());
      client.pipe(server).pipe(client);
    }
    await closed;
    clearTimeout(deadline);
    server?.destroy();
  }
}

function connectTo(host: string): Promise<Socket | undefined> {
  const socket = dial({ host, port: DNS_PORT }).unref();
  const timer = setTimeout(() => socket.destroy(), FAILOVER_MS).unref();
  return new Promise<Socket | undefined>((resolve) => {
    socket.once('connect', () => resolve(socket)).once('close', () => resolve(undefined));
    socket.on('error', () => socket.destroy());
  }).finally(() => clearTimeout(timer));
}
