/** Commands that read a document before they write it store every change, whatever other clients do in between. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { OperatorClient } from '../../src/client/index.js';
import { startHttpRequest } from '../../src/net/dial.js';
import { decodeProtobuf } from '../../src/wire/codec.js';
import * as master from '../../src/wire/gen/master.js';
import * as api from '../../src/wire/gen/mesoctl-api.js';
import { CommandHost } from '../e2e/cli-process.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

const commands = new CommandHost();
let cluster: SecuredCluster;
let client: OperatorClient;
let proxy: Server;
let env: Record<string, string>;
/** Runs when the proxy receives a call. The call continues when it resolves, unless it resolves to `lose-response`. */
let onCall: (type: string, isDryRun: boolean) => Promise<unknown>;

async function forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { headers, method, url: path } = request;
  const body = Buffer.concat(await request.toArray());
  const call = (path === '/api/v1' ? decodeProtobuf(master.Call, body) : decodeProtobuf(api.Call, body)) as api.Call;
  const isDryRun = (call.set_run_limits ?? call.set_secret)?.dry_run === true;
  const losesResponse = (await onCall(call.update?.type ?? call.type, isDryRun)) === 'lose-response';
  const trust = { authorities: cluster.authorities, role: 'master' } as const;
  startHttpRequest({ host: cluster.master.ip, port: cluster.master.port }, { headers, method, path, trust })
    .on('error', () => response.destroy())
    .on('response', (answer) => {
      response.once('close', () => answer.destroy());
      if (losesResponse) response.destroy();
      else answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    })
    .end(body);
}

beforeAll(async () => {
  cluster = await SecuredCluster.start({ agents: 0, masterArgs: ['--services', '--services-port', '0'] });
  const access = await cluster.accessOf({ name: 'ops', level: 'ADMIN' });
  client = cluster.operator(access);
  const [cert, key] = ['node.pem', 'node.key'].map((name) =>
    readFileSync(join(cluster.master.workDir, 'security', name)),
  );
  proxy = createServer({ cert, key }, (request, response) => void forward(request, response));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  env = {
    MESOCTL_MASTER: cluster.addresses,
    MESOCTL_CA_FILE: saved('ca.pem', cluster.authorities.join('')),
    MESOCTL_TOKEN_FILE: saved('token', access.authorization?.()?.replace('Bearer ', '') ?? ''),
  };
  await until('the scheduler responds', async () => (await run('job list')).status === 0);
}, 180_000);

afterAll(async () => {
  proxy?.closeAllConnections();
  proxy?.close();
  await Promise.all([commands.stop(), cluster?.stop()]);
});

