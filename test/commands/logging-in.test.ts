/** A secured cluster from the user's side: the first admin, logins, task commands, and clients without TLS. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SchedulerClient } from '../../src/client/index.js';
import type { CreateToken } from '../../src/wire/gen/mesoctl-security.js';
import { CliRun, CommandHost } from '../e2e/cli-process.js';
import { type Daemon, freePorts, startMaster } from '../harness/cluster.mjs';
import { projectRoot, StartedProcess, until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { installOlderNode } from '../interop/older-node.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

let home: string;
let cluster: SecuredCluster;
let master: Daemon;
let agent: Daemon;
/** The environment of the master's owner, who uses the admin socket. */
let admin: Readonly<Record<string, string>>;
/** The environment of a user who logs in with a token. */
let ann: Readonly<Record<string, string>>;

async function must(args: readonly string[], env: Readonly<Record<string, string>>): Promise<string> {
  const { status, stderr, stdout } = await mesoctl(args, env);
  expect({ args, status, stderr }).toMatchObject({ status: 0 });
  return stdout.trim();
}

/** Creates a token through the API, for tests whose subject is not `token create`. */
async function createToken(create_token: CreateToken): Promise<string> {
  const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token });
  return created_token?.secret ?? '';
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({ agents: 0, masterArgs: ['--allocation-interval', '100ms'] });
  master = cluster.master;
  home = mkdtempSync(join(cluster.daemons.scratchDir, 'home-'));
  admin = { XDG_CONFIG_HOME: join(home, 'admin'), MESOCTL_ADMIN_SOCKET: join(master.workDir, 'security/admin.sock') };
  ann = { XDG_CONFIG_HOME: join(home, 'ann'), XDG_STATE_HOME: home };
  const token = await must(['token', 'create', '--join', 'agent'], admin);
  agent = await cluster.daemons.addAgent({ args: ['--token', token], resources: 'cpus:2;mem:512;disk:512' });
  const annsToken = await must(['user', 'create', 'ann', '--level', 'operate', '--run-as', userInfo().username], admin);
  writeFileSync(join(home, 'ann.token'), annsToken);
  const first = await mesoctl(['login', master.address, '--token-file', join(home, 'ann.token')], ann);
  expect(first.status).toBe(5);
  const [, ca = ''] = /--ca ([0-9A-F]{64})/.exec(first.stderr) ?? [];
  await must(['login', master.address, '--token-file', join(home, 'ann.token'), '--ca', ca], ann);
});
afterAll(() => cluster?.stop());

it("a token takes precedence over the admin socket on a master's host", async () => {
  expect(await must(['whoami'], { ...admin, MESOCTL_TOKEN_FILE: join(home, 'ann.token') })).toMatch(/^ann\b/m);
});

it('context show reports the master and the CA of the admin socket', async () => {
  expect(JSON.parse(await must(['context', 'show', '--json'], admin))).toMatchObject({
    masters: [master.address],
    admin_socket: admin.MESOCTL_ADMIN_SOCKET,
    connection: { masters: [master.address], ca_file: join(master.workDir, 'security/ca.pem'), token_file: null },
  });
});

it('the URLs of the leader and of an offered agent have the scheme https', async () => {
  expect(JSON.parse((await cluster.ask(master, '/leader')).text).leader.url).toMatch(/^https:/);
  const access = await cluster.accessOf({ name: 'offers', level: 'FRAMEWORK' });
  const framework = { name: 'offers', user: 'nobody' };
  const scheduler = new SchedulerClient({ masters: master.address, access, framework, waitForMaster: true });
  for await (const event of scheduler.events()) {
    if (event.type !== 'OFFERS') continue;
    await scheduler.teardown();
    expect(event.offers[0]?.url?.scheme).toBe('https');
  }
});

