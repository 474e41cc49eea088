/** What an account that is bound to a role and a Unix user can reach on an agent that it shares with others. */
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { createAgentClient } from '../../src/client/agent-endpoint.js';
import { OperatorClient } from '../../src/client/operator-client.js';
import { startHttpRequest } from '../../src/net/dial.js';
import type { Level } from '../../src/wire/gen/mesoctl-security.js';
import { CommandHost } from '../e2e/cli-process.js';
import { type Daemon, freePorts } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { filesContaining } from '../harness/secret-messages.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { tar } from '../unit/fetcher/archives.js';
import { FakeRegistry } from '../unit/images/fake-registry.js';

const ANN = 61_001;
const BOB = 61_002;
const commands = new CommandHost();
const SIZE = { cpus: 0.1, mem: 32 };

let secured: SecuredCluster;
let agent: Daemon;
let registry: FakeRegistry;
let agentId: string;

const path = (name: string) => join(secured.daemons.scratchDir, name);
const refusal = (text: string | RegExp) => ({
  status: expect.toSatisfy((status) => status !== 0),
  stderr: expect.stringMatching(text),
});

function run(account: string, ...args: string[]) {
  return commands.run(args, {
    XDG_CONFIG_HOME: path(account),
    XDG_STATE_HOME: path(account),
    MESOCTL_MASTER: secured.master.address,
    MESOCTL_CA_FILE: join(secured.master.workDir, 'security/ca.pem'),
    MESOCTL_TOKEN_FILE: path(`${account}.token`),
  });
}

async function must(account: string, ...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await run(account, ...args);
  expect(status, `${args.join(' ')}: ${stderr}`).toBe(0);
  return stdout.trim();
}

async function addAccount(name: string, level: Level, role?: string, user?: number): Promise<void> {
  const bounds = role === undefined ? {} : { roles: { names: [role] }, run_as: { names: [String(user)] } };
  await secured.administer({ type: 'SET_USER', set_user: { name, create: true, level, ...bounds } });
  const { created_token } = await secured.administer({ type: 'CREATE_TOKEN', create_token: { user: name } });
  writeFileSync(path(`${name}.token`), created_token?.secret ?? '');
}

function deploy(account: string, definition: { readonly id: string; readonly [key: string]: unknown }) {
  writeFileSync(path('app.json'), JSON.stringify({ role: 'a', ...definition }));
  return run(account, 'app', 'deploy', path('app.json'));
}

function launch(account: string, ...args: string[]) {
  const [role, user] = account === 'ann' ? ['a', ANN] : ['b', BOB];
  const identity = ['--role', role, args.includes('--image') ? '--host-user' : '--user', String(user)];
  return run(account, 'task', 'launch', '--cpus', '0.1', '--mem', '32', ...identity, ...args);
}

/** Runs `work` with the API clients of an account. */
async function withClients<T>(
  account: string,
  work: (agent: ReturnType<typeof createAgentClient>, master: OperatorClient) => Promise<T>,
): Promise<T> {
  const authorization = () => `Bearer ${readFileSync(path(`${account}.token`), 'utf8')}`;
  const master = new OperatorClient({
    masters: secured.addresses,
    access: { authorities: secured.authorities, authorization },
  });
  const client = createAgentClient(master, { agentId, host: agent.ip, port: agent.port }, { timeoutMs: 20_000 });
  try {
    return await work(client, master);
  } finally {
    client.close();
    master.close();
  }
}

beforeAll(async () => {
  registry = await FakeRegistry.start();
  const [port] = await freePorts(1);
  const masterArgs = ['--allocation-interval', '100ms', '--services', '--services-port', String(port)];
  secured = await SecuredCluster.start({ agents: 0, masterArgs });
  chmodSync(secured.daemons.scratchDir, 0o755);
  agent = await secured.addAgent(['--docker-registry', `http://${registry.name}`]);
  await addAccount('all', 'OPERATE');
  await addAccount('vic', 'VIEW');
  await addAccount('ann', 'OPERATE', 'a', ANN);
  await addAccount('bob', 'OPERATE', 'b', BOB);
  agentId = JSON.parse(await must('all', 'agent', 'list', '--json'))[0].id;
  await until('the scheduler answers', async () => (await run('all', 'app', 'list')).status === 0);
});
afterAll(async () => {
  await commands.stop();
  await secured?.stop();
  registry.close();
});

