/**
 * A secured cluster, set up only through the CLI as an operator would. Masters and agents listen on non-loopback
 * addresses in a private network namespace.
 */
import { spawn, spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CliResult, CommandHost } from '../e2e/cli-process.js';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath, readReadyFile, StartedProcess, sweep, until } from '../harness/process.mjs';

const START_MS = 90_000;
const CLI_POLL = { pollMs: 200 };

let folder: string;
/** The process that keeps the network namespace alive. */
let network: ReturnType<typeof spawn>;
let inNetwork: readonly string[];
let commands: CommandHost;
const daemons = new Map<string, StartedProcess>();

const masterDir = (name: string) => join(folder, name);
const socketOf = (name: string) => join(masterDir(name), 'security/admin.sock');

/** Runs a command through the admin socket of the master named `admin`, or without an admin socket if it is null. */
function mesoctl(
  args: readonly string[],
  admin: string | null = 'm1',
  more: Readonly<Record<string, string>> = {},
): Promise<CliResult> {
  const socket = admin === null ? join(folder, 'none.sock') : socketOf(admin);
  return commands.run(args, { HOME: folder, XDG_CONFIG_HOME: folder, MESOCTL_ADMIN_SOCKET: socket, ...more });
}

async function expectWell(args: readonly string[], admin?: string): Promise<string> {
  const result = await mesoctl(args, admin);
  expect(result, args.join(' ')).toMatchObject({ status: 0 });
  return result.stdout.trim();
}

async function start(name: string, args: readonly string[]): Promise<Readonly<Record<string, unknown>>> {
  const ready = join(folder, `${name}.json`);
  rmSync(ready, { force: true });
  const daemon = new StartedProcess({
    name,
    logPath: join(folder, `${name}.log`),
    command: 'nsenter',
    args: [
      ...[...inNetwork, process.execPath, mesoctlPath, ...args],
      ...['--work-dir', join(folder, name), '--ready-file', ready],
    ],
    env: cleanEnvironment({ HOME: folder }),
  });
  daemons.set(name, daemon);
  return readReadyFile(daemon, ready, START_MS);
}

async function stop(name: string): Promise<void> {
  await daemons.get(name)?.end();
  daemons.delete(name);
}

const ISOLATION = ['--isolation', 'posix/cpu,posix/mem'];

interface Listed {
  readonly id: string;
  readonly hostname: string;
  readonly state: string;
}

/** Returns how often the agent has lost its link to the master. */
function lossesOf(agent: string): number {
  return (daemons.get(agent)?.log() ?? '').split('lost connection to the master').length - 1;
}

async function agents(admin?: string): Promise<readonly Listed[]> {
  return JSON.parse(await expectWell(['agent', 'list', '--json'], admin)) as readonly Listed[];
}

/** Returns the SHA-256 fingerprints of the cluster's CAs, newest first. */
async function listCaFingerprints(): Promise<readonly string[]> {
  return (await expectWell(['security', 'show', '-o', 'name'])).split('\n');
}

/** Creates a client that has a token and a copy of the current CA, and never learns of later CAs. */
async function jobOf(user: string) {
  const [ca, tokenFile] = [join(folder, `${user}.pem`), join(folder, `${user}.token`)];
  copyFileSync(join(masterDir('m1'), 'security/ca.pem'), ca);
  writeFileSync(tokenFile, await expectWell(['user', 'create', user, '--level', 'operate']), { mode: 0o600 });
  const own = { MESOCTL_MASTER: '10.99.0.1:5050', MESOCTL_CA_FILE: ca, MESOCTL_TOKEN_FILE: tokenFile };
  const run = (args: readonly string[]) => mesoctl(args, null, own);
  return {
    run,
    /** Runs a task. Its output comes from the agent, so this also checks the connection to the agent. */
    async expectWell(): Promise<void> {
      const result = await run(['task', 'launch', '--', 'echo', 'hello']);
      expect(result, result.stderr).toMatchObject({ status: 0, stdout: expect.stringContaining('hello') });
    },
    async logIn(authority: string): Promise<void> {
      const home = { XDG_CONFIG_HOME: mkdtempSync(join(folder, 'home-')), MESOCTL_ADMIN_SOCKET: '' };
      const given = ['--ca', authority, '--token-file', tokenFile];
      expect(await mesoctl(['login', '10.99.0.1:5050', ...given], null, home)).toMatchObject({ status: 0 });
      expect(await mesoctl(['agent', 'list'], null, home)).toMatchObject({ status: 0 });
    },
  };
}

