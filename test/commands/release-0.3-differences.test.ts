/** Commands whose result differs from that of release 0.3.0 say so, and the way that they name gives the old result. */
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { savedFiles } from '../contract/images/saved-image.js';
import { CommandHost } from '../e2e/cli-process.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { tar } from '../unit/fetcher/archives.js';

vi.setConfig({ testTimeout: 180_000 });

const WAITING = { deadlineMs: 120_000, pollMs: 500 };
const [project = '', elsewhere = '', local = ''] = [0o777, 0o777, 0o700].map((mode) => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-differences-'));
  chmodSync(directory, mode);
  return directory;
});
const hosts = new Map([project, elsewhere, local].map((cwd) => [cwd, new CommandHost({ cwd })]));
let cluster: SecuredCluster;

const scratch = (name: string) => join(cluster.daemons.scratchDir, name);
const differs = (status: number, text: string) => ({
  status,
  stderr: expect.stringMatching(new RegExp(`0\\.3\\.0.*${text}|${text}.*0\\.3\\.0`)),
});
const agrees = (status: number) => ({ status, stderr: expect.not.stringContaining('0.3.0') });

function run(account: string, line: string, cwd = project) {
  const env = {
    MESOCTL_MASTER: cluster.addresses,
    MESOCTL_CA_FILE: join(cluster.master.workDir, 'security/ca.pem'),
    MESOCTL_TOKEN_FILE: scratch(`${account}.token`),
  };
  return (hosts.get(cwd) ?? expect.unreachable()).run(line.replaceAll("'", '').split(' '), env);
}

async function output(account: string, line: string, cwd = project): Promise<string> {
  const { status, stderr, stdout } = await run(account, line, cwd);
  expect(status, `${line}: ${stderr}`).toBe(0);
  return stdout.trim();
}

/** Returns the command with which a message ends, without `mesoctl`. */
const commandIn = (stderr: string) => /0\.3\.0.*: mesoctl (.*)/.exec(stderr)?.[1] ?? expect.unreachable(stderr);

beforeAll(async () => {
  const masterArgs = ['--services', '--services-port', '0', '--allocation-interval', '100ms'];
  cluster = await SecuredCluster.start({ masterArgs, agents: 2, resources: 'cpus:4;mem:4096;disk:1024' });
  // Jobs run as the user nobody, and open their output files by absolute paths.
  chmodSync(cluster.daemons.scratchDir, 0o755);
  const team = { name: 'shop', members: { operate: ['ann'] }, policy: { networks: ['bridge'] } };
  await cluster.administer({ type: 'SET_TEAM', set_team: { team } });
  for (const user of [
    { name: 'ops', level: 'ADMIN' as const },
    { name: 'preview', level: 'OPERATE' as const, roles: { names: ['shop/preview'] } },
    { name: 'edge', level: 'VIEW' as const, ingress: true },
  ])
    await cluster.administer({ type: 'SET_USER', set_user: { create: true, ...user } });
  for (const user of ['ann', 'ops', 'preview', 'edge']) {
    const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user } });
    writeFileSync(scratch(`${user}.token`), created_token?.secret ?? '', { mode: 0o600 });
  }
  await until('a scheduler is active', async () => (await run('ops', 'job list')).status === 0, WAITING);
}, 300_000);

afterAll(async () => {
  for (const [directory, host] of hosts) {
    await host.stop();
    rmSync(directory, { recursive: true, force: true });
  }
  await cluster?.stop();
});

test('a rerun from another directory names the --workdir of the first run', async () => {
  expect(await run('ops', 'job run report --error /dev/null -- pwd')).toMatchObject(agrees(0));
  expect(await run('ops', 'job run report')).toMatchObject({ ...agrees(0), stdout: `${project}\n` });
  expect(await run('ops', 'job run report', elsewhere)).toMatchObject({
    ...differs(0, `--workdir ${project}`),
    stdout: `${elsewhere}\n`,
  });
  const restored = await run('ops', `job run report --workdir ${project}`, elsewhere);
  expect(restored).toMatchObject({ ...agrees(0), stdout: `${project}\n` });
  // With a flag that changes the task, that release used the current directory too.
  expect(await run('ops', 'job run report --mem 200', elsewhere)).toMatchObject(agrees(0));
});

// Only root starts tasks as another user, who cannot enter the directory.
test.runIf(process.getuid?.() === 0)('an output file in a directory that the agent lacks needs --sandbox', async () => {
  expect(await run('ops', 'job run export -o result.txt -- echo 42', local)).toMatchObject(differs(125, '--sandbox'));
  for (const name of ['export', 'export-new']) {
    expect(await run('ops', `job run ${name} --sandbox -o result.txt -- echo 42`, local)).toMatchObject(agrees(0));
    const { last_run } = JSON.parse(await output('ops', `job show ${name} --json`));
    await output('ops', `task get ${last_run.task} result.txt -o ${join(local, name)}`);
    expect(readFileSync(join(local, name), 'utf8')).toBe('42\n');
  }
});

test('--sandbox replaces the current directory and a stored one, and excludes an image', async () => {
  await output('ops', `job run placed --workdir ${project} -- true`);
  for (const job of ['', 'placed ']) await output('ops', `job run ${job}--sandbox -- test -e stdout`);
  expect(await run('ops', 'job run --sandbox --image busybox')).toMatchObject({ status: 2 });
});