describe('a host path', () => {
  const file = () => path('of-bob/inner/readable');
  const cat = (account: string, source: string) => launch(account, '--volume', `${source}:x:ro`, '--', 'cat', 'x');
  beforeAll(() => {
    mkdirSync(dirname(file()), { recursive: true });
    writeFileSync(file(), 'private');
    chownSync(path('of-bob'), BOB, BOB);
    chmodSync(path('of-bob'), 0o750);
    symlinkSync(file(), path('link'));
  });

  it('needs search permission on every ancestor, also through a link', async () => {
    expect(await cat('bob', file())).toMatchObject({ status: 0, stdout: 'private' });
    for (const source of [file(), path('link'), path('of-bob/missing')])
      expect(await cat('ann', source)).toMatchObject(refusal(`cannot search ${path('of-bob')}`));
  });

  it('cannot be fetched instead', async () => {
    const fetch = (account: string) => launch(account, '--uri', file(), '--', 'cat', 'readable');
    expect(await fetch('bob')).toMatchObject({ status: 0, stdout: 'private' });
    expect(await fetch('ann')).toMatchObject(refusal(/permission denied/i));
  });

  it("is open to the directory's group", async () => {
    chownSync(path('of-bob'), BOB, ANN);
    expect(await cat('ann', file())).toMatchObject({ status: 0, stdout: 'private' });
  });
});

describe('in its own role', () => {
  const container = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 8 } }] };
  const volumeOf = async (app: string) => JSON.parse(await must('all', 'volume', 'show', app, '--json'));
  /** Calls the agent directly, without the user that the command would name. */
  async function callAgent(verb: 'export' | 'import' | 'file', app: string, query = '') {
    const { id } = await volumeOf(app);
    const ticket = await secured.ticket(
      { principal: 'ann', level: 'operate', roles: ['a'], runAs: [String(ANN)] },
      agentId,
    );
    const request = startHttpRequest(
      { host: agent.ip, port: agent.port },
      {
        path: `/volumes/${verb}?role=a&replace=true&id=${encodeURIComponent(id)}${query}`,
        method: ({ export: 'POST', import: 'PUT', file: 'GET' } as const)[verb],
        headers: { authorization: `Bearer ${ticket}` },
        trust: { authorities: secured.authorities, role: 'agent' },
      },
    );
    request.end(verb !== 'import' ? undefined : tar([{ path: 'script', data: 'new' }]));
    const [response] = await once(request, 'response');
    return { status: response.statusCode, body: (await response.toArray()).join('') };
  }
  const transfer = async (verb: 'export' | 'import', app: string) => (await callAgent(verb, app)).status;
  beforeAll(async () => {
    const write = 'umask 077; echo data >data/file; : >data/blank; ';
    for (const [id, user, prefix] of [
      ['/of-root', 'root', write],
      ['/of-ann', String(ANN), write],
      ['/empty', 'root', ''],
    ] as const) {
      const definition = { id, user, ...SIZE, container, cmd: `${prefix}echo started; exec sleep 600` };
      expect(await deploy('all', definition)).toMatchObject({ status: 0 });
    }
  }, 180_000);

  it("it reads and kills only its own user's tasks", async () => {
    const tasks: { readonly id: string }[] = JSON.parse(await must('ann', 'task', 'list', '--json'));
    const idOf = (app: string) =>
      assertPresent(
        tasks.find(({ id }) => id.startsWith(app)),
        'the task is listed',
      ).id;
    expect(await must('ann', 'task', 'logs', idOf('of-ann'), '--stdout')).toBe('started');
    for (const verb of ['logs', 'files', 'kill'])
      expect(await run('ann', 'task', verb, idOf('of-root')), verb).toMatchObject(
        refusal(/denied|forbidden|not allowed/i),
      );
  });

  it('it reads the logs of its own pod', async () => {
    const containers = [{ name: 'main', resources: SIZE, exec: { command: { shell: 'echo in pod; exec sleep 600' } } }];
    expect(await deploy('ann', { id: '/pod', containers })).toMatchObject({ status: 0 });
    expect(await must('ann', 'app', 'logs', 'pod')).toContain('in pod');
  });

  it("it finds the files with content only in its own user's volumes", async () => {
    const find = (app: string, file: string) => callAgent('file', app, `&path=${file}`);
    for (const [file, has_data] of Object.entries({ file: true, blank: false, missing: false }))
      expect(JSON.parse((await find('of-ann', file)).body), file).toEqual({ has_data });
    expect((await find('of-root', 'file')).status).toBe(403);
    expect((await find('of-ann', '..')).status).toBeGreaterThanOrEqual(400);
  });

  it("it transfers only its own user's volumes", async () => {
    for (const app of ['of-root', 'of-ann', 'empty']) await must('all', 'app', 'scale', app, '0');
    expect(await run('ann', 'volume', 'export', 'of-root', path('root.tar'))).toMatchObject(
      refusal('belongs to the user root'),
    );
    expect([await transfer('export', 'of-root'), await transfer('import', 'of-root')]).toEqual([403, 403]);
    await must('ann', 'volume', 'export', 'of-ann', path('ann.tar'));
    await must('ann', 'volume', 'import', 'of-ann', path('ann.tar'), '--replace');
    writeFileSync(join((await volumeOf('of-ann')).directory, 'of-root'), 'private', { mode: 0o600 });
    expect((await run('ann', 'volume', 'export', 'of-ann', path('mixed.tar'))).status).not.toBe(0);
  }, 180_000);

  it("it cannot destroy an app's volume through the Mesos API", async () => {
    await withClients('ann', async (_, master) => {
      const { get_agents } = await master.call({ type: 'GET_AGENTS' });
      const volumes = get_agents?.agents?.[0]?.total_resources?.filter(({ disk }) =>
        disk?.persistence?.id.includes('of-root'),
      );
      expect(volumes).toHaveLength(1);
      const withoutLegacyFields = volumes?.map((volume) => ({ ...volume, role: undefined, reservation: undefined }));
      const destroy_volumes = { agent_id: { value: agentId }, volumes: withoutLegacyFields };
      await expect(master.call({ type: 'DESTROY_VOLUMES', destroy_volumes })).rejects.toMatchObject({
        code: 'NOT_ALLOWED',
      });
    });
  });

  it('files that it imports into an empty volume never reach a task of root', async () => {
    expect(await transfer('import', 'empty')).toBe(200);
    await must('all', 'app', 'scale', 'empty', '1', '--detach');
    await until('the launch fails', async () =>
      (await must('all', 'why', 'app', 'empty')).includes('may not run tasks as root imported'),
    );
  });
});