describe('a cluster on non-loopback addresses', () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'mesoctl-secured-'));
    const script = `ip link set lo up && ${[1, 2, 3]
      .map((last) => `ip address add 10.99.0.${last}/24 dev lo`)
      .join(' && ')} && touch "$0" && exec sleep 3600`;
    network = spawn('unshare', ['--net', 'sh', '-c', script, join(folder, 'network')], { stdio: 'ignore' });
    await until('the network is up', () => existsSync(join(folder, 'network')));
    inNetwork = ['--target', String(network.pid), '--net', '--'];
    commands = new CommandHost({ node: ['nsenter', ...inNetwork, process.execPath] });
  });

  afterAll(async () => {
    await Promise.all([...daemons.keys()].map(stop));
    await commands?.stop();
    network?.kill('SIGKILL');
    await sweep(folder);
  });

  it('is secured by default, and an agent that joins with a token runs a task', async () => {
    const { url } = await start('m1', ['master', 'start', '--ip', '10.99.0.1', '--name', 'm1']);
    expect(url).toBe('https://10.99.0.1:5050');
    expect(daemons.get('m1')?.log()).toMatch(/MESOCTL_ADMIN_SOCKET=\S+\/admin\.sock mesoctl token create --join agent/);
    const stranger = await mesoctl(['agent', 'list', '--master', '10.99.0.1:5050'], null);
    expect(stranger.status).not.toBe(0);
    expect(stranger.stdout).toBe('');

    const token = await expectWell(['token', 'create', '--join', 'agent']);
    const agent = await start('a1', ['agent', 'join', '10.99.0.1:5050', '--token', token, ...ISOLATION]);
    expect(agent.url).toMatch(/^https:\/\/10\.99\.0\.1:/);
    await until('the agent is registered', async () => (await agents()).length === 1, CLI_POLL);
    expect(await expectWell(['task', 'launch', '--', 'echo', 'hello'])).toContain('hello');
  });

  it('is open with --insecure, which is rejected for a secured work directory', async () => {
    await stop('m1');
    const args = ['master', 'start', '--ip', '10.99.0.1', '--insecure', '--work-dir', masterDir('m1')];
    const { status, stderr } = spawnSync('nsenter', [...inNetwork, process.execPath, mesoctlPath, ...args], {
      env: cleanEnvironment({ HOME: folder }),
      encoding: 'utf8',
      timeout: START_MS,
    });
    expect({ status, stderr }).toEqual({
      status: 2,
      stderr: expect.stringContaining('belongs to a secured cluster: remove --insecure'),
    });
    const [open] = await Promise.all([
      start('open', ['master', 'start', '--ip', '10.99.0.2', '--insecure']),
      start('m1', ['master', 'start', '--ip', '10.99.0.1', '--name', 'm1']),
    ]);
    expect(open.url).toBe('http://10.99.0.2:5050');
    expect(existsSync(join(masterDir('open'), 'security'))).toBe(false);
    await stop('open');
    await until(
      'the agent has reregistered',
      async () => (await agents()).some(({ state }) => state === 'ACTIVE'),
      CLI_POLL,
    );
  });

  it('adds masters with join tokens, and rotates its CA without interrupting agents or clients', async () => {
    for (const [name, ip] of [
      ['m2', '10.99.0.2'],
      ['m3', '10.99.0.3'],
    ] as const) {
      const token = await expectWell(['token', 'create', '--join', 'master']);
      await start(name, [
        ...['master', 'start', '--ip', ip, '--name', name, '--port', '5050'],
        ...['--join', '10.99.0.1:5060', '--token', token],
      ]);
      await until(
        `${name} is a voter`,
        async () => {
          const list = await expectWell(['master', 'list', '--json']);
          const members = JSON.parse(list) as readonly { readonly name: string; readonly role: string }[];
          return members.some((member) => member.name === name && member.role === 'VOTER');
        },
        CLI_POLL,
      );
    }
    const [before] = await agents();
    const losses = lossesOf('a1');
    const job = await jobOf('ci');
    const old = await listCaFingerprints();
    await expectWell(['security', 'rotate', '--wait', '--timeout', '60s']);
    const both = await listCaFingerprints();
    expect(both.slice(1)).toEqual(old);
    await job.expectWell();
    // A client can log in with either CA, and still with the old one after the rotation has finished.
    for (const ca of both) await job.logIn(ca);
    await expectWell(['security', 'rotate', '--finish']);
    await job.expectWell();
    await job.logIn(old[0] ?? '');
    const { authorities } = JSON.parse(await expectWell(['security', 'show', '--json'])) as {
      authorities: readonly unknown[];
    };
    expect(authorities).toHaveLength(1);
    expect(lossesOf('a1')).toBe(losses);
    expect(await agents()).toMatchObject([{ id: before?.id, state: 'ACTIVE' }]);
    // New connections now use the new CA on all sides.
    await stop('a1');
    await start('a1', ['agent', 'join', '10.99.0.1:5050,10.99.0.2:5050', ...ISOLATION]);
    await until(
      'the agent has reregistered',
      async () => (await agents()).some(({ state }) => state === 'ACTIVE'),
      CLI_POLL,
    );
    await stop('m3');
    await start('m3', ['master', 'start', '--ip', '10.99.0.3', '--name', 'm3', '--join', '10.99.0.1:5060']);
  }, 300_000);

  it('is no longer trusted by clients that have only the old CA after rotate --distrust', async () => {
    const job = await jobOf('later');
    await expectWell(['security', 'rotate', '--wait', '--distrust', '--timeout', '60s']);
    expect(await job.run(['agent', 'list'])).toMatchObject({ status: 0 });
    await expectWell(['security', 'rotate', '--finish']);
    expect(await job.run(['agent', 'list'])).toMatchObject({
      status: 5,
      stderr: expect.stringContaining('not trusted'),
    });
  });

  it('restores its accounts from a snapshot', async () => {
    const token = await expectWell(['user', 'create', 'ann', '--level', 'operate']);
    const snapshot = join(folder, 'registry.snapshot');
    await expectWell(['master', 'snapshot', 'save', snapshot]);
    for (const name of ['m1', 'm2', 'm3']) await stop(name);
    await expectWell([
      ...['master', 'snapshot', 'restore', snapshot, '--work-dir', masterDir('r1'), '--name', 'r1'],
      ...['--raft-address', '10.99.0.1:5060', '--confirm', 'r1'],
    ]);
    await start('r1', ['master', 'start', '--ip', '10.99.0.1', '--name', 'r1']);
    expect(await expectWell(['user', 'list'], 'r1')).toContain('ann');
    const tokenFile = join(folder, 'ann.token');
    writeFileSync(tokenFile, token, { mode: 0o600 });
    const own = { MESOCTL_TOKEN_FILE: tokenFile, MESOCTL_CA_FILE: join(masterDir('r1'), 'security/ca.pem') };
    const whoami = await mesoctl(['whoami', '--master', '10.99.0.1:5050'], null, own);
    expect(whoami).toMatchObject({ status: 0, stdout: expect.stringContaining('ann') });
  });

  it('disconnects a revoked agent', async () => {
    const token = await expectWell(['token', 'create', '--join', 'agent'], 'r1');
    await start('a2', ['agent', 'join', '10.99.0.1:5050', '--token', token, '--port', '0', ...ISOLATION]);
    await until(
      'the agent is registered',
      async () => (await agents('r1')).some(({ state }) => state === 'ACTIVE'),
      CLI_POLL,
    );
    const [agent] = (await agents('r1')).filter(({ state }) => state === 'ACTIVE');
    await expectWell(['security', 'revoke', agent?.id ?? '', '--yes'], 'r1');
    await until('the link is closed', () => daemons.get('a2')?.log().includes('lost connection to the master'));
  });

  it('prunes the node of an agent that is gone, and keeps that of a connected agent', async () => {
    await Promise.all([...daemons.keys()].map(stop));
    const master = ['master', 'start', '--ip', '10.99.0.1', '--name', 'p1'];
    await start('p1', master);
    const token = await expectWell(['token', 'create', '--join', 'agent'], 'p1');
    for (const name of ['a3', 'a4'])
      await start(name, ['agent', 'join', '10.99.0.1:5050', '--token', token, '--port', '0', ...ISOLATION]);
    const areActive = async () => (await agents('p1')).filter(({ state }) => state === 'ACTIVE').length === 2;
    await until('the agents are registered', areActive, CLI_POLL);
    const listed = await agents('p1');
    const [gone = '', stays = ''] = listed.map(({ id }) => id);
    const show = () => expectWell(['security', 'show', '--json'], 'p1');
    // The short age comes only now, because it would also prune a node that has joined but not yet registered.
    await stop('p1');
    await start('p1', [...master, '--registry-gc-interval', '1secs', '--registry-max-agent-age', '2secs']);
    await until('the agents have reregistered', areActive, CLI_POLL);
    expect(await show()).toContain(gone);
    await expectWell(['agent', 'gone', gone, '--confirm', listed[0]?.hostname ?? ''], 'p1');
    await until('its node is pruned', async () => !(await show()).includes(gone), CLI_POLL);
    expect(await show()).toContain(stays);
  });
});
