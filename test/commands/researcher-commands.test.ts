/** The everyday commands of a researcher, on a secured cluster whose accounts share one role. */
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CliRun, CommandHost } from '../e2e/cli-process.js';
import { API_POLL, killServices, waitForServicesApi } from '../e2e/services-fixture.js';
import { mesoctlPath, until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { schemaErrors } from '../harness/schemas.js';
import { SecuredCluster } from '../harness/secured-cluster.js';

const USER = userInfo().uid === 0 ? 'nobody' : userInfo().username;
const directory = realpathSync(mkdtempSync(join(tmpdir(), "mesoctl lab's-")));
const commands = new CommandHost({ cwd: directory });
const logins: Record<string, Record<string, string>> = {};
let cluster: SecuredCluster;

beforeAll(async () => {
  chmodSync(directory, 0o777);
  cluster = await SecuredCluster.start({ agents: 0, masterArgs: ['--services', '--allocation-interval', '100ms'] });
  const { address, workDir } = cluster.master;
  const admin = { MESOCTL_ADMIN_SOCKET: join(workDir, 'security/admin.sock') };
  const token = (await commands.run(['token', 'create', '--join', 'agent'], admin)).stdout.trim();
  await cluster.daemons.addAgent({
    args: ['--token', token, '--attributes', 'gpu_model:T4;rack:2'],
    resources: 'cpus:2;mem:4096;disk:4096',
  });
  for (const [name, user] of Object.entries({ ann: USER, bob: USER, eve: 'daemon' })) {
    const created = await commands.run(
      ['user', 'create', name, '--level', 'operate', '--role', 'lab', '--run-as', user],
      admin,
    );
    expect(created.status, created.stderr).toBe(0);
    const file = join(cluster.daemons.scratchDir, name);
    writeFileSync(file, created.stdout, { mode: 0o600 });
    logins[name] = {
      MESOCTL_MASTER: address,
      MESOCTL_CA_FILE: join(workDir, 'security/ca.pem'),
      MESOCTL_TOKEN_FILE: file,
    };
  }
  await waitForServicesApi(cluster.master);
});

afterAll(async () => {
  await endAllPrograms();
  await commands.stop();
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

function run(line: string, script?: string, account = 'ann') {
  return commands.run([...line.split(' '), ...(script ? ['--', script] : [])], logins[account]);
}

async function output(line: string, script?: string, account?: string): Promise<string> {
  const { status, stderr, stdout } = await run(line, script, account);
  expect(status, `${line}: ${stderr}`).toBe(0);
  return stdout.trim();
}

const failure = (status: number, text: string) => ({ status, stderr: expect.stringContaining(text) });
const read = (path: string) => readFileSync(join(directory, path), 'utf8');
const show = async (job: string) => JSON.parse(await output(`job show ${job} --json`));
const untilState = (job: string, state: string) =>
  until(`${job} is ${state}`, async () => (await show(job)).last_run?.state === state, API_POLL);

test('a repeated job run sends the edited script, and each run keeps its own definition', async () => {
  const submit = (version: number, cpus: number) => {
    writeFileSync(join(directory, 'go.sh'), `#!/bin/sh\necho v${version} $MARATHON_APP_RESOURCE_CPUS`, { mode: 0o755 });
    return output(`job run edit --cpus ${cpus} --config-file go.sh=go.sh -- ./go.sh`);
  };
  expect([await submit(1, 0.2), await submit(2, 0.3), await submit(3, 0.4)]).toEqual(['v1 0.2', 'v2 0.3', 'v3 0.4']);
  const { runs } = await show('edit');
  await killServices(cluster.master);
  expect(await output(`job retry ${runs[1].id}`)).toBe('v2 0.3');
  expect(await output('job run edit')).toBe('v1 0.2');
  expect(await run('job run edit --user daemon')).toMatchObject(failure(4, 'may not run tasks as daemon'));
  expect(await run('job run edit -- true', undefined, 'eve')).toMatchObject(failure(4, 'the name edit is taken'));
});

test('an unnamed run starts in the current directory, or in its sandbox if the agent lacks that', async () => {
  expect(await output('job run -- pwd')).toBe(directory);
  expect(await run('job run away -e MESOCTL_SUBMIT_DIR=/absent -- test -e stdout')).toMatchObject(
    failure(0, 'runs in its sandbox'),
  );
  expect(await output('job run --workdir /usr -- pwd')).toBe('/usr');
  expect(await run('job run --workdir /absent -- pwd')).toMatchObject(failure(125, '/absent'));
});

test('output files follow their pattern, and are written with the rights of the task', async () => {
  for (const word of ['old', 'new'])
    await output('job run sweep --array 1-2 -o logs/%x-%2a$.out --error all.err', `echo ${word}; echo e >&2`);
  expect([read('logs/sweep-02$.out'), read('all.err')]).toEqual(['new\n', 'e\n'.repeat(4)]);
  expect(statSync(join(directory, 'all.err')).uid).not.toBe(0);
  const id = await output('job run -d --output %j.out', 'echo a; echo b >&2');
  expect(await output(`job run --after ${id} -- cat ${id}.out`)).toBe('a\nb');
  mkdirSync(join(directory, 'closed'), 0o555);
  expect(await run('job run -o closed/x -- true')).toMatchObject(failure(125, 'Permission denied'));
  expect(await run('job run -o %q -- true')).toMatchObject(failure(2, '"%q" is not a symbol'));
  expect(await run('task get sweep stdout')).toMatchObject(failure(3, 'a sandbox for each index'));
  const { members } = await show((await show('sweep')).last_run.id);
  expect(await output(`task get ${members[0].task} stderr -o -`)).toContain('logs/sweep-01$.out');
});

test("task launch defaults to the account's role and user, and --where selects agents", async () => {
  expect(await output('task launch --where gpu_model~T.*,rack=2 --workdir .', 'id -un; pwd')).toBe(
    `${USER}\n${directory}`,
  );
  expect(await run('task launch --where rack=3 --timeout 1s -- true')).toMatchObject(failure(7, 'rack=3'));
  await output('job run --where gpu_model=T4 --where rack!=1,rack!=3 -- true');
  await output('app run idle -n 0 -d --where gpu_model=T4 -- true');
  expect(await output('app show idle --definition')).toContain('gpu_model: T4');
});

test('why job names a condition that no agent meets, and the missed stage of a pipeline', async () => {
  expect(await run('job run typo -d --where gpu_model=t4 -- true')).toMatchObject(failure(0, 'It stays queued'));
  expect(await output('why job typo')).toContain('Compare its --where conditions');
  await output('job stop typo');
  await output('job run extract -d --where gpu_model=H100 --max-wait 1s -- true');
  await output('job schedule clean --after extract -- true');
  await output('job schedule report --after clean -- true');
  await output('job run second -d --after extract -- true');
  await output('job run third -d --after second -- true');
  await untilState('extract', 'missed');
  for (const job of ['report', 'third'])
    expect(await output(`why job ${job}`)).toMatch(/earlier stage extract was missed.*job retry extract/s);
});

test('--mine selects the runs of one account, and --index single indexes', async () => {
  await output('job run bobs -d --cpus 99 -- true', undefined, 'bob');
  await output('job run anns -d --cpus 99 -- true');
  await output('job run many -d --array 1-4%2 -- sleep 600');
  expect(await output('job list --mine --no-header', undefined, 'bob')).toMatch(/^bobs .* bob +\S+ +\S+$/);
  expect(await output('job queue --mine -o name', undefined, 'bob')).toMatch(/^bobs\S*$/);
  await untilState('many', 'running');
  expect(await run('job stop many --index 9')).toMatchObject({ status: 3 });
  await output('job stop many --index 1,3');
  expect((await show('many')).last_run).toMatchObject({ state: 'running', counts: { stopped: 2 } });
  const stopped = JSON.parse(await output('job stop --mine --yes --json'));
  expect(stopped).toMatchObject(Array(2).fill({ account: 'ann', state: 'stopped' }));
  expect(schemaErrors('job-stop', stopped)).toEqual([]);
  expect((await run('job stop --mine', undefined, 'bob')).stderr).toMatch(/^bobs\S+ was stopped/);
});

test('job signal reaches a run of the same Unix user, and no other', async () => {
  const script = 'trap "exit 0" USR1; echo ready; while :; do sleep 1; done';
  const id = await output('job run -d --name checkpoint', script);
  await untilState(id, 'running');
  await until('it has its handler', async () => (await run(`job logs ${id}`)).stdout !== '', API_POLL);
  expect(await run(`job signal ${id} USR1`, undefined, 'eve')).toMatchObject({ status: 4 });
  await output('job signal checkpoint USR1');
  await untilState(id, 'succeeded');
});

test('job run -it explains its wait, gives a terminal, and stops when that closes', async () => {
  const open = (line: string) =>
    new PtyProgram({
      command: process.execPath,
      args: [mesoctlPath, ...line.split(' ')],
      env: logins.ann,
      columns: 150,
    });
  await output('job run busy -d --cpus 2 -- sleep 600');
  await untilState('busy', 'running');
  const shell = open('job run shell -it -e PS1=ready> -- sh');
  await shell.waitFor('the reason', (screen) => /shell: \w+/.test(screen));
  await output('job stop busy');
  await shell.waitFor('the prompt', (screen) => screen.includes('ready>'));
  shell.type('until [ "$(stty size)" = "24 150" ]; do sleep 0.1; done; exit 7\r');
  expect(await shell.exited).toMatchObject({ code: 7 });
  const next = open('job run shell -it');
  await next.waitFor('the prompt', (screen) => screen.includes('ready>'));
  next.type('echo $((6 * 7))x; exec sleep 600\r');
  await next.waitFor('the command', (screen) => screen.includes('42x'));
  next.hangUp();
  await untilState('shell', 'stopped');
  expect(await new CliRun(['job', 'run', '-i', '--', 'cat'], logins.ann, undefined, 'piped').done).toMatchObject({
    status: 0,
    stdout: 'piped',
  });
  expect(await run('job run -it --array 1-2 -- sh')).toMatchObject(failure(2, 'cannot be an array'));
});
