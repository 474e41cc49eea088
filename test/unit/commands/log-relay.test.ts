/** Following a log after the caller has lost access to it. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { deferred } from '../../../src/base/system/deferred.js';
import { LogRelay } from '../../../src/cli/shared/logs/log-relay.js';
import type { AgentFileClient } from '../../../src/client/relocating-agent-client.js';

it('reports that the agent keeps denying access, instead of retrying in silence', async () => {
  const error = new MesoError('NOT_ALLOWED', '403 Forbidden.');
  const deny = () => Promise.reject(error);
  const options = {
    agent: { listFiles: deny, readFile: deny, callExtension: deny, close: () => undefined },
    sandbox: '/s',
    write: async () => undefined,
    warn: () => undefined,
  };
  let relay: LogRelay | undefined;
  const denied = new Promise((onDenied) => {
    relay = new LogRelay({ ...options, names: ['stdout'], onDenied });
  });
  expect(await denied).toBe(error);
  await relay?.stop();
});

it('needs one request for each MiB of a large log', async () => {
  const log = Buffer.alloc(3 * 2 ** 20, 'line\n');
  const offsets = new Set<number>();
  const parts: Uint8Array[] = [];
  const agent: AgentFileClient = {
    callExtension: () => Promise.reject(new Error('only an attached client makes extension calls')),
    listFiles: async () => [{ path: '/s/stdout', size: log.length }],
    async readFile(_, offset, length = 65_536) {
      if (offset < log.length) offsets.add(offset);
      return { sizeBytes: log.length, data: log.subarray(offset, offset + length) };
    },
    close() {},
  };
  const write = async (_: string, data: Uint8Array) => void parts.push(data);
  await new LogRelay({ agent, sandbox: '/s', names: ['stdout'], write, warn() {} }).drain();
  expect(Buffer.concat(parts).equals(log)).toBe(true);
  expect([...offsets]).toEqual([0, 2 ** 20, 2 ** 21]);
});

function attach(callExtension: AgentFileClient['callExtension'], written = Promise.resolve()) {
  const parts: string[] = [];
  const agent: AgentFileClient = {
    callExtension,
    listFiles: async () => [{ path: '/s/stdout', size: 3 }],
    readFile: async (_, offset) => ({ sizeBytes: 3, data: Buffer.from('old').subarray(offset) }),
    close() {},
  };
  const write = (_: string, data: Uint8Array) => {
    parts.push(Buffer.from(data).toString());
    return written;
  };
  return {
    parts,
    relay: new LogRelay({ agent, sandbox: '/s', names: ['stdout'], isAttached: true, write, warn() {} }),
  };
}

it.each([
  [400, 'BAD_INPUT'],
  [404, 'NOT_FOUND'],
  [501, 'PROTOCOL'],
] as const)('reads the log files of an agent that responds to READ_OUTPUT with %i', async (status, code) => {
  const { parts, relay } = attach(() => Promise.reject(new MesoError(code, 'refused', { details: { status } })));
  await relay.drain();
  expect([parts, relay.hasLost]).toEqual([['old'], false]);
});

it('reports a loss if the retained output starts after the requested offset', async () => {
  const { relay } = attach(async ({ type }) => ({ type, output: { offset: 9, size: 9, data: Buffer.alloc(0) } }));
  await relay.drain();
  expect(relay.hasLost).toBe(true);
});

it('renews its lease while stdout is blocked, and detaches when it stops', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const calls: unknown[] = [];
  const written = deferred<void>();
  const { parts, relay } = attach(async ({ read_output, type }) => {
    calls.push(read_output);
    return { type, output: { offset: 0, size: 1, data: Buffer.from('x') } };
  }, written.promise);
  await vi.advanceTimersByTimeAsync(10_000);
  const stopped = relay.stop();
  written.resolve();
  await stopped;
  expect(parts).toEqual(['x']);
  expect(calls).toMatchObject([{ offset: 0 }, { length: 0 }, { detach: true }]);
});
