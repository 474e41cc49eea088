/**
 * The lab of docs/explanations/queue.md: accounts that are bound to their Unix users submit from their homes. The agent has simulated
 * GPUs, and finds the users in its own copy of /etc/passwd.
 */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { waitForServicesApi } from '../e2e/services-fixture.js';
import type { Json } from '../harness/api.mjs';
import { makeNvidiaTree, nvidiaLauncher, uuidOf } from '../harness/nvidia-tree.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { filesContaining } from '../harness/secret-messages.js';
import { SecuredCluster } from '../harness/secured-cluster.js';

/** The account amy shares the Unix user ann, as the members of a team do. */
const ACCOUNTS = {
  ann: { role: 'lab', user: 'ann', uid: 61_011 },
  amy: { role: 'lab', user: 'ann', uid: 61_011 },
  bob: { role: 'lab', user: 'bob', uid: 61_012 },
  eve: { role: 'other', user: 'eve', uid: 61_013 },
} as const;
type Account = keyof typeof ACCOUNTS;

const MACHINE = 'gpu-node';
const root = mkdtempSync(join(tmpdir(), 'mesoctl-lab-'));
const adminHost = new CommandHost();
const hosts = new Map<Account, CommandHost>();
const SLOW = { timeout: 240_000 };
let cluster: SecuredCluster;

const homeOf = (account: Account) => join(root, 'home', ACCOUNTS[account].user);
const directoryOf = (account: Account) => join(homeOf(account), `work-${account}`);
const read = (account: Account, name: string) => readFileSync(join(directoryOf(account), name), 'utf8');
const failure = (status: number, text: string) => ({ status, stderr: expect.stringContaining(text) });
const eventually = (what: string, check: () => unknown) => until(what, check, { pollMs: 500, deadlineMs: 120_000 });

beforeAll(async () => {
  chmodSync(root, 0o755);
  makeNvidiaTree(root, 3, true);
  // For the format, see test/unit/agent/gpu-meter.test.ts.
  const readings = `${uuidOf(0)}, 0, 512\n${uuidOf(1)}, 80, 512\n${uuidOf(2)}, [N/A], [N/A]`;
  writeFileSync(join(root, 'usr/bin/nvidia-smi'), `#!/bin/sh\necho '${readings}'\n`);
  const users = (['ann', 'bob', 'eve'] as const).map((one) => {
    const { uid } = ACCOUNTS[one];
    return `${one}:x:${uid}:${uid}::${homeOf(one)}:/bin/sh\n`;
  });
  writeFileSync(join(root, 'passwd'), readFileSync('/etc/passwd', 'utf8') + users.join(''));
  cluster = await SecuredCluster.start({ agents: 0, masterArgs: ['--services', '--allocation-interval', '100ms'] });
  const token = await administer('token create --join agent');
  const script = `hostname ${MACHINE} && mount --bind "$0" /etc/passwd && exec "$@"`;
  const withUsers = ['unshare', '--mount', '--uts', 'sh', '-c', script, `${root}/passwd`];
  await cluster.daemons.addAgent({
    args: ['--token', token],
    launcher: [...withUsers, ...nvidiaLauncher(root)],
    env: { PATH: `${root}/usr/bin:${process.env.PATH}` },
    isolation: 'auto,cgroups/devices,gpu/nvidia',
    resources: 'cpus:8;mem:4096',
  });
  for (const account of Object.keys(ACCOUNTS) as Account[]) await addAccount(account);
  await waitForServicesApi(cluster.master);
}, 240_000);

afterAll(async () => {
  await Promise.all([adminHost, ...hosts.values()].map((host) => host.stop()));
  await cluster?.stop();
  rmSync(root, { recursive: true, force: true });
}, 120_000);

async function administer(line: string): Promise<string> {
  const env = { MESOCTL_ADMIN_SOCKET: join(cluster.master.workDir, 'security/admin.sock') };
  const { status, stderr, stdout } = await adminHost.run(line.split(' '), env);
  expect(status, stderr).toBe(0);
  return stdout.trim();
}

