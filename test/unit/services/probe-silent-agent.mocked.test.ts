/** A probe tells a hung task from a silent machine by connecting to the agent too. */
import { type AddressInfo, createServer, Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import type { ProbeResult, ProbeTarget } from '../../../src/services/core/protocol/protocol.js';
import { probe } from '../../../src/services/shell/probe.js';
import { Prober } from '../../../src/services/shell/prober.js';
import { httpCheck } from '../../sim/services/specs.js';
import { silentLogger, until } from '../http/fixture.js';

/** Attempts to connect to this port get no response. No packet is sent for them. */
const SILENT_PORT = -1;
/** Each resolves when a real attempt to connect has succeeded or failed. */
const attempts = vi.hoisted((): Promise<unknown>[] => []);
vi.mock('../../../src/net/dial.js', async (importOriginal) => {
  const original = await importOriginal<typeof import('../../../src/net/dial.js')>();
  const dial: typeof original.dial = (address) => {
    if (address.port === SILENT_PORT) return new Socket();
    const socket = original.dial(address);
    attempts.push(new Promise((resolve) => socket.once('connect', resolve).once('error', resolve)));
    return socket;
  };
  return { ...original, dial };
});

const definition = httpCheck({ intervalSeconds: 1, timeoutSeconds: 1 });
const checkOf = (port: number) => ({ check: 0, host: '127.0.0.1', port, definition });

async function portThatIs(state: 'accepting' | 'closed' | 'silent'): Promise<number> {
  if (state === 'silent') return SILENT_PORT;
  const server = createServer((socket) => socket.on('error', () => undefined).resume());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  if (state === 'closed') await new Promise((resolve) => server.close(resolve));
  else onTestFinished(() => void server.close());
  return port;
}

it.each([
  ['silent', 'silent', true],
  ['silent', 'accepting', undefined],
  ['silent', 'closed', undefined],
  ['accepting', 'silent', undefined],
  ['closed', 'silent', undefined],
] as const)(
  'with a %s port of the task and a %s port of the agent, isAgentSilent is %s',
  async (task, agent, expected) => {
    const { signal } = new AbortController();
    const [taskPort, agentPort] = [await portThatIs(task), await portThatIs(agent)];
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const probing = probe(checkOf(taskPort), signal, '127.0.0.1', agentPort);
    await Promise.all(attempts.splice(0));
    await vi.advanceTimersByTimeAsync(2_000);
    const result = await probing;
    expect([result.isGood, result.isAgentSilent]).toEqual([false, expected]);
  },
);

it('connects to the agent only for a target that asks for it, and only after a failure', async () => {
  const results: ProbeResult[] = [];
  const prober = new Prober({
    ...{ clock: systemClock, logger: silentLogger, ipOf: () => '127.0.0.1', portOf: () => SILENT_PORT },
    post: (batch) => results.push(...batch),
  });
  onTestFinished(() => prober.close());
  const target: ProbeTarget = { instanceId: 'web', incarnation: 1, agentId: 'a1', checks: [checkOf(SILENT_PORT)] };
  prober.watch(target);
  prober.watch({ ...target, instanceId: 'db', checksAgent: true });
  const flagsOf = (id: string) => results.filter(({ instanceId }) => instanceId === id).map((one) => one.isAgentSilent);
  await until('two results of each', () => flagsOf('db').length >= 2 && flagsOf('web').length >= 2);
  expect([flagsOf('db').slice(0, 2), flagsOf('web').slice(0, 2)]).toEqual([
    [undefined, true],
    [undefined, undefined],
  ]);
});

it('returns the target with the result of a leader check, which runs at once', async () => {
  const leader = { ...checkOf(await portThatIs('closed')), check: 'leader', definition: httpCheck() } as const;
  const target: ProbeTarget = { instanceId: 'db', incarnation: 1, checks: [leader] };
  // The clock stands still, so a check that is not due at once never runs.
  const now = systemClock.now();
  const [result] = await new Promise<readonly ProbeResult[]>((post) => {
    const prober = new Prober({ clock: { now: () => now }, logger: silentLogger, ipOf: () => undefined, post });
    onTestFinished(() => prober.close());
    prober.watch(target);
  });
  expect(result?.target).toBe(target);
});
