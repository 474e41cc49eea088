/** Finds the servers for which a container waits. A hung app logs nothing, but the kernel knows which side sent last. */
import { readlink } from 'node:fs/promises';
import { getOrInsert } from '../../base/get-or-insert.js';
import { runNetworkTool } from './network-tool.js';

const MIN_WAIT_MS = 2_000;
/** Concurrent callers share one run of `ss` for each container. */
const reads = new Map<number, Promise<string>>();

/**
 * Returns the `IP:PORT` of each outgoing connection that waits for its peer. Returns none on the host's network, whose
 * sockets belong to others too. Needs root.
 */
export async function readAwaitedPeers(pid: number): Promise<readonly string[]> {
  const namespace = `/proc/${pid}/ns/net`;
  if ((await readlink(namespace)) === (await readlink('/proc/self/ns/net'))) return [];
  const states = ['listening', 'established', 'syn-sent'].flatMap((state) => ['state', state]);
  const run = () => runNetworkTool('nsenter', [`--net=${namespace}`, 'ss', '-tinHO', ...states]);
  const output = await getOrInsert(reads, pid, () => run().finally(() => reads.delete(pid)));
  const sockets = output.split('\n').map(parseSocket);
  const served = new Set(sockets.filter(({ state }) => state === 'LISTEN').map(({ port }) => port));
  return sockets.filter(({ isWaiting, port }) => isWaiting && !served.has(port)).map(({ peer }) => peer);
}

function parseSocket(line: string) {
  const [state, , , local = '', peer = '', ...fields] = line.split(/\s+/);
  // `ss` omits the fields that are zero. `lastsnd` and `lastrcv` are the ms since the last data in each direction.
  const field = (name: string) => Number(fields.find((one) => one.startsWith(`${name}:`))?.split(':')[1] ?? 0);
  const hasSentLast = field('bytes_received') === 0 || field('lastsnd') < field('lastrcv');
  const isUnanswered = field('bytes_sent') > 0 && hasSentLast && field('lastsnd') >= MIN_WAIT_MS;
  const isWaiting = state === 'SYN-SENT' ? field('segs_out') > 1 : isUnanswered;
  return { state, isWaiting, port: local.split(':').at(-1), peer: peer.replace(/^\[::ffff:(.+)\]/, '$1') };
}