async function addAccount(account: Account): Promise<void> {
  const { role, uid, user } = ACCOUNTS[account];
  const [HOME, cwd] = [homeOf(account), directoryOf(account)];
  const [MESOCTL_CA_FILE, MESOCTL_TOKEN_FILE] = [join(HOME, 'ca.pem'), join(HOME, `${account}.token`)];
  mkdirSync(cwd, { recursive: true });
  copyFileSync(join(cluster.master.workDir, 'security/ca.pem'), MESOCTL_CA_FILE);
  const token = await administer(`user create ${account} --level operate --role ${role} --run-as ${user}`);
  writeFileSync(MESOCTL_TOKEN_FILE, token, { mode: 0o600 });
  writeFileSync(join(cwd, 'train.sh'), `echo ${account} $LR\n`);
  execFileSync('chown', ['-R', `${uid}:${uid}`, HOME]);
  const directories = { HOME, XDG_CONFIG_HOME: HOME, XDG_STATE_HOME: HOME };
  const env = { ...directories, MESOCTL_MASTER: cluster.master.address, MESOCTL_CA_FILE, MESOCTL_TOKEN_FILE };
  const node = ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups', process.execPath];
  hosts.set(account, new CommandHost({ cwd, env, node }));
}

function run(account: Account, line: string, script?: string, env: Record<string, string> = {}) {
  return (hosts.get(account) as CommandHost).run([...line.split(' '), ...(script ? ['--', script] : [])], env);
}

async function output(...args: Parameters<typeof run>): Promise<string> {
  const { status, stderr, stdout } = await run(...args);
  expect(status, `${args[1]}: ${stderr}`).toBe(0);
  return stdout.trim();
}

const json = async (account: Account, line: string): Promise<Json> =>
  JSON.parse(await output(account, `${line} --json`));

test('colleagues use the same label, and each runs, lists and stops only their own', SLOW, async () => {
  const submit = (account: Account) =>
    output(account, 'job run -d --name train -o %x.log', '. ./train.sh; exec sleep 900');
  const [older, amys, newer] = [await submit('ann'), await submit('amy'), await submit('ann')];
  await eventually('all run', async () => {
    const rows = await json('ann', 'job queue --all');
    return rows.filter(({ state }: Json) => state === 'running').length === 3;
  });
  for (const account of ['ann', 'amy'] as const)
    await eventually(
      `${account} has her own log`,
      () => existsSync(join(directoryOf(account), 'train.log')) && read(account, 'train.log').includes(`${account}\n`),
    );
  expect(await output('amy', 'job list --mine --no-header')).toMatch(/^run-\w+ +running .* amy .* train$/);
  expect((await json('ann', 'job show train')).last_run.id).toBe(newer);
  const foreign = await run('bob', 'job stop train');
  expect(foreign).toMatchObject(failure(3, 'job "train" not found'));
  expect(foreign.stderr).toContain(`${amys.split('.')[0]} of amy`);
  expect((await run('eve', 'job stop train')).stderr).not.toMatch(/ann|amy/);
  for (const line of ['job stop train', 'job priority train 40', 'job delete train'])
    expect(await run('ann', line)).toMatchObject(failure(2, 'nothing was changed'));
  expect((await json('ann', 'job stop train --yes')).map(({ id }: Json) => id)).toEqual([newer, older]);
  expect(await json('ann', 'job queue --all')).toMatchObject([{ run: amys, account: 'amy', label: 'train' }]);
  await output('amy', 'job stop train');
});

