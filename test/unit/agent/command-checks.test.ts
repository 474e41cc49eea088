/** Checks by a command on containers that exist in name only. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { CheckRequest } from '../../../src/daemon/agent/core/protocol.js';
import { CommandChecks } from '../../../src/daemon/agent/shell/checks/command-checks.js';
import { until } from '../http/fixture.js';
import { frameworkInfo, taskInfo } from './core-harness.js';
import { FakeContainerizer, FakeMachine } from './fake-containerizer.js';

const TASK = 'c0ffee00-0000-4000-8000-000000000000';
const COMMAND = { value: 'ready', environment: { variables: [{ name: 'DEEP', value: '1' }] } };

let directory: string;
let machine: FakeMachine;
let checks: CommandChecks;
let containerizer: FakeContainerizer;

beforeEach(() => {
  directory = join(mkdtempSync(join(tmpdir(), 'mesoctl-checks-')), 'checks');
  machine = new FakeMachine();
  containerizer = new FakeContainerizer(machine, { onTerminated: (end) => void checks.onTerminated(end) });
  checks = new CommandChecks({
    containerizer,
    directory,
    processContext: () => ({ environment: { PATH: '/bin', DEEP: '0' }, user: 'web' }),
  });
});
afterEach(() => rmSync(join(directory, '..'), { recursive: true }));

function request(timeoutMs = 5_000): CheckRequest {
  return {
    containerId: TASK,
    agentId: 'S0',
    framework: frameworkInfo(),
    task: taskInfo('t'),
    kind: 'health',
    timeoutMs,
  };
}

async function started(): Promise<string> {
  await until('the command runs', () => containerizer.running.length > 0);
  return containerizer.running[0] ?? '';
}

describe('a check by a command', () => {
  test('joins the container of its task, as the user and in the environment of that', async () => {
    const finding = checks.run(request(), COMMAND);
    await machine.end(await started(), { waitStatus: 0 });
    expect(await finding).toEqual({ kind: 'exited', exitCode: 0 });
    expect(containerizer.specs).toMatchObject([
      { joins: TASK, argv: ['/bin/sh', '-c', 'ready'], user: 'web', environment: { PATH: '/bin', DEEP: '1' } },
    ]);
  });

  test('is run as the user of the task also by clients that write an empty name', async () => {
    const finding = checks.run(request(), { ...COMMAND, user: '' });
    await machine.end(await started(), { waitStatus: 0 });
    await finding;
    expect(containerizer.specs).toMatchObject([{ user: 'web' }]);
  });

  test('tells the last line that a failing one said, and keeps nothing of it', async () => {
    const finding = checks.run(request(), COMMAND);
    const containerId = await started();
    mkdirSync(join(directory, containerId));
    writeFileSync(join(directory, containerId, 'stderr'), 'looking\nno database\n\n');
    await machine.end(containerId, { waitStatus: 3 << 8 });
    expect(await finding).toEqual({ kind: 'exited', exitCode: 3, said: 'no database' });
    await until('it is gone', () => readdirSync(directory).length === 0);
  });

  test('is destroyed when its time is over', async () => {
    expect(await checks.run(request(30), COMMAND)).toEqual({
      kind: 'failed',
      message: 'Command timed out after 30ms',
    });
    expect(containerizer.running).toEqual([]);
  });

  test('that could not even begin in its time says nothing of the task', async () => {
    containerizer.launch = () => new Promise(() => undefined);
    expect(await checks.run(request(30), COMMAND)).toEqual({
      kind: 'unavailable',
      message: 'the command has not begun after 30ms',
    });
  });

  test('that ended in time has, also where the agent stood still until after it', async () => {
    const finding = checks.run(request(300), COMMAND);
    const containerId = await started();
    const untilMs = performance.now() + 800;
    while (performance.now() < untilMs);
    // The supervisor's word takes a few turns of the loop.
    setTimeout(() => void machine.end(containerId, { waitStatus: 0 }), 20);
    expect(await finding).toEqual({ kind: 'exited', exitCode: 0 });
  });

  test.each([
    [{ waitStatus: 9 }, 'unavailable'],
    [{ waitStatus: undefined }, 'unavailable'],
    [{ waitStatus: 11 }, 'failed'],
  ])('that ends with %j is %s', async (end, kind) => {
    const finding = checks.run(request(), COMMAND);
    await machine.end(await started(), end);
    expect(await finding).toMatchObject({ kind });
  });

  test('that cannot be launched says nothing of the task, unless its program is not there', async () => {
    containerizer.failNext = 'no memory';
    expect(await checks.run(request(), COMMAND)).toEqual({ kind: 'unavailable', message: 'no memory' });
    const missing = new MesoError('LAUNCH_FAILED', 'cannot execute "ready"', { details: { stage: 18 } });
    containerizer.launch = () => Promise.reject(missing);
    expect(await checks.run(request(), COMMAND)).toEqual({ kind: 'failed', message: 'cannot execute "ready"' });
  });

  test('ends with its agent', async () => {
    const finding = checks.run(request(), COMMAND);
    await started();
    await checks.close();
    expect(containerizer.running).toEqual([]);
    expect(await finding).toMatchObject({ kind: 'unavailable' });
  });
});
