/**
 * Secrets and configuration files through the command line, on one secured cluster.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { assertPresent } from '../../src/base/assert.js';
import { type Access, bearer, type OperatorClient } from '../../src/client/index.js';
import { registryFile } from '../../src/daemon/master/registry/registry-location.js';
import { recordCrc } from '../../src/daemon/master/registry/sqlite/row-checksums.js';
import { findServicesClient } from '../../src/services/api/connection/find-client.js';
import type { ServicesClient } from '../../src/services/api/services-client.js';
import { WEBSOCKET_PATH } from '../../src/views/web/protocol.js';
import { CliRun, CommandHost } from '../e2e/cli-process.js';
import { type Daemon, freePorts } from '../harness/cluster.mjs';
import { mesoctlPath, until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { schemaErrors } from '../harness/schemas.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';

type Environment = Readonly<Record<string, string>>;

const SMALL = 'cpus: 0.1\nmem: 32\n';
const commands = new CommandHost();
let cluster: SecuredCluster;
/** The user's own files. */
let home: string;
let servicesPort: number;
let admin: Awaited<ReturnType<typeof createAccount>>;
let operator: OperatorClient;
let services: ServicesClient;

function write(name: string, content: string | Uint8Array): string {
  writeFileSync(join(home, name), content, { mode: 0o600 });
  return join(home, name);
}

async function createAccount(name: string, level: 'ADMIN' | 'OPERATE', role?: string) {
  const roles = role === undefined ? undefined : { names: [role] };
  await cluster.administer({ type: 'SET_USER', set_user: { name, create: true, level, roles } });
  const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user: name } });
  const token = created_token?.secret ?? '';
  const env = {
    XDG_CONFIG_HOME: home,
    XDG_CACHE_HOME: home,
    MESOCTL_MASTER: cluster.addresses,
    MESOCTL_CA_FILE: join(cluster.master.workDir, 'security/ca.pem'),
    MESOCTL_TOKEN_FILE: write(`${name}.token`, token),
  };
  return { env, authorization: bearer(token) };
}

/** Runs a command line. The text after ` -- ` is one argument. */
function run(line: string, env: Environment = admin.env) {
  const [words = '', command] = line.split(' -- ');
  return commands.run([...words.split(' '), ...(command === undefined ? [] : ['--', command])], env);
}

async function must(line: string, env?: Environment) {
  const result = await run(line, env);
  expect(result.status, `${line}\n${result.stderr}`).toBe(0);
  return result;
}

async function json(line: string, schema: string) {
  const document = JSON.parse((await must(`${line} --json`)).stdout);
  expect(schemaErrors(schema, document)).toEqual([]);
  return document;
}

const setLine = (name: string, value: string | Uint8Array) => `secret set ${name} --file ${write('value', value)}`;
const failure = (status: number, text: string) => ({ status, stdout: '', stderr: expect.stringContaining(text) });
const deadline = () => AbortSignal.timeout(60_000);
const reportOf = async (name: string) => assertPresent(await services.app(`/${name}`, deadline()), 'the app exists');

async function readyTasksOf(name: string): Promise<readonly string[]> {
  return ((await reportOf(name)).instances ?? []).flatMap(({ isReady, taskId }) => (isReady ? taskId : [])).sort();
}

async function exec(name: string, command: string): Promise<string> {
  return (await must(`task exec ${(await readyTasksOf(name))[0]} -- ${command}`)).stdout;
}

beforeAll(async () => {
  const verbose = ['--logging-level', 'debug'];
  cluster = await SecuredCluster.start({
    masterArgs: ['--allocation-interval', '100ms', ...verbose],
    agentArgs: verbose,
  });
  home = mkdtempSync(join(cluster.daemons.scratchDir, 'home-'));
  admin = await createAccount('ann', 'ADMIN');
});
afterAll(async () => {
  await Promise.all([commands.stop(), endAllPrograms()]);
  await cluster?.stop();
});

