/** The secret store of three secured masters: permissions, events, the audit log, a CA rotation and restores. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { type Access, type extension, OperatorClient, takeScalars } from '../../src/client/index.js';
import { CommandHost } from '../e2e/cli-process.js';
import { SdkScheduler } from '../e2e/sdk-scheduler.js';
import { type Daemon, freePorts, startMaster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { createSteps } from '../harness/steps.js';

const MARKER = 'marker-of-a-secret-value';
const commands = new CommandHost();
const step = createSteps();
const restored: Daemon[] = [];
let cluster: SecuredCluster;
let access: Access;
let admin: OperatorClient;
let web: OperatorClient;

const set = (client: OperatorClient, name: string, roles: string[] = [], text = MARKER) =>
  client.setSecret({ name, roles, value: Buffer.from(text) });
const read = async (client: OperatorClient, name: string) =>
  Buffer.from((await client.readSecret({ name })).value).toString();
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => 'succeeded',
    (error) => `${error.details.status} ${error.message}`,
  );
const scratch = (name: string) => join(cluster.daemons.scratchDir, name);

async function mesoctl(...args: string[]): Promise<string> {
  const result = await commands.run(args, {
    MESOCTL_ADMIN_SOCKET: join(cluster.master.workDir, 'security/admin.sock'),
  });
  expect(result.status, result.stderr).toBe(0);
  return result.stdout;
}

/** Repeats a call that fails during an election. */
function eventually<T>(what: string, call: () => Promise<T>) {
  let failure: unknown;
  const attempt = () =>
    call().catch((error: unknown) => {
      failure = error;
      return undefined;
    });
  return until(what, attempt, { pollMs: 100, explain: () => `${failure}\n${cluster.daemons.logs()}` });
}

const makeLeader = ({ name }: Daemon) =>
  eventually(`${name} leads`, () =>
    admin.changeMembers({ type: 'TRANSFER_LEADERSHIP', transfer_leadership: { name } }),
  );

beforeAll(async () => {
  cluster = await SecuredCluster.start({ masters: 3, agentArgs: ['--no-switch-user'] });
  access = await cluster.accessOf({ name: 'ada', level: 'ADMIN' });
  admin = cluster.operator(access);
  web = cluster.operator(await cluster.accessOf({ name: 'wes', level: 'OPERATE', roles: { names: ['web'] } }));
});

afterAll(async () => {
  await commands.stop();
  await Promise.all(restored.map((master) => master.stop()));
  await cluster?.stop();
});

step('rejects invalid requests, and raises the registry format only with the first secret', async () => {
  expect(await failureOf(set(admin, '../x'))).toMatch(/^400 .*a segment must not be "." or ".."/);
  expect(await failureOf(set(admin, 'x', [], 'x'.repeat(65_537)))).toMatch(/^400 .*65537 bytes.*64 KiB/);
  expect(await failureOf(set(admin, 'x', ['a b']))).toMatch(/^400 .*must not contain whitespace/);
  expect(await failureOf(admin.setSecret({ name: 'x' }))).toMatch(/^400 .*expected 'value'/);
  expect(await failureOf(admin.deleteSecret({ name: 'x' }))).toMatch(/^404 /);
  await admin.setSecret({ name: 'x', value: Buffer.from('x'), dry_run: true });
  expect(await admin.getReleases()).toMatchObject({ registry_format: 4 });
  expect(await set(admin, '/db/password', ['db'])).toMatchObject({
    secret: { name: 'db/password', version: 1, versions: [{ created_by: 'ada', lost: false }] },
    unsealed: false,
  });
  expect(await admin.getReleases()).toMatchObject({
    registry_format: 5,
    registry_contents: expect.arrayContaining(['SECRETS']),
  });
  for (const text of ['', 'x'.repeat(65_536)]) {
    await set(admin, 'size', [], text);
    expect(await read(admin, 'size')).toBe(text);
  }
  expect(await admin.listSecrets({ prefix: '/db/' })).toMatchObject([{ name: 'db/password' }]);
  expect(await admin.listSecrets({ names: ['/size', 'none'] })).toMatchObject([{ name: 'size' }]);
});

