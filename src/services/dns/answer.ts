/**
 * Turns a DNS query packet into a response packet. The server is authoritative for the `mesos` domain and refuses all
 * others. Pure.
 */
import { type Answer, AUTHORITATIVE_ANSWER, TRUNCATED_RESPONSE } from 'dns-packet';
import { type Question, Reply, readQuery, type Transport } from './message.js';
import { DOMAIN, type Finding, type Zone } from './zone.js';

/**
 * Record TTL in seconds. It is shorter than the default drain, so caches drop an instance before it is stopped.
 * Mesos-DNS uses 60.
 */
const TTL = 3;
/** Negative-caching TTL in seconds. It is short, so a client that queries just before an app starts finds it soon. */
const TTL_OF_NO = 5;
/**
 * Maximum number of zone results examined for a UDP query. Many instances may yield only duplicates or other record
 * types, and one datagram must not scan them all.
 */
const MOST_FINDINGS_FOR_UDP = 256;
const SERVER = 'ns1';
const NS: Answer = { type: 'NS', name: DOMAIN, ttl: TTL, data: `${SERVER}.${DOMAIN}` };
/** The serial number is constant, because zone transfers are not supported. */
const SOA: Answer = {
  type: 'SOA',
  name: DOMAIN,
  ttl: TTL_OF_NO,
  data: {
    mname: `${SERVER}.${DOMAIN}`,
    rname: `root.${SERVER}.${DOMAIN}`,
    serial: 1,
    refresh: 60,
    retry: 600,
    expire: 86_400,
    minimum: TTL_OF_NO,
  },
};

/** Returns the response packet, or undefined if none should be sent. */
export function answerQuery(zone: Zone, packet: Buffer, transport: Transport): Buffer | undefined {
  const query = readQuery(packet);
  if (query === undefined) return undefined;
  const { question } = query;
  const reply = new Reply(query, transport);
  if (typeof question === 'string') return reply.end(question);
  if (!isOurs(question)) return reply.end('REFUSED');
  if (question.name === DOMAIN) return answerForDomain(zone, question, reply);
  return answerForName(zone, question, reply, transport);
}

function isOurs({ class: kind, name, type }: Question): boolean {
  return (kind === 'IN' || kind === 'ANY') && type !== 'AXFR' && type !== 'IXFR' && `.${name}`.endsWith(`.${DOMAIN}`);
}

function answerForDomain(zone: Zone, question: Question, reply: Reply): Buffer {
  const records = [SOA, NS].filter((record) => isAsked(record, question));
  if (records.length === 0) reply.add('authorities', [SOA]);
  else reply.add('answers', records);
  if (records.includes(NS)) addAddresses(zone, [SERVER], reply);
  return reply.end('NOERROR', AUTHORITATIVE_ANSWER);
}

function answerForName(zone: Zone, question: Question, reply: Reply, transport: Transport): Buffer {
  const kinds = new Set<Finding['kind']>();
  const answered = new Set<string>();
  const targets = new Set<string>();
  // A TCP client has no larger transport to retry with, so it gets a random subset without the TC flag.
  const cutShort = () => reply.end('NOERROR', AUTHORITATIVE_ANSWER | (transport === 'udp' ? TRUNCATED_RESPONSE : 0));
  let left = transport === 'udp' ? MOST_FINDINGS_FOR_UDP : Number.POSITIVE_INFINITY;
  for (const finding of zone.find(question.name.slice(0, -DOMAIN.length - 1))) {
    if (left-- === 0) return cutShort();
    kinds.add(finding.kind);
    const record = recordOf(question.name, finding);
    if (record === undefined || !isAsked(record, question) || answered.has(keyOf(finding))) continue;
    if (!reply.add('answers', [record])) return cutShort();
    answered.add(keyOf(finding));
    if (finding.kind === 'service') targets.add(finding.target);
  }
  // Resolvers cache a negative answer, but try the next master after SERVFAIL.
  if (answered.size === 0 && kinds.has('untold') && !kinds.has('address')) return reply.end('SERVFAIL');
  if (answered.size === 0) reply.add('authorities', [SOA]);
  addAddresses(zone, targets, reply);
  return reply.end(kinds.size === 0 ? 'NXDOMAIN' : 'NOERROR', AUTHORITATIVE_ANSWER);
}

/**
 * Adds the targets' addresses to the additional section. Those that do not fit are omitted without setting TC (RFC
 * 2181, 9).
 */
function addAddresses(zone: Zone, targets: Iterable<string>, reply: Reply): void {
  for (const target of targets) {
    const findings = new Map(Array.from(zone.find(target), (finding) => [keyOf(finding), finding]));
    const records = [...findings.values()].flatMap((finding) => recordOf(`${target}.${DOMAIN}`, finding) ?? []);
    if (!reply.add('additionals', records)) return;
  }
}

function isAsked(record: Answer, { type }: Question): boolean {
  return type === record.type || type === 'ANY';
}

function recordOf(name: string, finding: Finding): Answer | undefined {
  if (finding.kind === 'address')
    return { type: finding.ip.includes(':') ? 'AAAA' : 'A', name, ttl: TTL, data: finding.ip };
  if (finding.kind !== 'service') return undefined;
  const data = { priority: 0, weight: 1, port: finding.port, target: `${finding.target}.${DOMAIN}` };
  return { type: 'SRV', name, ttl: TTL, data };
}

function keyOf(finding: Finding): string {
  if (finding.kind === 'address') return finding.ip;
  return finding.kind === 'service' ? `${finding.target}:${finding.port}` : finding.kind;
}
