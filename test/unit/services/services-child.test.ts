import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Logger } from '../../../src/base/system/logger.js';
import type { ServicesSettings } from '../../../src/client/services-channel.js';
import {
  ServicesProcessSupervisor,
  type ServicesSupervisorOptions,
} from '../../../src/daemon/master/services-child.js';
import { until } from '../http/fixture.js';

interface Line {
  readonly fields: Readonly<Record<string, unknown>>;
  readonly message: string;
}

/** Scripts that stand in for the services process. */
const SAYS_READY = `process.send({ kind: 'ready' });`;
const ANSWERS = `${SAYS_READY}
process.on('message', ({ kind, settings }) => {
  if (kind === 'start') process.send({ kind: 'serving', url: settings.hostname });
  if (kind === 'ping') process.send({ kind: 'pong' });
  if (kind === 'stop') process.exit(0);
});`;

const open = new Set<ServicesProcessSupervisor>();
afterEach(async () => {
  for (const child of open) await child.stop();
  open.clear();
});

function start(program: string, options: Partial<ServicesSupervisorOptions> = {}) {
  const lines: Line[] = [];
  const log = (fields: object, message: string) => lines.push({ fields: { ...fields }, message });
  const logger: Logger = { debug: log, info: log, warn: log, error: log, child: () => logger };
  const processes: ChildProcess[] = [];
  const child = new ServicesProcessSupervisor({
    logger,
    memoryBytes: 2 ** 27,
    settings: async () => ({ hostname: 'here' }) as ServicesSettings,
    startProcess: (flags) => {
      const started = spawn(process.execPath, [...flags, '-e', program], {
        stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      });
      processes.push(started);
      return started;
    },
    ...options,
  });
  open.add(child);
  child.start();
  const restarts = () => lines.flatMap(({ fields: { retryInMs } }) => (retryInMs === undefined ? [] : [retryInMs]));
  return { child, lines, processes, restarts };
}

describe('the services subprocess', () => {
  test('is restarted after 0.2, 0.4 and 0.8 s if it keeps exiting', async () => {
    const { processes, restarts } = start('process.exit(3)');
    await until('four starts', () => processes.length === 4, 30_000);
    expect(restarts().slice(0, 3)).toEqual([200, 400, 800]);
  });

  test('gets twice the startup timeout after a start that timed out', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const { processes, restarts } = start(`process.on('message', () => process.exit(0))`);
    for (const deadlineMs of [30_000, 60_000]) {
      const slow = processes.at(-1) as ChildProcess;
      vi.advanceTimersByTime(deadlineMs - 1);
      expect(slow.killed).toBe(false);
      vi.advanceTimersByTime(1);
      await once(slow, 'exit');
      // The next timer may belong to another file in this worker.
      vi.advanceTimersByTime(Number(restarts().at(-1)));
    }
    expect(processes).toHaveLength(3);
  });

  test('is retried after it fails to spawn', async () => {
    let tries = 0;
    const { restarts } = start('', {
      startProcess: () => {
        tries += 1;
        throw new Error('no such program');
      },
    });
    await until('two tries', () => tries === 2);
    expect(restarts()[0]).toBe(200);
  });

  test('receives its settings when ready and reports its URL', async () => {
    const urls: string[] = [];
    start(ANSWERS, { onServing: (url) => urls.push(url) });
    await until('it serves', () => urls.length === 1);
    expect(urls).toEqual(['here']);
  });

  test('is killed and restarted if it does not answer pings', async () => {
    const { lines, processes } = start(`${SAYS_READY} setInterval(() => undefined, 1000);`, { pingIntervalMs: 20 });
    await until('another one', () => processes.length === 2, 30_000);
    expect(processes[0]?.signalCode).toBe('SIGKILL');
    expect(lines.map(({ message }) => message)).toContain('killing the services process');
  });

  test('may miss more pings after it has asked for a grace period', async () => {
    const script = `${SAYS_READY} process.send({ kind: 'pong', graceMs: 30000 }); setInterval(() => undefined, 1000);`;
    const { child, processes } = start(script, { pingIntervalMs: 200 });
    const send = vi.spyOn(child, 'send');
    await until('it is killed', () => processes[0]?.signalCode === 'SIGKILL', 30_000);
    expect(send.mock.calls.filter(([{ kind }]) => kind === 'ping').length).toBeGreaterThanOrEqual(9);
  });

  test('keeps running while it answers pings', async () => {
    const { child, processes } = start(ANSWERS, { pingIntervalMs: 20 });
    const [first] = processes;
    let pings = 0;
    first?.on('message', (message) => {
      if ((message as { readonly kind: string }).kind === 'pong') pings += 1;
    });
    await until('many answers', () => pings >= 10, 30_000);
    await child.stop();
    expect([first?.exitCode, processes.length]).toEqual([0, 1]);
  });

  test('is killed and not restarted if it ignores the stop request', async () => {
    const { child, processes } = start('setInterval(() => undefined, 1000);');
    await child.stop();
    expect([processes[0]?.signalCode, processes.length]).toEqual(['SIGKILL', 1]);
  });
});