function saved(name: string, text: string): string {
  const path = join(cluster.daemons.scratchDir, name);
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

const run = (line: string, more = {}) => commands.run(line.split(' '), { ...env, ...more });
const runProxied = (line: string) =>
  run(line, { MESOCTL_MASTER: `127.0.0.1:${(proxy.address() as AddressInfo).port}` });

async function mesoctl(line: string): Promise<string> {
  const { status, stderr, stdout } = await run(line);
  expect(status, `${line}: ${stderr}`).toBe(0);
  return stdout;
}

/** Runs `line`, and holds its first call of `type` until the command `other` has finished. Both must succeed. */
async function interleave(line: string, type: string, other: string): Promise<string> {
  let between: ReturnType<typeof run> | undefined;
  onCall = async (seen, isDryRun) => {
    if (seen !== type || isDryRun) return;
    between ??= run(other);
    await between;
  };
  const [held, passed] = [await runProxied(line), await between];
  expect([held.status, passed?.status], `${held.stderr}${passed?.stderr}`).toEqual([0, 0]);
  return held.stdout;
}

const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

async function limitsOf(role: string): Promise<Record<string, number>> {
  const { get_quota } = await client.call({ type: 'GET_QUOTA' });
  const { limits = {} } = get_quota?.status.configs?.find((one) => one.role === role) ?? {};
  return Object.fromEntries(Object.entries(limits).map(([name, { value }]) => [name, value]));
}

const runLimitsOf = async (role: string) =>
  (await client.callExtension({ type: 'LIST_CLAIMS' })).run_limits?.find((one) => one.role === role);
const teamOf = async (name: string) =>
  (await client.callExtension({ type: 'LIST_TEAMS' })).teams?.find((one) => one.name === name);
const secretOf = async (name: string) => Buffer.from((await client.readSecret({ name })).value).toString();

describe('maintenance schedule', () => {
  const hosts = numbered('host', 8);
  /** Puts the hosts into one window, so that commands can name them although they have no agents. */
  async function reset(): Promise<void> {
    const window = {
      machine_ids: hosts.map((hostname) => ({ hostname })),
      unavailability: { start: { nanoseconds: 1 } },
    };
    const update_maintenance_schedule = { schedule: { windows: [window] } };
    await client.call({ type: 'UPDATE_MAINTENANCE_SCHEDULE', update_maintenance_schedule });
  }
  async function windows(): Promise<string[]> {
    const { windows = [] } =
      (await client.call({ type: 'GET_MAINTENANCE_SCHEDULE' })).get_maintenance_schedule?.schedule ?? {};
    return windows.map(({ machine_ids = [] }) => machine_ids.map(({ hostname }) => hostname).join()).sort();
  }

  it('keeps a window that is added between its read and its write', async () => {
    await reset();
    const other = 'maintenance schedule host1 --start now';
    await interleave('maintenance schedule host0 --clear', 'UPDATE_MAINTENANCE_SCHEDULE', other);
    expect(await windows()).toEqual(['host1', hosts.slice(2).join()]);
  });

  it('stores the windows of eight concurrent commands', async () => {
    await reset();
    await Promise.all(hosts.map((host, i) => mesoctl(`maintenance schedule ${host} --start now --duration ${i + 1}h`)));
    expect(await windows()).toEqual(hosts);
  });
});

describe('quota set', () => {
  it('keeps an amount that is set between its read and its write, and reports it as the previous quota', async () => {
    const output = await interleave('quota set a --limit cpus=1 --json', 'UPDATE_QUOTA', 'quota set a --limit mem=64');
    expect(await limitsOf('a')).toEqual({ cpus: 1, mem: 64 });
    expect(JSON.parse(output).before.limits).toEqual({ mem: 64 });
  });

  it('does not restore a quota that is removed between its read and its write', async () => {
    await mesoctl('quota set b --limit mem=64');
    await interleave('quota set b --limit cpus=1', 'UPDATE_QUOTA', 'quota remove b');
    expect(await limitsOf('b')).toEqual({ cpus: 1 });
  });

  it('keeps a run limit that is set between its read and its write', async () => {
    await interleave('quota set c --max-priority 70', 'SET_RUN_LIMITS', 'quota set c --max-kill-after 1h');
    expect(await runLimitsOf('c')).toMatchObject({ max_priority: 70, max_timeout: 3600 });
  });

  it('stores the amounts and run limits of concurrent commands', async () => {
    const names = ['cpus', 'disk', 'gpus', 'mem'];
    await Promise.all(names.map((name) => mesoctl(`quota set d --limit ${name}=2 --account-limit ${name}=1`)));
    expect(await limitsOf('d')).toEqual({ cpus: 2, disk: 2, gpus: 2, mem: 2 });
    expect(Object.keys((await runLimitsOf('d'))?.account_limit ?? {}).sort()).toEqual(names);
  });
});

describe('teams', () => {
  it('team set keeps a member that is added between its read and its write', async () => {
    await mesoctl('team create f');
    await interleave('team set f --member ann', 'SET_TEAM', 'team set f --viewer bob');
    expect((await teamOf('f'))?.members).toEqual({ operate: ['ann'], view: ['bob'] });
  });

  it('team set does not restore an account that is deleted between its read and its write', async () => {
    await mesoctl('team create g --member cy');
    await interleave('team set g --member dee', 'SET_TEAM', 'user delete cy --yes');
    expect((await teamOf('g'))?.members?.operate).toEqual(['dee']);
  });

  it('team create keeps a quota that is set between its read and its write', async () => {
    await interleave('team create h --limit cpus=1', 'SET_TEAM', 'quota set h --limit mem=64');
    expect(await limitsOf('h')).toEqual({ cpus: 1, mem: 64 });
  });

  it('team apply reports that it replaces a change made between its read and its write', async () => {
    await mesoctl('team create i');
    const file = saved('team.yaml', await mesoctl('team print i'));
    expect(await interleave(`team apply ${file}`, 'SET_TEAM', 'team set i --member eve')).toBe('Updated team i\n');
  });

  it('stores the members of eight concurrent commands', async () => {
    await mesoctl('team create j');
    const members = numbered('member', 8);
    await Promise.all(members.map((name) => mesoctl(`team set j --member ${name}`)));
    expect((await teamOf('j'))?.members?.operate?.toSorted()).toEqual(members);
  });
});

describe('secret rollback', () => {
  async function store(name: string, ...values: string[]): Promise<void> {
    for (const value of values) await client.setSecret({ name, value: Buffer.from(value) });
  }

  it('restores the predecessor of a version that is stored between its read and its write', async () => {
    await store('k', 'one', 'two');
    await interleave('secret rollback k', 'SET_SECRET', `secret set k --file ${saved('value', 'three')}`);
    expect(await secretOf('k')).toBe('two');
  });

  it('does not undo the same rollback by another client', async () => {
    await store('l', 'one', 'two');
    await interleave('secret rollback l', 'SET_SECRET', 'secret rollback l');
    expect(await secretOf('l')).toBe('one');
  });

  it('exits with 8 if its reused connection closes after the change was applied', async () => {
    await store('m', 'one', 'two');
    onCall = async (type) => type === 'SET_SECRET' && 'lose-response';
    expect([(await runProxied('secret rollback m')).status, await secretOf('m')]).toEqual([8, 'one']);
  });
});

describe('a job that is created between the read and the write', () => {
  // With this flag, a command sends FIND after it has read the job.
  const where = '--where hostname!=nowhere';
  const specOf = async (name: string) => JSON.stringify(JSON.parse(await mesoctl(`job show ${name} --json`)));

  it('keeps the settings that job schedule does not name', async () => {
    const other = 'job schedule n --cron @daily --env FIRST=1 -- true';
    await interleave(`job schedule n --cron @daily ${where} --env SECOND=2 -- true`, 'FIND', other);
    expect(await specOf('n')).toMatch(/FIRST.*SECOND/);
  });

  it('is not replaced by job run', async () => {
    await interleave(`job run o -d ${where} -- true`, 'FIND', 'job schedule o --cron @daily -- true');
    expect(await mesoctl('job suspend o --json')).toContain('@daily');
  });
});

it('accepts one of several simultaneous calls that expect the same document', async () => {
  const count = async (callOf: (value: number) => api.Call) => {
    const calls = [1, 2, 3, 4, 5, 6].map((value) => client.callExtension(callOf(value)));
    return (
      await Promise.all(
        calls.map((call) =>
          call.then(
            () => 200,
            ({ details }) => details.status,
          ),
        ),
      )
    ).sort();
  };
  const ONE_SUCCESS = [200, 412, 412, 412, 412, 412];
  const role = 'p';
  expect(
    await count((value) => ({
      type: 'UPDATE',
      update: { type: 'UPDATE_QUOTA', update_quota: { quota_configs: [{ role, limits: { cpus: { value } } }] } },
      expected: { quotas: [{ role }] },
    })),
  ).toEqual(ONE_SUCCESS);
  expect(
    await count((max_priority) => ({
      type: 'SET_RUN_LIMITS',
      set_run_limits: { limits: { role, max_priority } },
      expected: { run_limits: { role } },
    })),
  ).toEqual(ONE_SUCCESS);
});

it.each<[api.Call, string]>([
  [{ type: 'UPDATE', update: { type: 'GET_QUOTA' } }, "Expecting 'update.type'"],
  [{ type: 'UPDATE', update: { type: 'UPDATE_QUOTA' } }, "Expecting 'update_quota'"],
  [{ type: 'DELETE_SSO', expected: { provider: { issuer: '', client_id: '' } } }, "no 'expected.provider'"],
  [{ type: 'UPDATE', update: { type: 'UPDATE_QUOTA' }, expected: { schedule: {} } }, "no 'expected.schedule'"],
])('rejects %j', async (call, text) => {
  await expect(client.callExtension(call)).rejects.toMatchObject({
    code: 'BAD_INPUT',
    message: expect.stringContaining(text),
  });
});
