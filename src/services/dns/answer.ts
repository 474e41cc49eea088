/**
 * Turns a DNS query packet into a response packet. The server is authoritative for the `mesos` domain and refuses all
 * others. Pure.
 */
import { type Answer, AUTHORITATIVE_ANSWER, TRUNCATED_RESPONSE } from 'dns-packet';
import { type DnsQuestion, DnsResponseBuilder, type DnsTransport, parseDnsQuery } from './message.js';
import { DOMAIN, type Zone, type ZoneLookupResult } from './zone.js';

/**
 * Record TTL in seconds. It is shorter than the default drain, so caches drop an instance before it is stopped.
 * Mesos-DNS uses 60.
 */
const TTL = 3;
/** Negative-caching TTL in seconds. It is short, so a client that queries just before an app starts finds it soon. */
const NEGATIVE_TTL = 5;
/**
 * Maximum number of zone results examined for a UDP query. Many instances may yield only duplicates or other record
 * types, and one datagram must not scan them all.
 */
const MAX_UDP_RESULTS = 256;
const SERVER = 'ns1';
const NS: Answer = { type: 'NS', name: DOMAIN, ttl: TTL, data: `${SERVER}.${DOMAIN}` };
/** The serial number is constant, because zone transfers are not supported. */
const SOA: Answer = {
  type: 'SOA',
  name: DOMAIN,
  ttl: NEGATIVE_TTL,
  data: {
    mname: `${SERVER}.${DOMAIN}`,
    rname: `root.${SERVER}.${DOMAIN}`,
    serial: 1,
    refresh: 60,
    retry: 600,
    expire: 86_400,
    minimum: NEGATIVE_TTL,
  },
};

/** Returns the response packet, or undefined if none should be sent. */
export function answerQuery(zone: Zone, packet: Buffer, transport: DnsTransport): Buffer | undefined {
  const query = parseDnsQuery(packet);
  if (query === undefined) return undefined;
  const { question } = query;
  const reply = new DnsResponseBuilder(query, transport);
  if (typeof question === 'string') return reply.end(question);
  if (!isInZone(question)) return reply.end('REFUSED');
  if (question.name === DOMAIN) return answerForDomain(zone, question, reply);
  return answerForName(zone, question, reply, transport);
}

function isInZone({ class: kind, name, type }: DnsQuestion): boolean {
  return (kind === 'IN' || kind === 'ANY') && type !== 'AXFR' && type !== 'IXFR' && `.${name}`.endsWith(`.${DOMAIN}`);
}

function answerForDomain(zone: Zone, question: DnsQuestion, reply: DnsResponseBuilder): Buffer {
  const records = [SOA, NS].filter((record) => matchesType(record, question));
  if (records.length === 0) reply.add('authorities', [SOA]);
  else reply.add('answers', records);
  if (records.includes(NS)) addAddresses(zone, [SERVER], reply);
  return reply.end('NOERROR', AUTHORITATIVE_ANSWER);
}

function answerForName(zone: Zone, question: DnsQuestion, reply: DnsResponseBuilder, transport: DnsTransport): Buffer {
  const kinds = new Set<ZoneLookupResult['kind']>();
  const answered = new Set<string>();
  const targets = new Set<string>();
  // A TCP client has no larger transport to retry with, so it gets a random subset without the TC flag.
  const truncate = () => reply.end('NOERROR', AUTHORITATIVE_ANSWER | (transport === 'udp' ? TRUNCATED_RESPONSE : 0));
  let left = transport === 'udp' ? MAX_UDP_RESULTS : Number.POSITIVE_INFINITY;
  for (const result of zone.find(question.name.slice(0, -DOMAIN.length - 1))) {
    if (left-- === 0) return truncate();
    kinds.add(result.kind);
    const record = recordOf(question.name, result);
    if (record === undefined || !matchesType(record, question) || answered.has(keyOf(result))) continue;
    if (!reply.add('answers', [record])) return truncate();
    answered.add(keyOf(result));
    if (result.kind === 'service') targets.add(result.target);
  }
  // Resolvers cache a negative answer, and dnsmasq stays with a master after SERVFAIL. REFUSED makes them try another.
  if (answered.size === 0 && kinds.has('not-yet-known') && !kinds.has('address')) return reply.end('REFUSED');
  if (answered.size === 0) reply.add('authorities', [SOA]);
  addAddresses(zone, targets, reply);
  return reply.end(kinds.size === 0 ? 'NXDOMAIN' : 'NOERROR', AUTHORITATIVE_ANSWER);
}

/**
 * Adds the targets' addresses to the additional section. Those that do not fit are omitted without setting TC (RFC
 * 2181, 9).
 */
function addAddresses(zone: Zone, targets: Iterable<string>, reply: DnsResponseBuilder): void {
  for (const target of targets) {
    const results = new Map(Array.from(zone.find(target), (result) => [keyOf(result), result]));
    const records = [...results.values()].flatMap((result) => recordOf(`${target}.${DOMAIN}`, result) ?? []);
    if (!reply.add('additionals', records)) return;
  }
}

function matchesType(record: Answer, { type }: DnsQuestion): boolean {
  return type === record.type || type === 'ANY';
}

function recordOf(name: string, result: ZoneLookupResult): Answer | undefined {
  if (result.kind === 'address')
    return { type: result.ip.includes(':') ? 'AAAA' : 'A', name, ttl: TTL, data: result.ip };
  if (result.kind !== 'service') return undefined;
  const data = { priority: 0, weight: 1, port: result.port, target: `${result.target}.${DOMAIN}` };
  return { type: 'SRV', name, ttl: TTL, data };
}

function keyOf(result: ZoneLookupResult): string {
  if (result.kind === 'address') return result.ip;
  return result.kind === 'service' ? `${result.target}:${result.port}` : result.kind;
}