test('job suspend and resume say that they change runs, and change none with --schedule-only', async () => {
  const id = await output('ops', 'job run sweep -d --where absent -- true');
  const isHeld = async () => (await output('ops', 'job queue')).includes('was suspended');
  expect([await run('ops', 'job suspend sweep --schedule-only'), await isHeld()]).toMatchObject([agrees(6), false]);
  expect([await run('ops', 'job suspend sweep'), await isHeld()]).toMatchObject([differs(0, '--schedule-only'), true]);
  expect([await run('ops', 'job resume sweep --schedule-only'), await isHeld()]).toMatchObject([agrees(6), true]);
  expect([await run('ops', 'job resume sweep'), await isHeld()]).toMatchObject([differs(0, '--schedule-only'), false]);
  expect(await run('ops', `job suspend ${id}`)).toMatchObject(agrees(0));
  expect(await run('ops', `job suspend ${id} --schedule-only`)).toMatchObject({ status: 2 });
  await output('ops', 'job stop sweep');
  expect(await run('ops', 'job suspend sweep')).toMatchObject(agrees(6));
});

test("a secret below a project's name says which roles it lacks, when it is created and when it is refused", async () => {
  writeFileSync(join(project, 'crm.yaml'), 'kind: project\nname: crm\nrole: sales\nservices: {web: {cmd: sleep 600}}');
  await output('ops', 'project deploy -f crm.yaml');
  const created = await run('ops', 'secret set crm/key --generate');
  expect(created).toMatchObject(differs(0, "--role '\\*,marathon,sales'"));
  expect(await run('ops', 'secret set crm/key --generate --force')).toMatchObject(agrees(0));
  const use = (secret: string, role = '*') => run('ops', `job run --role ${role} --secret KEY=${secret} -- true`);
  expect(await use('crm/key')).toMatchObject(differs(3, '--keep-value --role'));
  expect(await use('crm/key', 'other')).toMatchObject(agrees(3));
  await output('ops', commandIn(created.stderr));
  expect(await use('crm/key')).toMatchObject(agrees(0));
  await output('ops', 'secret set crm/key --keep-value --role sales');
  expect(await use('crm/key')).toMatchObject(agrees(3));
  for (const rest of ['crm/chosen --role sales', 'plain', 'no-project/key'])
    expect(await run('ops', `secret set ${rest} --generate`), rest).toMatchObject(agrees(0));
  await output('ops', 'project stop crm --yes');
});

test("a team's new image says that its subroles cannot run it, and a refusal does not reveal that it exists", async () => {
  writeFileSync(scratch('web.tar'), tar(savedFiles({ 'web:1': { layers: [tar([{ path: 'page', data: 'a' }])] } })));
  const push = (name: string) => run('ann', `image push ${name} --file ${scratch('web.tar')}`);
  const plan = (account: string, image: string) => {
    const services = `services: {web: {image: cluster.internal/${image}}}`;
    writeFileSync(join(project, 'shop.yaml'), `kind: project\nname: shop-preview\nrole: shop/preview\n${services}`);
    return run(account, 'project deploy -f shop.yaml --dry-run');
  };
  const absent = await plan('preview', 'shop/web:1');
  const created = await push('shop/web:1');
  expect(created).toMatchObject(differs(0, "--role '?shop,shop/%"));
  expect(await plan('ann', 'shop/web:1')).toMatchObject(differs(2, "--role '?shop,shop/%"));
  expect((await plan('preview', 'shop/web:1')).stderr).toBe(absent.stderr);
  for (const name of ['shop/web:2', 'shop:1', 'shop/api:1 --role shop'])
    expect(await push(name), name).toMatchObject(agrees(0));
  await output('ann', commandIn(created.stderr));
  expect(await plan('ann', 'shop/web:1')).toMatchObject(agrees(0));
});

test('refusals name the level ingress', async () => {
  expect((await run('edge', 'job run -- true')).stderr).toContain('the account has level ingress');
  expect((await run('edge', 'user list')).stderr).toContain('edge (ingress) may not');
});

test('token create says that --ttl does not limit a loan', async () => {
  expect((await run('ann', 'token create --ttl 10mins')).stderr).toContain('can create others for ann that outlast it');
  for (const flags of ['', ' --ttl never', ' --join agent --ttl 10mins'])
    expect((await run('ops', `token create${flags}`)).stderr, flags).not.toContain('outlast');
});

test("a run that waits for another role's gang names the cause, and starts when the gang is suspended", async () => {
  await output('ops', 'job run -d long --role lab --cpus 1 --kill-after 2h -- sleep 600');
  await output('ops', 'job run -d long2 --role lab --cpus 1 --kill-after 2h -- sleep 600');
  const gang = await output('ops', 'job run -d gang --role train --nodes 2 --cpus 4 --kill-after 1h -- true');
  await until('the gang has a claim', async () => /holding/i.test(await output('ops', 'offer claims')), WAITING);
  const late = await run('ops', 'job run small --role web --cpus 0.1 --timeout 15s -- true');
  expect(late).toMatchObject({ status: 7, stderr: expect.stringContaining('mesoctl job suspend JOB/RUN') });
  expect(await output('ops', 'why job small')).toMatch(/claimed for gang\/\w+ in role train.*mesoctl job suspend/s);
  await output('ops', `job suspend ${gang}`);
  const hasRun = async () => JSON.parse(await output('ops', 'job show small --json')).last_run.state === 'succeeded';
  await until('the small run has succeeded', hasRun, WAITING);
});
