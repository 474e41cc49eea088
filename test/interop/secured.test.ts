/**
 * Third-party clients use a secured cluster of three masters. The CA, accounts and tokens are created with the CLI, as
 * an operator would. Each client gets only what docs/explanations/security-model.md lists: the CA file, a name and a secret.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { startHttpRequest } from '../../src/net/dial.js';
import { type Cluster, cleanEnvironment, type Daemon, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot, StartedProcess, until } from '../harness/process.mjs';
import { buildGo } from './go-programs.mjs';
import { installOlderNode } from './older-node.js';
import { startPrometheus } from './prometheus-server.js';
import { runClient, TEST_TIMEOUT_MS } from './run-client.js';

vi.setConfig({ testTimeout: TEST_TIMEOUT_MS, hookTimeout: TEST_TIMEOUT_MS });

/** The name and secret of a principal from --credentials, which has no account. */
const PRINCIPAL = 'old:a:b';
const AGENTS_PASSWORD = 'for-agents';
const AGENT_ACLS = join(projectRoot, 'monitoring/agent-acls.json');

let folder: string;
let cluster: Cluster;
let agent: Daemon;
let caFile: string;
/** The access token of the account `fw`. */
let token: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'mesoctl-interop-secured-'));
  const securityFile = join(folder, 'cluster.pem');
  await mesoctl({}, 'security', 'init', '--out', securityFile);
  const credentials = writeSecret('credentials', `${PRINCIPAL.replace(':', ' ')}\n`);
  cluster = await startCluster({
    masters: 3,
    agents: 0,
    master: { args: ['--security', 'required', '--security-file', securityFile, '--credentials', credentials] },
  });
  caFile = join(cluster.master.workDir, 'security/ca.pem');
  await findMasters();
  const joinToken = await asAdmin('token', 'create', '--join', 'agent');
  const passwords = writeSecret('agent-credentials', `prometheus ${AGENTS_PASSWORD}\n`);
  agent = await cluster.addAgent({
    resources: 'cpus:2;mem:1024;disk:1024',
    args: ['--token', joinToken, '--http-credentials', passwords, '--acls', AGENT_ACLS],
  });
  token = await asAdmin('user', 'create', 'fw', '--level', 'framework');
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Returns the path of the new file. */
function writeSecret(name: string, text: string): string {
  const path = join(folder, name);
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

/** Resolves with the command's stdout. */
async function mesoctl(variables: Record<string, string>, ...args: readonly string[]): Promise<string> {
  const env = cleanEnvironment({ HOME: folder, XDG_CONFIG_HOME: folder, ...variables });
  return (await execa(process.execPath, [mesoctlPath, ...args], { env, extendEnv: false })).stdout.trim();
}

function asAdmin(...args: readonly string[]): Promise<string> {
  return mesoctl({ MESOCTL_ADMIN_SOCKET: join(cluster.master.workDir, 'security/admin.sock') }, ...args);
}

async function curl(...args: readonly string[]) {
  const options = ['-sS', '--max-time', '60', '-o', '/dev/null', '-w', '%{http_code} %{redirect_url}'];
  const { stderr, stdout } = await execa('curl', [...options, ...args], { reject: false });
  const [code, redirect] = stdout.split(' ');
  return { code: Number(code), redirect, stderr };
}

/** Returns the addresses of the leader and of one follower. */
async function findMasters(): Promise<{ leader: string; follower: string }> {
  const addresses = cluster.masters.map(({ address }) => address);
  const probe = async () => {
    const { redirect } = await curl('--cacert', caFile, `https://${addresses[0]}/redirect`);
    return addresses.find((address) => redirect === `https://${address}/` || redirect === `https://${address}`);
  };
  const leader = await until('a master leads', probe, { pollMs: 250, explain: cluster.logs });
  return { leader, follower: addresses.find((address) => address !== leader) as string };
}

async function runFramework(command: string, args: readonly string[]): Promise<void> {
  const output = await runClient(cluster, command, args);
  expect(output).toContain('TASK_FINISHED');
  expect(output).toContain('torn down');
}

async function runGo(master: 'leader' | 'follower', user: string): Promise<void> {
  const program = await buildGo('go');
  await runFramework(program, ['-master', (await findMasters())[master], '-ca', caFile, '-user', user, '-tasks', '2']);
}

/** Starts a proxy that adds the token of `fw` to each request, and returns its address. It stops with the test. */
async function startProxy(): Promise<string> {
  const tokenFile = writeSecret('fw.token', token);
  const proxy = new StartedProcess({
    name: 'proxy',
    logPath: join(folder, `proxy-${randomUUID()}.log`),
    command: process.execPath,
    args: [mesoctlPath, 'proxy', '--listen', '127.0.0.1:0', '--master', (await findMasters()).follower],
    env: cleanEnvironment({ HOME: folder, MESOCTL_TOKEN_FILE: tokenFile, MESOCTL_CA_FILE: caFile }),
  });
  onTestFinished(async () => void (await proxy.end('SIGINT')));
  const explain = () => `${proxy.log()}\n${cluster.logs()}`;
  return until('the proxy listens', () => /^127\.0\.0\.1:\d+$/m.exec(proxy.log())?.[0], { explain });
}

test('mesos-go authenticates over HTTPS with an access token as its Basic password', () =>
  runGo('leader', `fw:${token}`));

test('mesos-go authenticates over HTTPS as a principal from --credentials', () => runGo('leader', PRINCIPAL));

test('mesos-go follows the redirect of a follower with its credentials', () => runGo('follower', `fw:${token}`));

test('npm mesos-framework 0.5.3 runs tasks through mesoctl proxy', async () => {
  await runFramework(await installOlderNode(), ['mesos-framework.mjs', await startProxy(), folder]);
});

// Clients such as mesos-framework treat each HTTP chunk as one record.
test('mesoctl proxy sends each record of the event stream as one chunk', async () => {
  const address = await startProxy();
  const [host, port] = address.split(':');
  const socket = connect(Number(port), host);
  let received = Buffer.alloc(0);
  socket.on('data', (bytes) => {
    received = Buffer.concat([received, bytes]);
  });
  let socketError = '';
  socket.on('error', ({ message }) => {
    socketError = message;
  });
  const framework_info = { user: 'root', name: 'chunks' };
  const body = JSON.stringify({ type: 'SUBSCRIBE', subscribe: { framework_info } });
  const head = ['POST /api/v1/scheduler HTTP/1.1', `Host: ${address}`, 'Content-Type: application/json'];
  socket.write([...head, 'Accept: application/json', `Content-Length: ${body.length}`, '', body].join('\r\n'));
  try {
    await until('three records have arrived', () => chunksIn(received).length >= 3, {
      explain: () => `${socketError}\n${received}`,
    });
  } finally {
    socket.destroy();
  }
  const types = chunksIn(received).map((chunk) => {
    const [, length, record] = /^(\d+)\n(.*)$/s.exec(chunk.toString()) ?? [];
    if (Number(length) !== Buffer.byteLength(record ?? ''))
      throw new Error(`A chunk is not exactly one record: ${chunk}`);
    return JSON.parse(record ?? '').type;
  });
  expect(types[0]).toBe('SUBSCRIBED');
});

/** Returns the complete chunks of a raw HTTP response that includes its headers. */
function chunksIn(response: Buffer): Buffer[] {
  const chunks: Buffer[] = [];
  const head = response.indexOf('\r\n\r\n');
  for (let at = head + 4; head >= 0;) {
    const end = response.indexOf('\r\n', at);
    const length = Number.parseInt(response.toString('latin1', at, end), 16);
    if (end < 0 || end + 2 + length + 2 > response.length) break;
    chunks.push(response.subarray(end + 2, end + 2 + length));
    at = end + 2 + length + 2;
  }
  return chunks;
}

test('curl works with --cacert and -u, and with -L --location-trusted at a follower', async () => {
  const { follower, leader } = await findMasters();
  const state = `https://${leader}/state`;
  const trusting = ['--cacert', caFile];
  const authenticated = [...trusting, '-u', `fw:${token}`];
  const cases: readonly [number, ...string[]][] = [
    [200, ...authenticated, state],
    [200, ...trusting, '-u', PRINCIPAL, state],
    [200, ...trusting, '-H', `Authorization: Bearer ${token}`, state],
    [401, ...trusting, state],
    [401, ...trusting, '-u', 'old:wrong', state],
    [307, ...authenticated, `https://${follower}/state`],
    [200, ...authenticated, '-L', '--location-trusted', `https://${follower}/state`],
    // Without the CA, the TLS handshake fails and there is no HTTP status.
    [0, '-u', PRINCIPAL, state],
    [400, '-u', PRINCIPAL, state.replace('https:', 'http:')],
  ];
  for (const [expected, ...args] of cases) {
    const { code, stderr } = await curl(...args);
    expect(code, `curl ${args.join(' ')}\n${stderr}`).toBe(expected);
  }
});

// This is the setup of docs/operate/monitoring.md.
test('Prometheus scrapes masters with a token, and agents with a password that does not allow /flags', async () => {
  await asAdmin('user', 'create', 'prometheus', '--level', 'view');
  const scrapeToken = await asAdmin('token', 'create', '--user', 'prometheus', '--ttl', 'never');
  const job = (name: string, targets: readonly Daemon[], access: object) => ({
    job_name: name,
    scheme: 'https',
    static_configs: [{ targets: targets.map(({ address }) => address) }],
    ...access,
  });
  await startPrometheus(cluster.scratchDir, {
    scrape_configs: [
      job('masters', cluster.masters, {
        tls_config: { ca_file: caFile },
        authorization: { credentials_file: writeSecret('prometheus.token', `${scrapeToken}\n`) },
      }),
      job('agents', cluster.agents, {
        tls_config: { ca_file: caFile, server_name: 'agent.mesoctl.internal' },
        basic_auth: { username: 'prometheus', password_file: writeSecret('prometheus.password', AGENTS_PASSWORD) },
      }),
    ],
  });

  const trust = { authorities: [readFileSync(caFile, 'utf8')], role: 'agent' as const };
  const headers = { authorization: `Basic ${Buffer.from(`prometheus:${AGENTS_PASSWORD}`).toString('base64')}` };
  const request = startHttpRequest({ host: agent.ip, port: agent.port }, { path: '/flags', headers, trust }).end();
  const [response] = await once(request, 'response');
  response.resume();
  expect(response.statusCode).toBe(403);
});