test(
  "a label inherits nothing, a job's name says what it does, and a colleague's command is refused",
  SLOW,
  async () => {
    await output('ann', 'job run fit --array 0-1 --kill-after 1h --cpus 1 -e LR=0.1 -o fit.log', 'sh train.sh');
    await output('ann', 'job run --name fit2 --array 0-1 --kill-after 1h -e LR=0.1 -- true');
    const alone = await run('ann', 'job run --name fit2', `echo \${LR-none} \${MESOCTL_ARRAY_INDEX-none}`);
    expect(alone).toMatchObject({ status: 0, stdout: 'none none\n', stderr: expect.not.stringContaining('inherits') });
    expect((await json('ann', 'job show fit2')).definition.run.timeoutSeconds).toBeUndefined();
    expect((await run('ann', 'job run fit --mem 300 -- true')).stderr).toContain(
      'this run inherits --cpus, --env LR, --kill-after, --output, --array from the job fit. A run with --name fit',
    );
    expect(await run('amy', 'job run fit -o fit.log', 'sh train.sh')).toMatchObject(
      failure(4, 'taken by a job of ann, and your command would inherit its --env LR. Use --name'),
    );
    // A plain rerun follows the directory, with or without a flag that changes the definition.
    for (const flags of ['-e LR=0.2', '-e LR=0.3 --mem 300']) await output('amy', `job run fit ${flags}`);
    expect(read('amy', 'fit.log')).toBe(`${'amy 0.2\n'.repeat(2)}${'amy 0.3\n'.repeat(2)}`);
    expect(read('ann', 'fit.log')).toBe('ann 0.1\n'.repeat(2));
    // A scheduled job keeps its directory.
    expect(await hosts.get('ann')?.run(['job', 'schedule', 'fit', '--cron', '0 0 29 2 *'])).toMatchObject({
      status: 0,
    });
    await output('amy', 'job run fit -e LR=0.4');
    expect(read('ann', 'fit.log')).toContain('ann 0.4\n');
  },
);

test("--where takes the name of an agent's machine, which it does not advertise", SLOW, async () => {
  const [{ hostname }] = await json('bob', 'agent list');
  expect(hostname).not.toBe(MACHINE);
  expect(await output('bob', `job run --timeout 60s --where hostname=${MACHINE} -- hostname`)).toBe(MACHINE);
  expect(await output('bob', `task launch --gpus 1 --where hostname=${MACHINE} -- hostname`)).toBe(MACHINE);
  const excluded = await run('bob', `job run -d --name elsewhere --where hostname!=${MACHINE} -- true`);
  expect(excluded.stderr).toContain('no active agent meets its constraints');
  await output('bob', 'job stop elsewhere');
  await output(
    'bob',
    `job schedule rare --after ${excluded.stdout.split('.')[0]} --where hostname!=${MACHINE} -- true`,
  );
  await output('bob', `app run -d web --instances 0 --where hostname!=${MACHINE} -- true`);
  for (const line of ['job show rare', 'app show web'])
    expect(JSON.stringify((await json('bob', line)).definition)).not.toContain(MACHINE);
});

test('a sweep is submitted suspended, and its %N is raised while it runs', SLOW, async () => {
  const row = async () => (await json('bob', 'job queue --all --mine'))[0];
  await output('bob', 'job run -d --name sweep --suspend --array 1-4%1 -- sleep 900');
  expect(await row()).toMatchObject({ state: 'waiting', reason: 'held' });
  await output('bob', 'job resume sweep');
  await output('bob', 'job set sweep --max-running 2');
  await eventually('two indexes run', async () => (await row()).placed_tasks === 2);
  await output('bob', 'job suspend sweep');
  await output('bob', 'job stop sweep --index 1-2');
  expect(await row()).toMatchObject({ state: 'waiting', reason: 'held' });
  await output('bob', 'job stop sweep');
});

test('--name gives a run its home, and an unnamed one keeps the sandbox', SLOW, async () => {
  expect(await output('bob', 'job run --name home', 'echo $HOME $USER $LOGNAME')).toBe(`${homeOf('bob')} bob bob`);
  await output('bob', 'job run', 'test "$HOME" = "$MESOS_SANDBOX"');
});

