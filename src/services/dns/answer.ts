/** From the bytes of a query to those of its reply: with authority for `mesos`, and for nothing else. Pure. */
import { type Answer, AUTHORITATIVE_ANSWER, TRUNCATED_RESPONSE } from 'dns-packet';
import { type Question, Reply, readQuery, type Transport } from './message.js';
import { DOMAIN, type Finding, type Zone } from './zone.js';

/** In seconds. It is shorter than the default drain, so that caches drop an instance before it is stopped. Mesos-DNS has 60. */
const TTL = 3;
/** Who asks for an app just before it runs should not miss it for a minute. */
const TTL_OF_NO = 5;
/** Many instances have few addresses, or none of the type: a datagram must not cost a walk over all of them. */
const MOST_FINDINGS_FOR_UDP = 256;
const SERVER = 'ns1';
const NS: Answer = { type: 'NS', name: DOMAIN, ttl: TTL, data: `${SERVER}.${DOMAIN}` };
/** Nobody may copy the zone, so nobody looks at its serial number. */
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

/** undefined: none is sent. */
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
  // Over TCP there is no other way to ask: the records are a random choice then.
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
  // A resolver keeps a no; after a failure it asks the next master.
  if (answered.size === 0 && kinds.has('untold') && !kinds.has('address')) return reply.end('SERVFAIL');
  if (answered.size === 0) reply.add('authorities', [SOA]);
  addAddresses(zone, targets, reply);
  return reply.end(kinds.size === 0 ? 'NXDOMAIN' : 'NOERROR', AUTHORITATIVE_ANSWER);
}

/** They save further questions, and are left out without a word where there is no room (RFC 2181, 9). */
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
