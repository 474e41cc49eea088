// A DNS zone for a small cluster, and helpers that query it as resolvers do.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { type Answer, type DecodedPacket, decode, encode, type Packet, type RecordType } from 'dns-packet';
import { seededRandom } from '../../../../src/base/random.js';
import { answerQuery } from '../../../../src/services/dns/answer.js';
import type { DnsTask } from '../../../../src/services/dns/dns-task.js';
import type { DnsTransport } from '../../../../src/services/dns/message.js';
import { Zone } from '../../../../src/services/dns/zone.js';

export type DecodedReply = DecodedPacket & { readonly rcode: string };

export function zoneOf(tasks: readonly Partial<DnsTask>[] = [], random = seededRandom(1)): Zone {
  const zone = new Zone(random);
  const leader = { ips: ['10.0.0.2'], port: 5050 };
  zone.masters = { all: [{ ips: ['10.0.0.1'], port: 5050 }, leader], leader };
  zone.scheduler = { ips: ['10.0.0.1'], port: 8080 };
  zone.ownIps = ['10.0.0.2'];
  zone.putAgent('c-S9', { ip: '10.0.1.9', port: 5051 });
  zone.putAgent('c-S10', { ip: '10.0.1.10', port: 5052 });
  zone.hasAgents = true;
  zone.hasTasks = true;
  for (const [i, task] of tasks.entries()) zone.tasks.change({ key: `i${i}`, task: taskOf({ id: `t${i}`, ...task }) });
  return zone;
}

/** Builds a task of the app /a/b with a port named "http". */
export function taskOf(more: Partial<DnsTask> = {}): DnsTask {
  const ports = [{ name: 'http', number: 31_000, protocols: ['tcp'], isOfAgent: true }] as const;
  return { id: 't', name: 'b.a', agentId: 'c-S9', addresses: [], ports, ...more };
}

export function queryOf(name: string, type = 'A', more: Packet = {}): Buffer {
  return encode({ type: 'query', id: 7, questions: [{ name, type: type as RecordType }], ...more });
}

export function replyTo(zone: Zone, query: Buffer, transport: DnsTransport = 'udp'): DecodedReply {
  return decode(answerQuery(zone, query, transport) ?? Buffer.alloc(0)) as DecodedReply;
}

/** Returns the answer records as sorted text, or the response code if there are none. */
export function answerTexts({ answers = [], rcode }: DecodedReply): readonly string[] | string {
  return answers.length === 0 ? rcode : answers.map(textOf).sort();
}

export function queryZone(zone: Zone, name: string, type = 'A'): readonly string[] | string {
  return answerTexts(replyTo(zone, queryOf(name, type), 'tcp'));
}

function textOf(record: Answer): string {
  if (record.type === 'SRV') return `${record.data.target}:${record.data.port}`;
  return 'data' in record && typeof record.data === 'string' ? record.data : record.type;
}

/** Sends the queries over UDP to 127.0.0.1 and returns the first reply. */
export async function queryOverUdp(port: number, ...queries: readonly Buffer[]): Promise<DecodedReply> {
  const socket = createSocket('udp4');
  try {
    for (const query of queries) socket.send(query, port, '127.0.0.1');
    const [reply] = await once(socket, 'message');
    return decode(reply) as DecodedReply;
  } finally {
    socket.close();
  }
}

/**
 * Sends the queries on one TCP connection to 127.0.0.1, half-closes it, and returns all replies until the server closes
 * it.
 */
export async function queryOverTcp(port: number, ...queries: readonly Buffer[]): Promise<readonly DecodedReply[]> {
  const socket = connect(port, '127.0.0.1').end(Buffer.concat(queries.map(framed)));
  const replies: DecodedReply[] = [];
  for (let rest = Buffer.concat(await socket.toArray()); rest.length > 0; rest = rest.subarray(2 + rest.readUInt16BE()))
    replies.push(decode(rest.subarray(2)) as DecodedReply);
  return replies;
}

export function framed(query: Buffer): Buffer {
  return Buffer.concat([Buffer.from([query.length >> 8, query.length & 0xff]), query]);
}