describe('without the services process', () => {
  it('sets, lists, reveals, rolls back and deletes a secret', async () => {
    const piped = await new CliRun(['secret', 'set', '/plain/a'], admin.env, undefined, 'one\r\n').done;
    expect(piped).toMatchObject({ status: 0, stderr: expect.stringContaining('Removed the final newline') });
    expect(await json(setLine('plain/a', Uint8Array.of(255, 10)), 'secret-set')).toMatchObject({
      version: 2,
      restarts: [],
    });
    expect(await json('secret show plain/a --reveal', 'secret-reveal')).toMatchObject({ value: null, base64: '/wo=' });
    await must('secret rollback plain/a');
    expect((await must('secret show plain/a --reveal')).stdout).toBe('one');
    expect((await must('secret list plain/')).stdout).toMatch(/^plain\/a +3 +\*,marathon +\S+ +ann +-$/m);
    await json('secret delete plain/a --dry-run', 'secret-delete');
    await must('secret delete plain/a');
    expect(await run('secret show plain/a')).toEqual(failure(3, 'no secret plain/a'));
  });

  it.each([
    ['hunter2\r', 'typed: new'],
    ['hunter2\rhunter3\r', 'only one line'],
  ])('does not echo %j at the prompt', async (keys, outcome) => {
    const args = [mesoctlPath, 'secret', 'set', 'typed'];
    const terminal = new PtyProgram({ command: process.execPath, args, env: admin.env });
    await terminal.waitForText('Value of typed');
    terminal.type(keys);
    expect(await terminal.waitForText(outcome)).not.toContain('hunter');
  });

  it.each(['db hunter2', 'db=hunter2', 'db -hunter2', 'db --value=hunter2', 'db --value hunter2', 'db -- hunter2'])(
    'refuses "secret set %s" without repeating the value',
    async (words) => {
      const result = await run(`secret set --debug ${words}`);
      expect(result).toEqual(failure(2, 'never an argument'));
      expect(result.stderr).not.toContain('unter2');
    },
  );

  it('completes the name of a secret in a flag', async () => {
    await must('secret set completed --generate');
    const env = { ...admin.env, MESOCTL_COMPLETION_TIMEOUT: '60s' };
    const { stdout } = await new CliRun('__complete fish app set web --secret A=co'.split(' '), env).done;
    expect(stdout).toContain('A=completed');
  });

  it('refuses an oversized value, an invalid name and a NUL byte in a variable', async () => {
    await must(setLine('big', Buffer.alloc(65_536)));
    expect(await run(setLine('big', Buffer.alloc(65_537)))).toEqual(failure(2, 'limit of 64 KiB'));
    expect(await run(setLine('../x', 'a'))).toEqual(failure(2, 'must not be "." or ".."'));
    expect(await run('task launch --secret A=big -- true')).toEqual(failure(125, 'NUL'));
    const files = `--secret-file a=big --config-file b=${write('b', 'xy')},mode=555`;
    expect((await must(`task launch ${files} -- stat -Lc '%a %s' a b`)).stdout).toBe('400 65536\n555 2\n');
  });

  it('keeps the secrets of other roles from a restricted account', async () => {
    const { env } = await createAccount('bob', 'OPERATE', 'web');
    await must(`${setLine('theirs', 'of db')} --role db`);
    await must(setLine('own', 'of web'), env);
    expect((await must('secret list -o name', env)).stdout).toBe('own\n');
    expect((await must('task launch --role web --secret A=own -- echo $A', env)).stdout).toBe('of web\n');
    for (const name of ['theirs', 'absent']) {
      expect(await run(`secret show ${name} --reveal`, env)).toEqual(failure(3, name));
      expect(await run(`secret delete ${name} --force`, env)).toEqual(failure(3, name));
      expect(await run(`task launch --role web --secret A=${name} -- true`, env)).toEqual(
        failure(125, `no secret ${name} for role web`),
      );
    }
    expect(await run(setLine('theirs', 'replaced'), env)).toEqual(failure(4, 'theirs'));
    expect(await run('task launch --role db --secret A=theirs -- echo $A', env)).toEqual(failure(6, 'Not authorized'));
    expect((await must('secret show theirs --reveal')).stdout).toBe('of db');
  });
});