describe('a logged-in user', () => {
  it('launches, reads and kills tasks, including with commands that call the agent', async () => {
    expect(await must(['task', 'launch', '--mem', '32', '--', 'echo', 'hello'], ann)).toBe('hello');
    const id = await must(['task', 'launch', '--mem', '32', '-d', '--', 'sh', '-c', 'echo out; sleep 600'], ann);
    await until('the task has written', async () => (await mesoctl(['task', 'logs', id], ann)).stdout === 'out\n');
    expect(await must(['task', 'files', id, '-o', 'name'], ann)).toContain('stdout');
    await must(['task', 'get', id, 'stdout', '-o', join(home, 'copy')], ann);
    expect(readFileSync(join(home, 'copy'), 'utf8')).toBe('out\n');
    await must(['image', 'list'], ann);
    await must(['agent', 'show', JSON.parse(await must(['agent', 'list', '--json'], ann))[0].id], ann);
    expect(await must(['top', '--once'], ann)).toContain('leader');
    await must(['context', 'test'], ann);
    await must(['task', 'kill', id, '--yes'], ann);
  });

  it.each([['user list'], ['master add m9=127.0.0.1:1']])('is denied "%s", which requires an admin', async (words) => {
    const { status, stderr } = await mesoctl(words.split(' '), ann);
    expect({ status, stderr }).toEqual({
      status: 4,
      stderr: expect.stringMatching(/^Error: .*ann \(operate\) may not .*NOT_ALLOWED 4\n$/s),
    });
  });

  it('can log in with a password, and is rejected with a wrong one', async () => {
    const password = 'correct horse battery\n';
    const eve = { XDG_CONFIG_HOME: join(home, 'eve'), XDG_STATE_HOME: join(home, 'eve') };
    await cluster.administer({ type: 'SET_USER', set_user: { name: 'eve', create: true, level: 'VIEW' } });
    const set = await new CliRun(['user', 'set', 'eve', '--password'], admin, undefined, password).done;
    expect(set).toMatchObject({ status: 0 });
    const login = (typed: string) => {
      const args = ['login', master.address, '--user', 'eve', '--ca', join(master.workDir, 'security/ca.pem')];
      return new CliRun(args, eve, undefined, typed).done;
    };
    expect(await login('wrong horse battery\n')).toMatchObject({ status: 4 });
    expect(await login(password)).toMatchObject({ status: 0 });
    expect(await must(['whoami'], eve)).toContain('eve');
  });

  it('gets an authentication error for an expired or deleted token', async () => {
    const ca = join(home, 'ann/mesoctl', `${await must(['context', 'show', '-o', 'name'], ann)}.pem`);
    const env = { ...ann, MESOCTL_CA_FILE: ca, MESOCTL_TOKEN_FILE: join(home, 'short') };
    writeFileSync(env.MESOCTL_TOKEN_FILE, await must(['token', 'create', '--ttl', '1secs'], ann));
    const expiryMs = Date.now() + 1000;
    const list = () => mesoctl(['--master', master.address, 'task', 'list'], env);
    await until('the token has expired', () => Date.now() > expiryMs);
    expect(await list()).toMatchObject({ status: 4, stderr: expect.stringContaining('AUTH_EXPIRED 4') });
    const token = await must(['token', 'create'], ann);
    writeFileSync(env.MESOCTL_TOKEN_FILE, token);
    expect((await list()).status).toBe(0);
    await must(['token', 'delete', token], ann);
    expect(await list()).toMatchObject({ status: 4, stderr: expect.stringContaining('mesoctl login') });
  });

  it('runs a framework without TLS or token support through mesoctl proxy', async () => {
    const proxy = new CliRun(['proxy', '--listen', '127.0.0.1:0'], ann);
    onTestFinished(() => void proxy.child.kill('SIGKILL'));
    await proxy.shows('stderr', 'with the permissions of ann (operate)');
    const framework = new StartedProcess({
      name: 'mesos-framework',
      logPath: join(home, 'framework.log'),
      command: await installOlderNode(),
      args: [join(projectRoot, 'test/interop/mesos-framework.mjs'), proxy.stdout.trim(), home],
    });
    const exit = await framework.exited;
    expect({ exit, log: framework.log() }).toMatchObject({
      exit: { code: 0 },
      log: expect.stringContaining('subscribed as'),
    });
    // That framework treats each HTTP chunk as exactly one record.
    for (const piece of await readFirstChunks(proxy.stdout.trim(), 2)) {
      const [, length, record = ''] = /^(\d+)\n(.*)$/s.exec(piece) ?? [];
      expect(Buffer.byteLength(record)).toBe(Number(length));
    }
    proxy.child.kill('SIGINT');
    expect((await proxy.done).status).toBe(130);
  });
});