step("a bound account cannot list, reveal, guess, overwrite or delete another role's secret", async () => {
  expect(await set(web, 'web/key')).toMatchObject({ secret: { roles: ['web'] } });
  expect(await web.listSecrets()).toMatchObject([{ name: 'web/key' }]);
  const name = 'db/password';
  expect(await failureOf(read(web, name))).toBe((await failureOf(read(web, 'none'))).replace('none', name));
  expect(await failureOf(web.deleteSecret({ name }))).toMatch(/^404 /);
  expect(await failureOf(web.setSecret({ name, roles: ['web'] }))).toMatch(/^404 /);
  const rejection = await failureOf(set(web, name, ['web'], 'other'));
  expect(rejection).toMatch(/^403 /);
  expect(await failureOf(web.setSecret({ name, value: Buffer.from(MARKER), dry_run: true }))).toBe(rejection);
  expect(await failureOf(set(web, 'web/key', ['web', 'db']))).toMatch(/^403 .*may not use role db/);
  expect(await read(admin, name)).toBe(MARKER);
});

step('streams the visible metadata, and reports a lost role as a removal', async () => {
  const events: extension.Event[] = [];
  for await (const event of web.watch({ kinds: ['SECRETS'] }, AbortSignal.timeout(60_000))) {
    if (event.type === 'SNAPSHOT' || event.type === 'SECRETS_UPDATED') events.push(event);
    if (event.type === 'SNAPSHOT_END') {
      await admin.deleteSecret({ name: 'size' });
      await admin.setSecret({ name: 'web/key', roles: ['*'] });
      await set(admin, 'shared', ['web', '*']);
    }
    if (events.length === 3) break;
  }
  expect(events).toMatchObject([
    { snapshot: { secrets: [{ name: 'web/key', version: 1 }] } },
    { secrets_updated: { removed: ['web/key'] } },
    { secrets_updated: { secrets: [{ name: 'shared', roles: ['*', 'web'] }] } },
  ]);
  expect(await failureOf(web.deleteSecret({ name: 'shared' }))).toMatch(/^403 /);
});

step('denies reveals to the levels view and framework, and audits changes, reveals and denials', async () => {
  for (const level of ['VIEW', 'FRAMEWORK'] as const) {
    const client = cluster.operator(await cluster.accessOf({ name: level, level }));
    expect(await failureOf(read(client, 'db/password'))).toMatch(/^403 .*requires level operate/);
  }
  const object = 'db/password';
  const expected = [
    { action: 'SET_SECRET', object, principal: 'ada', version: 1, roles: ['db'], outcome: 'ok' },
    { action: 'SET_SECRET', object: 'x', dry_run: true },
    { action: 'READ_SECRET', object, principal: 'ada', version: 1, outcome: 'ok' },
    { action: 'DELETE_SECRET', object: 'size', version: 2, outcome: 'ok' },
    { action: 'READ_SECRET', object, principal: 'VIEW', outcome: 'denied' },
    { action: 'READ_SECRET', object, principal: 'FRAMEWORK', outcome: 'denied' },
  ];
  await eventually('the audit records are written', async () => {
    const text = cluster.daemons.masters
      .map(({ workDir }) => readFileSync(join(workDir, 'audit.log'), 'utf8'))
      .join('');
    const lines = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    for (const line of expected) expect(lines).toContainEqual(expect.objectContaining(line));
    return true;
  });
});

step('each master launches with every secret after a CA rotation that one of them partly missed', async () => {
  const [first, second, third] = cluster.daemons.masters as [Daemon, Daemon, Daemon];
  await admin.setSecret({ name: 'db/password', roles: ['*'] });
  await third.kill();
  // The restarted leader has never received the feature level of the absent master.
  await first.restart();
  await makeLeader(first);
  await mesoctl('security', 'rotate', '--wait');
  await set(admin, 'during');
  await third.restart();
  await makeLeader(second);
  await eventually('the rotation finishes', () => mesoctl('security', 'rotate', '--finish'));
  const names = (await admin.listSecrets()).map(({ name }) => name);
  expect(names).toHaveLength(4);
  for (const master of [third, second, first]) {
    await makeLeader(master);
    await expectTaskToGet(names);
  }
});