it('the output of a health check is masked, and shown only to accounts that may read logs', async () => {
  await withClients('all', (_, master) =>
    master.setSecret({ name: 'db', value: Buffer.from('hunter2-value'), roles: ['a'] }),
  );
  const healthChecks = [
    {
      protocol: 'COMMAND',
      command: { value: 'echo "no $((6 * 7)) at db://app:$PASSWORD@db"; exit 1' },
      gracePeriodSeconds: 0,
      delaySeconds: 0,
      intervalSeconds: 1,
      maxConsecutiveFailures: 0,
    },
  ];
  const secrets = { secrets: { db: { source: 'db' } }, env: { PASSWORD: { secret: 'db' } } };
  writeFileSync(
    path('sick.json'),
    JSON.stringify({ id: '/sick', ...SIZE, cmd: 'sleep 600', healthChecks, ...secrets }),
  );
  await must('ann', 'app', 'deploy', path('sick.json'), '--detach');
  await until('the check has failed', async () =>
    (await must('ann', 'why', 'app', 'sick')).replaceAll(/\s+/g, ' ').includes('no 42 at db://app:***@db'),
  );
  expect(await must('vic', 'why', 'app', 'sick')).toContain('status 1');
  for (const command of [
    ['why', 'app'],
    ['app', 'show'],
  ])
    expect(await must('vic', ...command, 'sick', '--json')).not.toContain('no 42');
  expect(filesContaining(secured.master.workDir, 'no 42')).toEqual([]);
});

it("another role's private image is neither listed nor run", async () => {
  const files = [{ path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 }];
  registry.putImage('private', '1', [tar(files)]);
  registry.guard = ({ headers }, response) => {
    const isRefused = headers.authorization !== `Basic ${btoa('bob:secret')}`;
    if (isRefused) response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
    return isRefused;
  };
  writeFileSync(path('login'), JSON.stringify({ auths: { [registry.name]: { auth: btoa('bob:secret') } } }));
  const image = ['--image', `${registry.name}/private:1`];
  const command = ['--', '/bin/busybox', 'true'];
  expect(await launch('bob', ...image, '--image-secret-file', path('login'), ...command)).toMatchObject({ status: 0 });
  expect(await launch('ann', ...image, ...command)).toMatchObject(refusal('is private or does not exist'));
  expect(await launch('bob', ...image, ...command)).toMatchObject({ status: 0 });
  const countFor = (account: string) =>
    withClients(account, async (client) => (await client.callExtension({ type: 'LIST_IMAGES' })).images?.length ?? 0);
  expect([await countFor('ann'), await countFor('bob'), await countFor('vic')]).toEqual([0, 1, 1]);
});