/** Subscribes a new framework and returns at least `count` raw HTTP chunks of its event stream. */
async function readFirstChunks(address: string, count: number): Promise<readonly string[]> {
  const [host = '', port] = address.replace(/^http:\/\//, '').split(':');
  const framework_info = { user: userInfo().username, name: 'pieces' };
  const body = JSON.stringify({ type: 'SUBSCRIBE', subscribe: { framework_info } });
  const socket = connect(Number(port), host);
  let text = '';
  socket.setEncoding('latin1').on('data', (data: string) => {
    text += data;
  });
  const head = ['POST /api/v1/scheduler HTTP/1.1', `Host: ${address}`, 'Content-Type: application/json'];
  socket.write([...head, 'Accept: application/json', `Content-Length: ${body.length}`, '', body].join('\r\n'));
  const whole = () => {
    const pieces: string[] = [];
    let at = text.indexOf('\r\n\r\n') + 4;
    for (let end = text.indexOf('\r\n', at); at > 3 && end > 0; end = text.indexOf('\r\n', at)) {
      const next = end + 2 + Number.parseInt(text.slice(at, end), 16);
      if (!(next <= text.length)) break;
      pieces.push(text.slice(end + 2, next));
      at = next + 2;
    }
    return pieces;
  };
  try {
    await until('the records', () => whole().length >= count, { explain: () => text });
    return whole();
  } finally {
    socket.destroy();
  }
}

it('a running agent hides its join token from the process list', () => {
  const shown = readFileSync(`/proc/${agent.pid}/cmdline`, 'utf8');
  expect(shown).toContain('agent join');
  expect(shown).toContain('--token ...');
  expect(shown).not.toContain('mcj_');
});

it('agent join reports when its token expired and how to create a new one', async () => {
  const token = await createToken({ join: 'AGENT', ttl_seconds: 0.01 });
  const endMs = Date.now() + 10;
  await until('the token has ended', () => Date.now() > endMs);
  const args = ['agent', 'join', master.address, '--token', token, '--port', '0', '--work-dir', join(home, 'late')];
  const { status, stderr } = await new CliRun(args).done;
  expect({ status, stderr }).toEqual({ status: 4, stderr: expect.stringMatching(/The join token expired \d+s ago/) });
  expect(stderr).toContain('mesoctl token create --join agent');
});

it('agent join fails with TLS_UNKNOWN_CA for a token of another cluster', async () => {
  const token = await createToken({ join: 'AGENT' });
  const other = `${token.slice(0, token.lastIndexOf('.'))}.${'A'.repeat(43)}`;
  const work = join(home, 'stranger');
  const { status, stderr } = await new CliRun([
    'agent',
    'join',
    master.address,
    '--token',
    other,
    '--port',
    '0',
    '--work-dir',
    work,
  ]).done;
  expect({ status, stderr }).toMatchObject({ status: 5, stderr: expect.stringContaining('TLS_UNKNOWN_CA') });
  expect(stderr).toContain('on a master: mesoctl token create --join agent');
});

// These tests come last because they change the cluster's CA and its members.
describe('an administrator', () => {
  const showAuthorities = async () => (await must(['security', 'show', '-o', 'name'], admin)).split('\n');

  it('lists the accounts', async () => {
    expect(JSON.parse(await must(['user', 'list', '--json'], admin))).toContainEqual(
      expect.objectContaining({ name: 'ann' }),
    );
  });

  it('rotates the CA, and existing logins keep working', async () => {
    await must(['security', 'rotate', '--wait', '--timeout', '60s'], admin);
    const both = await showAuthorities();
    expect(both).toHaveLength(2);
    await must(['security', 'rotate', '--finish'], admin);
    expect(await showAuthorities()).toEqual(both.slice(0, 1));
    expect(JSON.parse(await must(['agent', 'list', '--json'], ann))).toMatchObject([{ state: 'ACTIVE' }]);
  });

  it('disconnects an agent by revoking its certificate', async () => {
    const authorization = `Bearer ${await cluster.ticket({ principal: 'root', level: 'admin' })}`;
    const { slaves } = JSON.parse((await cluster.ask(master, '/slaves', { authorization })).text);
    expect(agent.log()).not.toContain('lost connection to the master');
    await must(['security', 'revoke', slaves[0].id, '--yes'], admin);
    await until('the link of the agent is closed', () => agent.log().includes('lost connection to the master'));
    // A revoked agent cannot unregister.
    await agent.kill();
  });

  it('adds a master with a join token', async () => {
    const token = await must(['token', 'create', '--join', 'master'], admin);
    const [raftPort] = await freePorts(1);
    const args = ['--name', 'second', '--raft-port', String(raftPort), '--join', String(master.ready.raftAddress)];
    const second = await startMaster({
      name: 'second',
      scratchDir: cluster.daemons.scratchDir,
      args: [...args, '--token', token],
    });
    onTestFinished(async () => void (await second.kill()));
    expect(second.url).toMatch(/^https:/);
    await until('the new master is a voter', async () => {
      const { members } = await cluster.administer({ type: 'MEMBERS' });
      return members?.members?.some(({ name, role }) => name === 'second' && role === 'VOTER');
    });
  });
});
