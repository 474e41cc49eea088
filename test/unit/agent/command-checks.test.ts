/** Tests of command checks with a fake containerizer. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { CheckRequest } from '../../../src/daemon/agent/core/protocol.js';
import { CommandChecks } from '../../../src/daemon/agent/shell/checks/command-checks.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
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
    sandboxPath: () => join(directory, '..'),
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

const outputFile = () => join(directory, '../.mesoctl-health-check');

/** Runs a check that prints `stderr`, for a task whose environment has the secret. */
async function runPrinting(stderr: string, secret: mesos.Secret, exitCode = 3) {
  const variables = [{ name: 'PASSWORD', type: 'SECRET', secret } as const];
  const task = taskInfo('t', { command: { value: 'serve', environment: { variables } } });
  const result = checks.run({ ...request(), task }, COMMAND);
  const containerId = await started();
  mkdirSync(join(directory, containerId));
  writeFileSync(join(directory, containerId, 'stderr'), stderr);
  await machine.end(containerId, { waitStatus: exitCode << 8 });
  expect(await result).toEqual({ kind: 'exited', exitCode });
  return existsSync(outputFile()) ? readFileSync(outputFile(), 'utf8') : undefined;
}

const secretOf = (value: string): mesos.Secret => ({ type: 'VALUE', value: { data: Buffer.from(value) } });

describe('a command check', () => {
  test("joins the task's container with the task's user and environment", async () => {
    const result = checks.run(request(), COMMAND);
    await machine.end(await started(), { waitStatus: 0 });
    expect(await result).toEqual({ kind: 'exited', exitCode: 0 });
    expect(containerizer.specs).toMatchObject([
      { joins: TASK, argv: ['/bin/sh', '-c', 'ready'], user: 'web', environment: { PATH: '/bin', DEEP: '1' } },
    ]);
  });

  test("runs as the task's user if its own user is an empty string", async () => {
    const result = checks.run(request(), { ...COMMAND, user: '' });
    await machine.end(await started(), { waitStatus: 0 });
    await result;
    expect(containerizer.specs).toMatchObject([{ user: 'web' }]);
  });

  test('keeps its last output line in the sandbox until it passes, and deletes the rest', async () => {
    expect(await runPrinting('looking\nno database\n\n', secretOf('unused'))).toBe('no database\n');
    await until('the container is removed', () => readdirSync(directory).length === 0);
    expect(await runPrinting('fine\n', secretOf('unused'), 0)).toBeUndefined();
  });

  test.each([
    ['as it is', 'p@ss"word\n', 'db://app:p@ss"word@db', 'db://app:***@db'],
    ['in a URL', 'p@ss"word', 'db://app:p%40ss%22word@db', 'db://app:***@db'],
    ['in JSON', 'p@ss"word', '{"key":"p@ss\\"word"}', '{"key":"***"}'],
    ['in base64', 'p@ss"word', `Basic ${btoa('p@ss"word')}`, 'Basic ***'],
    ['by line', '{\nkey=hunter2\n}', 'bad {line} key=hunter2', 'bad {line} ***'],
    ['where the line is cut', 'hunter2', `hunter2${'.'.repeat(997)}`, `***${'.'.repeat(997)}`],
  ])('masks a secret %s', async (_, value, printed, kept) => {
    expect(await runPrinting(printed, secretOf(value))).toBe(`${kept}\n`);
  });

  test('keeps no output if the value of a secret is unknown', async () => {
    expect(await runPrinting('hunter2', { type: 'REFERENCE', reference: { name: 'db' } })).toBeUndefined();
  });

  test('does not write its output through a link in the sandbox', async () => {
    const other = join(directory, '../other');
    writeFileSync(other, 'kept');
    symlinkSync(other, outputFile());
    expect(await runPrinting('failed', secretOf('unused'))).toBe('failed\n');
    expect(readFileSync(other, 'utf8')).toBe('kept');
  });

  test('is destroyed on timeout', async () => {
    expect(await checks.run(request(30), COMMAND)).toEqual({
      kind: 'failed',
      message: 'Command timed out after 30ms',
    });
    expect(containerizer.running).toEqual([]);
  });

  test('is unavailable, not failed, if it does not start before the timeout', async () => {
    containerizer.launch = () => new Promise(() => undefined);
    expect(await checks.run(request(30), COMMAND)).toEqual({
      kind: 'unavailable',
      message: 'the check command did not start within 30ms',
    });
  });

  test("does not time out just because the agent's event loop was blocked", async () => {
    const result = checks.run(request(300), COMMAND);
    const containerId = await started();
    const untilMs = performance.now() + 800;
    while (performance.now() < untilMs);
    // The supervisor's exit notification takes a few event-loop ticks.
    setTimeout(() => void machine.end(containerId, { waitStatus: 0 }), 20);
    expect(await result).toEqual({ kind: 'exited', exitCode: 0 });
  });

  test.each([
    [{ waitStatus: 9 }, 'unavailable'],
    [{ waitStatus: undefined }, 'unavailable'],
    [{ waitStatus: 11 }, 'failed'],
  ])('that exits with %j is %s', async (end, kind) => {
    const result = checks.run(request(), COMMAND);
    await machine.end(await started(), end);
    expect(await result).toMatchObject({ kind });
  });

  test('is unavailable if its launch fails, but failed if its program is missing', async () => {
    containerizer.failNext = 'no memory';
    expect(await checks.run(request(), COMMAND)).toEqual({ kind: 'unavailable', message: 'no memory' });
    const missing = new MesoError('LAUNCH_FAILED', 'cannot execute "ready"', { details: { stage: 18 } });
    containerizer.launch = () => Promise.reject(missing);
    expect(await checks.run(request(), COMMAND)).toEqual({ kind: 'failed', message: 'cannot execute "ready"' });
  });

  test('is destroyed when the agent stops', async () => {
    const result = checks.run(request(), COMMAND);
    await started();
    await checks.close();
    expect(containerizer.running).toEqual([]);
    expect(await result).toMatchObject({ kind: 'unavailable' });
  });
});
