/** Every client command reports an unreachable master in one line and exits with status 5. */
import { type ChildProcess, spawn } from 'node:child_process';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { type CliResult, CommandHost, mesoctl } from './cli-process.js';

const COMMANDS = [
  ['task', 'list'],
  ['task', 'list', '--watch'],
  ['task', 'show', 'x'],
  ['task', 'logs', 'x'],
  ['task', 'logs', '-f', 'x'],
  ['task', 'kill', 'x'],
  ['task', 'kill', '--filter', 'x', '--yes'],
  ['agent', 'list'],
  ['agent', 'show', 'x'],
  ['framework', 'list'],
  ['framework', 'show', 'x'],
  ['framework', 'teardown', 'x', '--yes'],
  ['offer', 'list'],
  ['offer', 'watch'],
  ['offer', 'claims'],
  ['role', 'list'],
  ['maintenance', 'show'],
  ['maintenance', 'schedule', 'x', '--start', 'now'],
  ['maintenance', 'start', 'x', '--yes'],
  ['maintenance', 'stop', 'x'],
  ['agent', 'drain', 'x', '--yes'],
  ['quota', 'list'],
  ['quota', 'set', 'eng', '--limit', 'cpus=1'],
  ['quota', 'remove', 'eng'],
  ['events'],
  ['master', 'show'],
  ['master', 'list'],
  ['master', 'add', 'm4=127.0.0.1:5060'],
  ['master', 'remove', 'm3', '--confirm', 'm3'],
  ['master', 'transfer', 'm2'],
  ['master', 'snapshot', 'save', '/tmp/never-written.snapshot'],
] as const;

/** A server that never accepts. Once its backlog is full, the kernel drops further connection attempts. */
const HOLE = `
  const server = require('node:net').createServer().listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => {
    require('node:fs').writeSync(1, String(server.address().port));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

const commands = new CommandHost();
let hole: ChildProcess;
let holeAddress = '';
const fillers: Socket[] = [];

beforeAll(async () => {
  hole = spawn(process.execPath, ['-e', HOLE], { stdio: ['ignore', 'pipe', 'inherit'] });
  let port = '';
  hole.stdout?.on('data', (chunk: Buffer) => {
    port += chunk.toString();
  });
  await until('a port that swallows connections', () => port !== '');
  holeAddress = `127.0.0.1:${port}`;
  await until('its queue is full', async () => {
    const socket = connect(Number(port), '127.0.0.1');
    socket.on('error', () => undefined);
    fillers.push(socket);
    const isTaken = await new Promise<boolean>((resolve) => {
      socket.once('connect', () => resolve(true));
      // After a stall of this process, the timer fires before the event loop has seen the connection.
      setTimeout(() => setImmediate(() => resolve(false)), 500);
    });
    return !isTaken;
  });
});
afterAll(async () => {
  for (const socket of fillers) socket.destroy();
  hole.kill('SIGKILL');
  await commands.stop();
});

const LINES = COMMANDS.map((words) => words.join(' '));
const run = (line: string, address: string) => commands.run([...line.split(' '), '--master', address]);

function expectNoMaster({ status, stdout, stderr }: CliResult, address: string, reason: string): void {
  expect({ status, stdout }).toEqual({ status: 5, stdout: '' });
  const [first, ...rest] = stderr.trimEnd().split('\n');
  expect(first).toContain(`Error: cannot reach any master. Tried ${address} (${reason}`);
  expect(rest).toEqual([expect.stringMatching(/^Try: mesoctl .*NO_MASTER 5$/)]);
}

describe('at an address that refuses connections', () => {
  it.each(LINES)('%s reports the refusal', async (line) => {
    expectNoMaster(await run(line, '127.0.0.1:1'), '127.0.0.1:1', 'refused');
  });
});

describe('at an address that drops packets', () => {
  const results = new Map<string, CliResult>();
  // The commands only wait, so they all run at the same time.
  beforeAll(async () => {
    await Promise.all(LINES.map(async (line) => results.set(line, await run(line, holeAddress))));
  });

  it.each(LINES)('%s gives up at its timeout of 1200 ms', (line) => {
    expectNoMaster(results.get(line) ?? expect.fail('no result'), holeAddress, 'no response within 1500 ms');
  });
});

it('task launch gives up on an address that drops packets', async () => {
  const { status, stderr } = await commands.run(['--json', 'task', 'launch', '--master', holeAddress, '--', 'true']);
  expect(status).toBe(5);
  expect(JSON.parse(stderr)).toMatchObject({ error: { code: 'NO_MASTER', exit: 5 } });
});

it('with --json the error is one object on stderr', async () => {
  const { status, stdout, stderr } = await mesoctl(['--json', '--master', '127.0.0.1:1', 'task', 'list']);
  expect({ status, stdout }).toEqual({ status: 5, stdout: '' });
  expect(schemaErrors('error', JSON.parse(stderr))).toEqual([]);
  expect(JSON.parse(stderr).error).toMatchObject({ code: 'NO_MASTER', exit: 5 });
});
