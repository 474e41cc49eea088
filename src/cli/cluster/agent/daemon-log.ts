/**
 * Implements `agent logs` and `master logs`: reads the daemon's `--external-log-file`, across daemon restarts and log
 * rotations.
 */

import { BackOff } from '../../../base/backoff.js';
import { isNotFound, isTransient, MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { systemRandom } from '../../../base/system/random.js';
import { sh } from '../../../base/text/shell-word.js';
import type { FilePart } from '../../../client/agent-client.js';
import { createAgentClient } from '../../../client/agent-endpoint.js';
import { type FileSource, LogFollower } from '../../../client/log-follower.js';
import { findAgentAddress, RelocatingAgentClient } from '../../../client/relocating-agent-client.js';
import { formatAddress } from '../../../net/address.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { tailLogFile } from '../../shared/logs/last-lines.js';
import { createTaskOutputWriter } from '../../shared/logs/task-output.js';
import { AGENT_REFERENCE_KIND, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export interface DaemonLogOptions {
  readonly follow: boolean;
  /** Number of existing lines to print from the end of the log. Undefined prints all. */
  readonly tail: number | undefined;
}

interface Daemon {
  /** Description for messages, such as `the agent on node-17`. */
  readonly name: string;
  /** Host on which the user can read the log directly. */
  readonly hostname: string;
  readonly kind: 'agent' | 'master';
  /** Reads the log from `offset`. Past the end of the file, it returns only the size. */
  readonly read: (offset: number, signal: AbortSignal) => Promise<FilePart>;
}

const NAME = 'log';
const POLL_MS = 250;
const RETRY = { firstMs: 250, maxMs: 5_000 };

/** Prints an agent's daemon log and returns the exit status. */
export async function showAgentLog(
  reference: string,
  options: DaemonLogOptions,
  session: ClusterSession,
): Promise<number> {
  const { client, timeoutMs } = session;
  const { agent } = await withinTimeout(timeoutMs, 'the agent', (signal) =>
    resolveReference(client, AGENT_REFERENCE_KIND, reference, { ...NON_DESTRUCTIVE, signal }),
  );
  const id = agent?.agent_id.value ?? '';
  const hostname = replaceControlChars(agent?.hostname ?? id);
  if (agent?.ip === undefined || agent.port === undefined) throw unreachable(hostname, 'its address is unknown');
  const files = new RelocatingAgentClient({
    address: { host: agent.ip, port: agent.port },
    find: () => findAgentAddress(client, id),
    connect: (address) => createAgentClient(client, { ...address, agentId: id }),
  });
  const read: Daemon['read'] = (offset, signal) => files.readFile('/slave/log', offset, undefined, signal);
  try {
    const name = `the agent on ${hostname}`;
    return await showLog({ name, hostname, kind: 'agent', read }, options, session);
  } catch (error) {
    if (!isTransient(error, 'daemon')) throw error;
    throw unreachable(hostname, error.message);
  } finally {
    files.close();
  }
}

/** Prints the log of the leading master and returns the exit status. */
export async function showMasterLog(options: DaemonLogOptions, session: ClusterSession): Promise<number> {
  const { client, timeoutMs } = session;
  const { master_info } = await withinTimeout(timeoutMs, 'the leader', (signal) => client.getInfo({ signal }));
  const hostname = replaceControlChars(master_info.hostname ?? master_info.id);
  const leader = addressText(client);
  const read: Daemon['read'] = async (offset, signal) => {
    const { read_file } = await client.call(
      { type: 'READ_FILE', read_file: { path: '/master/log', offset } },
      { signal },
    );
    // A new leader has a different log, in which the offset is meaningless.
    if (addressText(client) !== leader)
      throw new MesoError(
        'NOT_LEADER',
        `${hostname} is no longer the leader; read the rest of its log on that machine`,
        {
          suggestions: ['mesoctl master logs -f'],
        },
      );
    return { sizeBytes: Number(read_file?.size ?? 0), data: read_file?.data ?? new Uint8Array() };
  };
  return showLog({ name: `the master on ${hostname}`, hostname, kind: 'master', read }, options, session);
}

function addressText({ master }: ClusterSession['client']): string {
  return master === undefined ? '' : formatAddress(master);
}

async function showLog(
  daemon: Daemon,
  { follow, tail }: DaemonLogOptions,
  { console }: ClusterSession,
): Promise<number> {
  const interrupts = new InterruptSignalListener(1);
  const stopped = interrupts.stage(0);
  const { write } = createTaskOutputWriter(interrupts);
  const source = sourceOf(daemon, stopped);
  try {
    const start = tail === undefined ? undefined : await tailLogFile(source, NAME, tail);
    for (const part of start?.data ?? []) await write('stdout', part);
    const follower = start?.follower ?? new LogFollower(source, NAME);
    const printMessage = (line: string) => console.printMessage(`mesoctl: ${line}`);
    if (tail === undefined || follow) await copyLog(follower, { daemon, follow, stopped, printMessage, write });
  } catch (error) {
    if (!stopped.aborted) throw isNotFound(error) ? noLogFile(daemon) : error;
  } finally {
    interrupts.close();
  }
  return interrupts.first === undefined ? 0 : 128 + interrupts.first.signal;
}

interface CopyJob {
  readonly daemon: Daemon;
  /** Whether to keep polling at the end of the file and while the daemon is unavailable. */
  readonly follow: boolean;
  readonly stopped: AbortSignal;
  readonly printMessage: (line: string) => void;
  readonly write: (stream: 'stdout', data: Uint8Array) => Promise<void>;
}

async function copyLog(
  follower: LogFollower,
  { daemon, follow, stopped, printMessage, write }: CopyJob,
): Promise<void> {
  const retry = new BackOff(RETRY, systemRandom);
  let isUnavailable = false;
  let hasRead = false;
  while (!stopped.aborted) {
    try {
      const { data, isAtEnd, skipped } = await follower.step();
      if (isUnavailable) printMessage(`reconnected to ${daemon.name}`);
      isUnavailable = false;
      hasRead = true;
      retry.reset();
      if (skipped) printMessage('the log file was rotated or truncated; some lines may be missing');
      for (const part of data) await write('stdout', part);
      if (isAtEnd && !follow) return;
      if (isAtEnd) await pause(POLL_MS, stopped);
    } catch (error) {
      if (!follow || !hasRead || !isTransient(error, 'daemon')) throw error;
      if (!isUnavailable) printMessage(`cannot reach ${daemon.name} (${error.message.replace(/\.$/, '')}); retrying`);
      isUnavailable = true;
      await pause(retry.nextMs(), stopped);
    }
  }
}

/** Presents the daemon's log as a directory with a single file. */
function sourceOf({ read }: Daemon, signal: AbortSignal): FileSource {
  return {
    list: async () => {
      const { sizeBytes } = await read(Number.MAX_SAFE_INTEGER, signal);
      return [{ path: `/${NAME}`, size: sizeBytes }];
    },
    read: (_, offset) => read(offset, signal),
  };
}

function noLogFile({ hostname, kind, name }: Daemon): MesoError {
  return new MesoError(
    'NOT_FOUND',
    `${name} has no log file: it logs to stderr and was started without --external-log-file`,
    {
      suggestions: [`on ${hostname}: journalctl -u mesoctl-${kind}`, 'restart it with --external-log-file FILE'],
    },
  );
}

function unreachable(hostname: string, why: string): MesoError {
  return new MesoError('AGENT_UNREACHABLE', `cannot read the log: the agent on ${hostname} is unreachable: ${why}`, {
    suggestions: [sh`mesoctl agent show ${hostname}`],
  });
}