async function expectTaskToGet(names: readonly string[]): Promise<void> {
  const framework = new SdkScheduler(cluster.addresses, 'secrets', access);
  try {
    const variables = names.map(
      (name, index) =>
        ({ name: `S${index}`, type: 'SECRET', secret: { type: 'REFERENCE', reference: { name } } }) as const,
    );
    // The quotes keep the marker itself out of the command.
    const value = variables.map(({ name }) => `test "$${name}" = ${MARKER.replace('-', '"-"')}`).join(' && ');
    const { agent_id, id, resources = [] } = await framework.takeOffer();
    const task = {
      name: 'check',
      task_id: { value: 'check' },
      agent_id,
      command: { value, environment: { variables } },
    };
    await framework.client.launch([id], [{ ...task, resources: takeScalars(resources, { cpus: 0.1, mem: 32 }) ?? [] }]);
    await framework.reaches('check', 'TASK_FINISHED');
  } finally {
    framework.client.close();
  }
}

step('no file or log of a master, and no snapshot, contains a value', async () => {
  await mesoctl('master', 'snapshot', 'save', scratch('snapshot'));
  const files = cluster.daemons.masters
    .flatMap(({ workDir }) => readdirSync(workDir, { recursive: true, withFileTypes: true }))
    .flatMap((entry) => (entry.isFile() ? [join(entry.parentPath, entry.name)] : []));
  const contents = [cluster.daemons.logs(), ...[scratch('snapshot'), ...files].map((file) => readFileSync(file))];
  for (const marker of [MARKER, btoa(MARKER)]) expect(contents.some((content) => content.includes(marker))).toBe(false);
});

async function withRestoredMaster(name: string, args: string[], check: (client: OperatorClient) => Promise<void>) {
  const [port] = await freePorts(1);
  const workDir = scratch(name);
  const target = ['--work-dir', workDir, '--name', name, '--confirm', name, '--raft-address', `127.0.0.1:${port}`];
  expect(await mesoctl('master', 'snapshot', 'restore', scratch('snapshot'), ...target)).toContain(
    'the values of 4 secrets are lost unless',
  );
  const { scratchDir } = cluster.daemons;
  const master = await startMaster({
    name,
    scratchDir,
    workDir,
    args: ['--name', name, '--raft-port', `${port}`, ...args],
  });
  restored.push(master);
  const authorities = [readFileSync(join(workDir, 'security/ca.pem'), 'utf8')];
  const client = new OperatorClient({ masters: master.address, access: { ...access, authorities } });
  try {
    await eventually(`${name} leads`, () => client.getInfo());
    await check(client);
  } finally {
    client.close();
  }
}

step('a restore with the security file keeps the values', async () => {
  await mesoctl('security', 'export', '--work-dir', cluster.master.workDir, '--out', scratch('cluster.pem'));
  await withRestoredMaster('r1', ['--security-file', scratch('cluster.pem')], async (client) => {
    expect([await read(client, 'shared'), await read(client, 'during')]).toEqual([MARKER, MARKER]);
  });
});

step('a restore without the security file keeps names and roles, and accepts new values', () =>
  withRestoredMaster('r2', ['--security', 'required'], async (client) => {
    expect(await client.listSecrets({ names: ['shared'] })).toMatchObject([
      { roles: ['*', 'web'], versions: [{ lost: true }] },
    ]);
    expect(await failureOf(read(client, 'shared'))).toMatch(/^409 .*is lost/);
    expect(await set(client, 'shared')).toMatchObject({ secret: { version: 2, roles: ['*', 'web'] } });
    expect(await read(client, 'shared')).toBe(MARKER);
  }),
);