test('--export passes a venv and the home, keeps the values off the cluster, and cleans up', SLOW, async () => {
  const [venv, MARKER] = [join(homeOf('bob'), 'venv'), "it's a\nmarker-7f3a91"];
  execFileSync('/usr/bin/python3', ['-m', 'venv', '--without-pip', venv]);
  const env = { MARKER, LR: 'shell', VIRTUAL_ENV: venv, PATH: `${venv}/bin:/usr/bin:/bin` };
  const python = `python -c 'import sys; print(sys.prefix)'`;
  const script = `mkdir ~/ckpt; printf %s "$MARKER" >~/ckpt/model; ${python}; echo $LR`;
  expect(await run('bob', 'job run --name venv --export -e LR=flag', script, env)).toMatchObject({
    status: 0,
    stdout: `${venv}\nflag\n`,
    stderr: expect.not.stringContaining('warning'),
  });
  expect(readFileSync(join(homeOf('bob'), 'ckpt/model'), 'utf8')).toBe(MARKER);
  const shown = await json('bob', 'job show venv');
  expect(JSON.stringify([shown, await json('bob', `task show ${shown.last_run.task}`)])).not.toContain('marker-7f3a91');
  expect(filesContaining(cluster.daemons.scratchDir, shown.last_run.id)).not.toEqual([]);
  expect(filesContaining(cluster.daemons.scratchDir, 'marker-7f3a91')).toEqual([]);
  const file: string = shown.definition.run.env.MESOCTL_EXPORT_FILE;
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(await run('bob', 'job run --export', 'true', { 'BASH_FUNC_module%%': '() { :; }' })).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('--export omits the shell functions module.'),
  });
  expect(existsSync(file)).toBe(true);
  await output('bob', 'job delete venv');
  expect(await run('bob', 'job run --export --role other -- true')).toMatchObject({ status: 4 });
  await output('bob', 'job run --export -- true');
  expect(existsSync(file)).toBe(false);
  // Each of the two remaining jobs has its file and a marker.
  expect(readdirSync(join(file, '..'))).toHaveLength(4);
  writeFileSync(join(directoryOf('bob'), 'slurm.sh'), '#!/bin/sh\n#SBATCH --gres=gpu:2\n');
  expect((await run('bob', 'job run -- sh slurm.sh', undefined, env)).stderr).toMatch(
    /the #SBATCH lines of slurm.sh are ignored.*does not use the active environment .*venv/s,
  );
});

test(
  'an inaccessible directory fails a run with a relative output file, which is no cluster problem',
  SLOW,
  async () => {
    const id = await output('eve', 'job run -d --name gate --where absent -- true');
    await output('eve', `job run -d --name lost --after-any ${id} -o train.log -- true`);
    chmodSync(directoryOf('eve'), 0);
    await output('eve', 'job stop gate');
    await eventually('it fails', async () => (await json('eve', 'job show lost')).last_run.state === 'failed');
    chmodSync(directoryOf('eve'), 0o755);
    expect((await json('eve', 'job show lost')).last_run.exit_status).toBe(125);
    expect(JSON.stringify(await run('eve', 'job logs lost'))).toContain(`eve cannot enter ${directoryOf('eve')}`);
    expect((await run('eve', 'problem list --json')).stdout).not.toContain('run-failed');
  },
);

test("one command shows an idle GPU's owner, and nothing of another team", SLOW, async () => {
  for (const [account, label] of [
    ['ann', 'idle'],
    ['bob', 'busy'],
    ['eve', 'private'],
  ] as const) {
    await output(account, `job run -d --name ${label} --gpus 1 --cpus 1 --kill-after 2h -- sleep 900`);
    await eventually(`${label} runs`, async () => (await json(account, `job show ${label}`)).last_run.started_at);
  }
  await output('bob', 'job run -d --name next --gpus 1 --cpus 1 -- true');
  const list = (account: Account) => output(account, 'job queue --all');
  await eventually('both are measured', async () => /(%.*){2}/s.test(await list('ann')));
  const text = await list('ann');
  expect(text).toMatch(/^RUN +LABEL +STATE +BY +GPUS +GPU USED +HOSTS +ENDS IN/);
  expect(text).toMatch(
    / next +waiting +bob .*\n.* idle +running +ann +1 +0% +\S+ +1h.*\n.* busy +running +bob +1 +80% /,
  );
  expect(text).not.toMatch(/private|eve/);
  expect(await list('eve')).toMatch(/^RUN.*\n\S+ +private +running +eve +1 +- .*$/);
  expect(schemaErrors('job-queue', await json('ann', 'job queue --all'))).toEqual([]);
  expect(await output('ann', 'usage --by account,workload')).toMatch(/^ann +run:idle /m);
});