describe('after a restart with the services process', () => {
  beforeAll(async () => {
    [servicesPort = 0] = await freePorts(1);
    for (const name of ['left', 'right']) await must(`secret set ${name} --generate`);
    await cluster.master.stop();
    swapStoredSecrets('left', 'right');
    await cluster.master.restart([
      '--services',
      '--services-port',
      String(servicesPort),
      '--audit-log',
      join(home, 'audit'),
    ]);
    const access: Access = { authorities: cluster.authorities, authorization: () => admin.authorization };
    operator = cluster.operator(access);
    services = await until('the scheduler runs', () =>
      findServicesClient({ access, client: operator }, deadline()).catch(() => undefined),
    );
  });

  it('refuses ciphertexts that were swapped on disk', async () => {
    expect(await run('secret show left --reveal')).toEqual(failure(6, 'fails the integrity check'));
    expect(await run('task launch --secret A=right -- echo $A')).toEqual(failure(125, 'fails the integrity check'));
  });

  const step = createSteps();

  step('app deploy and the flags refuse a missing secret, and change nothing', async () => {
    const file = write(
      'web.yaml',
      `id: web
env: {PASSWORD: {secret: shop/db}}
cmd: test "$PASSWORD" = bad || touch healthy; exec sleep 900
${SMALL}instances: 4
health: {cmd: test -e healthy, interval: 1s, grace: 2s, failures: 2}
rollout: {on_failure: rollback, min_healthy: 0, drain: 0}
---
{id: report, run: {cmd: "true"}}`,
    );
    const refusal = 'no secret shop/db for role *. Create it: mesoctl secret set shop/db\n';
    expect(await run(`app deploy ${file}`)).toEqual(failure(3, `web.yaml line 2, column 7: env.PASSWORD: ${refusal}`));
    for (const command of ['app run', 'job run'])
      expect(await run(`${command} x --secret A=shop/db -- true`)).toEqual(failure(3, refusal));
    expect([...(await services.apps(deadline())), ...(await services.jobs(deadline()))]).toEqual([]);
    await must(setLine('shop/db', 'first'));
    await must(`app deploy ${file}`);
  });

  step('a new value replaces all instances while four stay ready, and the history names it', async () => {
    const before = await readyTasksOf('web');
    expect((await must(`${setLine('shop/db', 'preview')} --dry-run`)).stderr).toContain('Restarts 1 app: web.');
    const counts: number[] = [];
    let isDone = false;
    const [{ stderr }] = await Promise.all([
      must(setLine('shop/db', 'second')).finally(() => {
        isDone = true;
      }),
      until('the command exits', async () => {
        counts.push((await readyTasksOf('web')).length);
        return isDone;
      }),
    ]);
    expect(stderr).toContain('web: done, 4 of 4 ready');
    expect(Math.min(...counts)).toBe(4);
    expect((await readyTasksOf('web')).filter((id) => before.includes(id))).toEqual([]);
    expect(await exec('web', 'echo $PASSWORD')).toBe('second\n');
    expect((await must('app history web')).stdout).toContain('secret shop/db: 1 to 2');
    expect((await json('secret show shop/db', 'secret-show')).used_by).toMatchObject([
      { id: '/web', running: [{ version: 2, instances: 4 }] },
    ]);
  });

  step('the same value and a repeated --generate create no version and restart nothing', async () => {
    const { version } = await reportOf('web');
    for (const line of [setLine('shop/db', 'second'), 'secret set shop/db --generate'])
      expect(await json(line, 'secret-set')).toMatchObject({ version: 2, previous_version: 2, restarts: [] });
    const generate = async (flags = '') => {
      await must(`secret set session --generate${flags}`);
      return json('secret show session --reveal', 'secret-reveal');
    };
    const first = await generate();
    expect(first.value).toMatch(/^[\w-]{43}$/);
    expect(await generate()).toEqual(first);
    expect((await generate(' --force')).value).not.toBe(first.value);
    expect(await reportOf('web')).toMatchObject({ version, deployments: [] });
  });

  step('a value that makes the app unhealthy is rolled back once, with exit status 1', async () => {
    const before = await readyTasksOf('web');
    expect(await run(setLine('shop/db', 'bad'))).toEqual(failure(1, 'mesoctl secret rollback shop/db'));
    await until('the rollback has ended', async () => (await reportOf('web')).deployments.length === 0);
    const { version } = await reportOf('web');
    expect(await run(setLine('shop/db', 'bad'))).toEqual(failure(1, 'web: the deployment failed'));
    expect(await readyTasksOf('web')).toEqual(before);
    expect(await reportOf('web')).toMatchObject({ version, deployments: [], secrets: [{ version: 2, newest: 3 }] });
  });

  step('deleting a secret in use needs --force; tasks then keep running and a scale-up waits', async () => {
    const before = await readyTasksOf('web');
    expect(await run('secret delete shop/db')).toEqual(failure(6, 'it is used by web'));
    await must('secret delete shop/db --force');
    await must('app scale web 5 --detach');
    await until('the app waits for the secret', async () => (await reportOf('web')).awaitedSecret);
    expect((await run('why app web')).stdout).toContain('mesoctl secret set shop/db');
    expect(await readyTasksOf('web')).toEqual(before);
    await must('app delete web');
  });

  it('prints the diff of an edited file, restarts the app with it, and restores it in a rollback', async () => {
    const diff = '@@ -1,2 +1,2 @@\n a\n-old\n+new\n';
    const file = write('site.yaml', `id: site\ncmd: sleep 900\n${SMALL}files: {site.conf: {from: ./site.conf}}`);
    write('site.conf', 'a\nold\n');
    await must(`app deploy ${file}`);
    write('site.conf', 'a\nnew\n');
    expect((await must(`app deploy ${file} --dry-run`)).stderr).toContain(diff);
    expect((await must(`app deploy ${file}`)).stderr).toContain('site: files site.conf. Restarts 1 instance');
    expect(await exec('site', 'cat site.conf')).toBe('a\nnew\n');
    expect((await must('app history site --diff')).stdout).toContain(diff);
    await must('app rollback site');
    expect(await exec('site', 'cat site.conf')).toBe('a\nold\n');
    expect((await must('app show site')).stdout).toMatch(/site.conf +0444 +6 bytes/);
    const printed = write('printed.json', JSON.stringify((await json('app show site', 'app-show')).definition));
    expect((await must(`app deploy ${printed}`)).stderr).toBe('site: no changes.\n');
  });

  it('checks a secret against the only role of the account', async () => {
    const { env } = await createAccount('eve', 'OPERATE', 'batch');
    const line = 'app run eve/a -n 0 --secret A=eve -- true';
    expect(await run(line, env)).toEqual(failure(3, 'no secret eve for role batch'));
    await must('secret set eve --generate', env);
    await must(line, env);
  });

  it('checks a secret against the role that the group enforces', async () => {
    await services.putGroup('/team', { enforceRole: true }, false, deadline());
    await must('secret set team/key --generate --role team');
    const file = write('team.yaml', '{id: team/a, cmd: "true", instances: 0, env: {A: {secret: team/key}}}');
    await must(`app deploy ${file}`);
    expect((await must(`app deploy ${file}`)).stderr).toBe('team/a: no changes.\n');
  });

  it('leaks a value to no file, log, API response or view', async () => {
    // The control is the name of the secret, the app and the job. Finding it proves that a source was really searched.
    const [marker, control] = [randomBytes(15).toString('hex'), `c${randomBytes(6).toString('hex')}`];
    const events = [new CliRun(['events'], admin.env), new CliRun(['events', '--json'], admin.env)];
    const stream = new AbortController();
    onTestFinished(() => {
      stream.abort();
      for (const { child } of events) child.kill();
    });
    await until('the event streams are open', async () => {
      await operator.setSecret({ name: 'probe', value: randomBytes(8) });
      return events.every(({ stdout }) => stdout.includes('probe'));
    });
    const appEvents: unknown[] = [];
    await new Promise<void>((onOpen, reject) => {
      const collect = async () => {
        for await (const event of services.events(stream.signal, onOpen)) appEvents.push(event);
      };
      collect().catch(reject);
    });
    const flags = `${control} --mem 32 --secret A=${control} --secret-file key=${control}`;
    await must(setLine(control, marker));
    await must(`app run ${flags} -- sleep 900`);
    expect((await must(`job run ${flags} -- printf $A | cmp - key && wc -c < key`)).stdout).toBe('30\n');
    expect(await exec(control, 'printf $A; cat key')).toBe(marker + marker);
    expect(contains((await must(`secret show ${control} --reveal`)).stdout, marker)).toBe(true);
    await must(`master snapshot save ${join(home, 'snapshot')}`);
    await events[0]?.shows('stdout', `secret ${control} updated: version 1 by ann`);
    const sources = Object.entries({
      ...readStoredData(),
      ...(await readResponses(control)),
      ...(await readWebViews(control)),
      events: events[0]?.stdout ?? '',
      'events --json': events[1]?.stdout ?? '',
      '/v2/events': JSON.stringify(appEvents),
    });
    expect(sources.filter(([, text]) => !contains(text, control)).map(([name]) => name)).toEqual([]);
    expect(sources.filter(([, text]) => contains(text, marker)).map(([name]) => name)).toEqual([]);
  });
});

