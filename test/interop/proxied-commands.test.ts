/**
 * Commands that stream, behind nginx with the example of docs/operate/reverse-proxy.md. A client behind a proxy
 * does not trust the loopback addresses of an open cluster, so it reaches the leader, the scheduler and the agent through the relay.
 */
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { savedFiles } from '../contract/images/saved-image.js';
import { commandEnvironment, mesoctl } from '../e2e/cli-process.js';
import { type ServicesCluster, startServicesCluster } from '../e2e/services-fixture.js';
import { mesoctlPath, until } from '../harness/process.mjs';
import { tar } from '../unit/fetcher/archives.js';
import { startNginx } from './nginx.js';
import { TEST_TIMEOUT_MS } from './run-client.js';

vi.setConfig({ testTimeout: TEST_TIMEOUT_MS, hookTimeout: TEST_TIMEOUT_MS });

const SERVER = `require('http').createServer((q, r) => { console.log('got', q.url); r.end('hello'); }).listen(process.env.PORT0)`;

/** Responds only after the client has half-closed, with all that it has received. */
const ECHO_AT_END = `require('net').createServer({ allowHalfOpen: true }, (s) => { const all = [];
  s.on('error', () => {}).on('data', (d) => all.push(d)).on('end', () => s.end(Buffer.concat(all))); }).listen(process.env.PORT0)`;

let cluster: ServicesCluster;
let env: Record<string, string>;

const path = (name: string) => join(cluster.scratchDir, name);

async function must(...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await mesoctl(args, env);
  expect(status, `${args.join(' ')}: ${stderr}`).toBe(0);
  return stdout.trim();
}

/** Starts a command whose input stays open. With `hasTerminal`, its input and output are a terminal. */
function converse(args: readonly string[], hasTerminal = false) {
  const command = [process.execPath, mesoctlPath, ...args];
  const [program = '', ...rest] = hasTerminal ? ['script', '-qec', command.join(' '), '/dev/null'] : command;
  const child = spawn(program, rest, { env: commandEnvironment(env) });
  onTestFinished(() => void child.kill());
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  return {
    output: () => output,
    exited: once(child, 'exit').then(([status]) => status),
    type: (line: string) => child.stdin.write(`${line}\n`),
    shows: (pattern: RegExp) =>
      until(`the output matches ${pattern}`, () => pattern.exec(output) ?? undefined, { explain: () => output }),
  };
}

beforeAll(async () => {
  cluster = await startServicesCluster({ masters: 3, agents: 0 });
  await cluster.addAgent({ resources: 'cpus:4;mem:2048;disk:1024;ports:[31200-31300]' });
  const urls = cluster.masters.map(({ url }) => url);
  env = { MESOCTL_MASTER: (await startNginx(cluster.scratchDir, urls, cluster.apis, '1.1')).master };
  await until('the scheduler answers', async () => (await mesoctl(['app', 'list'], env)).status === 0);
  const app = { kind: 'app', name: 'web', args: [process.execPath, '-e', SERVER], network: 'host', mem: '128M' };
  const keys = { ports: { http: 0 }, health: { http: '/' }, volumes: { data: { size: '64M' } } };
  writeFileSync(path('web.json'), JSON.stringify({ ...app, ...keys }));
  await must('app', 'deploy', path('web.json'));
});
afterAll(() => cluster?.stop());

test('the agent is reached through the relay', async () => {
  const masters: { daemons?: { kind: string; relay: string | null }[] }[] = JSON.parse(
    await must('context', 'test', '--json'),
  );
  const agents = masters.flatMap(({ daemons = [] }) => daemons).filter(({ kind }) => kind === 'agent');
  expect(agents).toMatchObject([{ relay: new URL(env.MESOCTL_MASTER ?? '').host }]);
});

test.each(['-i', '-it'])('exec %s answers each line while its input is open', async (flag) => {
  const shell = converse(['app', 'exec', 'web', flag, '--', 'sh'], flag === '-it');
  shell.type('echo $((6 * 7))');
  await shell.shows(/42\r?\n/);
  shell.type('exit 7');
  expect(await shell.exited).toBe(7);
});

test('attach answers each line while its input is open', async () => {
  await must('task', 'launch', '--detach', '--name', 'console', '--tty', '--', 'sh');
  const shell = converse(['task', 'attach', 'console'], true);
  shell.type('echo $((6 * 7))');
  await shell.shows(/42\r?\n/);
});

test('forward carries a request, which logs --follow shows at once', async () => {
  const logs = converse(['app', 'logs', 'web', '--follow']);
  await logs.shows(/got \//);
  const [, port] = await converse(['app', 'forward', 'web', '0:http']).shows(/127\.0\.0\.1:(\d+)/);
  expect(await (await fetch(`http://127.0.0.1:${port}/forwarded`)).text()).toBe('hello');
  await logs.shows(/got \/forwarded/);
});

test('forward carries the response to a client that has half-closed', async () => {
  const app = { kind: 'app', name: 'echo', args: [process.execPath, '-e', ECHO_AT_END], network: 'host', mem: '128M' };
  writeFileSync(path('echo.json'), JSON.stringify({ ...app, ports: { echo: 0 }, health: { tcp: true } }));
  await must('app', 'deploy', path('echo.json'));
  const [, port] = await converse(['app', 'forward', 'echo', '0:echo']).shows(/127\.0\.0\.1:(\d+)/);
  for (const request of [randomBytes(5), randomBytes(8e6)]) {
    const response = await buffer(connect(Number(port), '127.0.0.1').end(request));
    expect([response.length, response.equals(request)]).toEqual([request.length, true]);
  }
});

test('events shows a task at once', async () => {
  const events = converse(['events']);
  await until('the stream is open', async () => {
    await must('task', 'launch', '--name', 'noticed', '--', 'true');
    return events.output().includes('noticed');
  });
});

test('image push stores a layer', async () => {
  const layers = [tar([{ path: 'noise', data: randomBytes(12e6) }])];
  writeFileSync(path('image.tar'), tar(savedFiles({ 'site:1': { layers } })));
  await must('image', 'push', 'site:1', '--file', path('image.tar'));
  expect(await must('image', 'list', '--cluster')).toContain('site');
});

test('volume import and export carry the data', async () => {
  const data = randomBytes(12e6);
  writeFileSync(path('in.tar'), tar([{ path: 'noise', data }]));
  await must('app', 'scale', 'web', '0');
  await must('volume', 'import', 'web', path('in.tar'), '--replace');
  await must('volume', 'export', 'web', path('out.tar'));
  execFileSync('tar', ['-xf', path('out.tar'), '-C', cluster.scratchDir, '--wildcards', '*noise']);
  expect(readFileSync(path('noise')).equals(data)).toBe(true);
});