/** Exchanges two records in the registry of the stopped master. Their row checksums stay valid. */
function swapStoredSecrets(first: string, second: string): void {
  const database = new Sqlite(registryFile(cluster.master.workDir));
  const select = database.prepare("SELECT value FROM secrets WHERE kind = 'secret' AND id = ?").pluck();
  const update = database.prepare("UPDATE secrets SET value = ?, crc = ? WHERE kind = 'secret' AND id = ?");
  const swapped = { [first]: select.get(second) as Buffer, [second]: select.get(first) as Buffer };
  for (const [id, value] of Object.entries(swapped)) update.run(value, recordCrc('secret', id, value), id);
  database.close();
}

/** Searches for `value` as text, as hexadecimal, and as base64 at each of its three alignments. */
function contains(text: string, value: string): boolean {
  const base64 = [0, 1, 2].map((skip) => btoa(value.slice(skip)).slice(0, -4));
  return [value, Buffer.from(value).toString('hex'), ...base64].some((form) => text.includes(form));
}

/** Reads the regular files below a directory. A symbolic link may lead to the agent's memory directory, and is skipped. */
function readTree(directory: string): string {
  const read = (path: string, isDirectory: boolean) => {
    try {
      return isDirectory ? readTree(path) : readFileSync(path, 'latin1');
    } catch (error) {
      // The daemons delete files during the search.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
      throw error;
    }
  };
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isFile() || entry.isDirectory())
    .map((entry) => read(join(directory, entry.name), entry.isDirectory()))
    .join('\n');
}

function readStoredData(): Record<string, string> {
  const { agents, masters, scratchDir } = cluster.daemons;
  const daemons = [...masters, ...agents];
  return {
    ...Object.fromEntries(daemons.map(({ name, workDir }) => [`work directory of ${name}`, readTree(workDir)])),
    logs: daemons.map(({ name }) => readFileSync(join(scratchDir, `${name}.log`), 'latin1')).join('\n'),
    'audit log': readFileSync(join(home, 'audit'), 'latin1'),
    snapshot: readFileSync(join(home, 'snapshot'), 'latin1'),
  };
}

async function readResponses(name: string): Promise<Record<string, string>> {
  const { master } = cluster;
  const agent = assertPresent(cluster.daemons.agents[0], 'the cluster has an agent');
  const { instances: [instance] = [], version } = await reportOf(name);
  const ticket = bearer(await cluster.ticket({ principal: 'ann', level: 'admin' }, instance?.place?.agentId));
  const responses: Record<string, string> = {};
  const read = async (daemon: Daemon, path: string, body?: object) => {
    const { status, text } = await cluster.ask(daemon, path, {
      authorization: daemon === agent ? ticket : admin.authorization,
      body,
    });
    expect(status, path).toBe(200);
    responses[`${daemon.kind} ${path}`] = text;
  };
  for (const daemon of [master, agent]) {
    await read(daemon, '/state');
    await read(daemon, '/api/v1', { type: 'GET_STATE' });
  }
  const paths = [
    '/v2/apps?embed=apps.tasks',
    `/v2/apps/${name}/versions/${version}`,
    '/v2/groups',
    '/v2/tasks',
    '/v1/jobs?embed=history',
  ];
  for (const path of paths) await read({ ...master, ip: master.ip, port: servicesPort }, path);
  for (const line of ['app show', 'app history', 'job show', 'secret show'])
    responses[line] = (await must(`${line} ${name} --json`)).stdout;
  responses['secret list'] = JSON.stringify(await json('secret list', 'secret-list'));
  return responses;
}

/** Returns what the web UI's backend sends for each view that mentions the app, its task or the job. */
async function readWebViews(name: string): Promise<Record<string, string>> {
  const task = { table: 'tasks', key: `${await services.frameworkId(deadline())}/${(await readyTasksOf(name))[0]}` };
  const parts = [
    { part: 'apps', text: '', count: 100 },
    { part: 'app', app: `/${name}` },
    { part: 'jobs' },
    { part: 'job', job: name },
    { part: 'table', table: 'tasks', from: 0, count: 100 },
    { part: 'thing', ...task },
    { part: 'details', ...task },
  ];
  const requests = [
    ...parts.map((part) => ({ type: 'open', part })),
    { type: 'ask', question: { ask: 'detail', ...task } },
  ];
  const views = requests.map(async (request) => {
    const headers = { authorization: admin.authorization };
    const socket = new WebSocket(`wss://${cluster.master.address}${WEBSOCKET_PATH}`, {
      ca: [...cluster.authorities],
      headers,
    });
    onTestFinished(() => socket.terminate());
    let received = '';
    const record = (data: unknown) => {
      received += String(data);
    };
    socket.on('message', record).on('error', record);
    socket.on('open', () => socket.send(JSON.stringify({ ...request, id: 1 })));
    await until(`the response to ${JSON.stringify(request)}`, () => received.includes(name), {
      explain: () => received,
    });
    expect(received).not.toContain('"refusal"');
    return [JSON.stringify(request), received];
  });
  return Object.fromEntries(await Promise.all(views));
}
