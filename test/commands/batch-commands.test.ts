/** The `job` commands for arrays, dependencies, the queue, gangs and preemption, on two agents of 2 CPUs. */
import { chmodSync, existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { API_POLL, waitForScheduler } from '../e2e/services-fixture.js';
import { type Cluster, startCluster, untilAgentsActive } from '../harness/cluster.mjs';
import { FakeServices, jobOf } from '../harness/fake-services.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

const commands = new CommandHost();
let api: string;
let cluster: Cluster;
let directory: string;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'mesoctl-batch-'));
  // Under a root master, jobs run as the user `nobody`.
  chmodSync(directory, 0o777);
  const agent = { resources: 'cpus:2;mem:1024;disk:1024' };
  cluster = await startCluster({ agents: 2, agent, master: { args: ['--services'] } });
  api = await waitForScheduler(cluster.master);
  await untilAgentsActive(cluster);
});

afterAll(async () => {
  await commands.stop();
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

/** Runs `mesoctl LINE`. `script` follows `--`, and runs in the shared directory. */
function mesoctl(line: string, script?: string) {
  const words = script === undefined ? [] : ['--', `cd ${directory}; ${script}`];
  return commands.run([...line.split(' '), ...words], { MESOCTL_MASTER: cluster.master.address });
}

async function output(line: string, script?: string): Promise<string> {
  const { status, stderr, stdout } = await mesoctl(line, script);
  expect(status, `${line}: ${stderr}`).toBe(0);
  return stdout;
}

async function json(schema: string, line: string, script?: string) {
  const value = JSON.parse(await output(`${line} --json`, script));
  expect(schemaErrors(schema, value)).toEqual([]);
  return value;
}

const get = async (path: string) => (await fetch(`${api}${path}`)).text();
const untilResponse = (path: string, text: string) =>
  until(`${path} has ${text}`, async () => (await get(path)).includes(text), API_POLL);
const untilState = (job: string, state: string) => untilResponse(`/mesoctl/v1/jobs/${job}`, `"state":"${state}"`);
const touch = (name: string) => writeFileSync(join(directory, name), '');
const waitFor = (name: string) => `until [ -e ${name} ]; do sleep 0.2; done`;
const numbersIn = (name: string) =>
  readFileSync(join(directory, name), 'utf8')
    .trim()
    .split('\n')
    .map(Number)
    .sort((a, b) => a - b);

test('an array runs the listed indexes, and --array of an existing job applies to one run', async () => {
  const result = await mesoctl('job run list --array 1,5,10-20:5', 'echo hidden; echo $MESOCTL_ARRAY_INDEX >>list');
  expect(result).toMatchObject({ status: 0, stdout: '', stderr: expect.stringMatching(/list: 5 of 5 succeeded\.\n$/) });
  expect(numbersIn('list')).toEqual([1, 5, 10, 15, 20]);
  await output('job run list --array 30');
  expect(numbersIn('list')).toEqual([1, 5, 10, 15, 20, 30]);
  expect(await output('job show list')).toMatch(/^ARRAY +1,5,10-20:5$/m);
  const { id } = (await json('job-show', 'job show list')).last_run;
  expect(await output(`job show list/${id}`)).toMatch(/^ARRAY +30$/m);
});

test.each([
  ['run bad --array 5-1', 2, '--array: the range 5-1 is descending'],
  ['run bad --array 0-100000', 2, '--array: an array can list at most 100000'],
  ['run bad --array 1-9%0', 2, '--array: the limit after "%"'],
  ['run bad --array 1-2 --nodes 2', 2, 'array'],
  ['run bad --max-failures 2', 2, '--max-failures: applies only to an array'],
  ['run bad --max-wait soon', 2, '--max-wait: '],
  ['run bad --kill-after soon', 2, '--kill-after: "soon" is not a duration'],
  ['run bad --after afterok:list', 3, "without Slurm's dependency type"],
  ['run bad --after nowhere', 3, 'job "nowhere" not found'],
  ['run bad --after list,other', 3, 'Repeat --after for each job'],
  ['schedule bad --after list,other', 3, 'Repeat --after for each job'],
  ['schedule bad', 2, '--cron or --after'],
  ['schedule bad --after list --cron @daily', 2, 'either a schedule or parents'],
])('job %s is refused and creates no job', async (line, status, message) => {
  expect(await mesoctl(`job ${line}`, 'true')).toMatchObject({ status, stderr: expect.stringContaining(message) });
  expect(await get('/mesoctl/v1/jobs/bad')).toContain('does not exist');
});

test('job run --after creates no job on a scheduler of an earlier release', async () => {
  const old = await FakeServices.start();
  onTestFinished(() => old.close());
  old.hasNativeApi = false;
  old.jobs.set('clean', jobOf('clean', 'succeeded', 0));
  const { status, stderr } = await mesoctl(`job run new -d --after clean --services ${old.address}`, 'true');
  expect([status, stderr, old.changes]).toEqual([6, expect.stringContaining('earlier version'), []]);
});

test('an array exits as its lowest failed index did, and job retry repeats only the failed indexes', async () => {
  const script = 'i=$MESOCTL_ARRAY_INDEX; echo $i | tee -a render; [ -e fixed ] || case $i in 3|7) exit 1$i;; esac';
  const { status, stderr } = await mesoctl('job run render --array 2-8%3', script);
  expect([status, stderr]).toEqual([13, expect.stringContaining('render: 5 of 7 succeeded, 2 failed.')]);
  const shown = await json('job-show', 'job show render');
  expect(shown.members).toMatchObject([
    { index: 3, exit_status: 13 },
    { index: 7, exit_status: 17 },
  ]);
  expect((await json('job-show', `job show render/${shown.last_run.id}`)).members).toHaveLength(7);
  expect(await output('job list')).toMatch(/^render +failed .* 5\/7 +run-failed +- +\S+ +\S+$/m);
  expect(await output('why job render')).toContain('mesoctl job logs render --index 3');
  expect([await output('job logs render --index 3'), await output('job logs render')]).toEqual(['3\n', '3\n']);
  touch('fixed');
  await output('job retry render');
  expect(await output('job list')).toMatch(/^render +succeeded .* 7\/7 +completed +- +\S+ +\S+$/m);
  expect(await output('job show render')).toContain('2 of 2 succeeded; 5 more succeeded before the retry');
  expect(numbersIn('render')).toEqual([2, 3, 3, 4, 5, 6, 7, 7, 8]);
  expect(await output('job logs render --index 5')).toBe('5\n');
  for (const flag of ['--index 9', '--rank 2']) expect((await mesoctl(`job logs render ${flag}`)).status).toBe(3);
});

test('--max-failures stops an array', async () => {
  const { status, stderr } = await mesoctl('job run hopeless --array 1-9%1 --max-failures 2', 'exit 4');
  expect([status, stderr]).toEqual([4, expect.stringContaining('0 of 9 succeeded, 2 failed, 7 not started')]);
});

test('a failure skips the runs that wait for success, and starts those that wait for a failure', async () => {
  await output('job run first -d', `${waitFor('go')}; [ -e repaired ]`);
  const second = await json('job-run', 'job run second -d --after first', 'true');
  expect(second).toMatchObject({ state: 'waiting', blocked_by: [{ job: 'first', on: 'success' }] });
  const third = mesoctl(`job run third --after second/${second.id.slice(-6)}`, 'true');
  await untilState('third', 'waiting');
  await output('job run fourth -d --after-failure first --after-any third', 'true');
  expect(await output('job list')).toMatch(/^second +blocked /m);
  expect(await output(`why job second/${second.id}`)).toMatch(/^second waits for first\/\w+\./);
  touch('go');
  expect(await third).toMatchObject({ status: 1, stderr: expect.stringMatching(/third was skipped: .*second/) });
  expect(await output('job show second')).toMatch(/ skipped .*first.* failed/);
  expect(await output('why job second')).toMatch(/mesoctl why job first\n +mesoctl job retry first/);
  expect(await mesoctl('job run fifth -d --after first', 'true')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('fifth was skipped: it needed the success of first'),
  });
  await untilState('fourth', 'succeeded');
  touch('repaired');
  await output('job retry first -d');
  await output('job retry second');
});

test('a missed run that no agent could run is not advised to wait longer', async () => {
  const { status, stderr } = await mesoctl('job run oversized --cpus 500 --max-wait 2s', 'true');
  expect(status).toBe(1);
  expect(stderr).toContain('no agent has more than 2 cpus. A longer wait would not help');
  await output('job delete oversized --yes');
});

test('job schedule --after runs a job after its parent, and --cron replaces the parent', async () => {
  await output('job schedule parent --cron 0\t0\t29\t2\t*', 'true');
  await output('job schedule child --after parent --array 1-2 --max-wait 12h', 'true');
  expect(await output('job show child')).toMatch(/^MAX WAIT +43200s$/m);
  expect(await output('why job child')).toContain('It runs after the next success of parent.');
  await output('job run parent');
  await untilState('child', 'succeeded');
  expect((await mesoctl('job suspend child')).stderr).toContain('child is suspended');
  expect((await mesoctl('job schedule child --cron 0\t0\t29\t2\t*')).stderr).toContain(
    'Removed the previous trigger of child: after parent',
  );
  expect(await json('job-show', 'job show child')).toMatchObject({
    after: [],
    schedules: [{ enabled: false }],
    definition: { run: { array: '1-2', maxLaunchDelaySeconds: 43_200 } },
  });
});

test('a gang prints the output of each rank, and exits as the failed rank did', async () => {
  const lines = await output('job run train --nodes 2', 'echo $MESOCTL_RANK of $MESOCTL_SIZE');
  expect(lines.trim().split('\n').sort()).toEqual(['0 | 0 of 2', '1 | 1 of 2']);
  expect(await output('job logs train --rank 1')).toBe('1 of 2\n');
  const { status, stderr } = await mesoctl('job run train', '[ $MESOCTL_RANK = 1 ] && exit 9; exec sleep 600');
  expect([status, stderr]).toEqual([9, expect.stringContaining('mesoctl job logs train --rank 1')]);
});

test('job queue lists runs in order with reasons, and only a run that cannot fit is a problem', async () => {
  await output('job run full -d --array 1-2 --cpus 1.5 --kill-after 1h', 'exec sleep 600');
  await untilResponse('/mesoctl/v1/jobs/full', '"active":2');
  await output('job run early -d --cpus 1', 'true');
  await output('job run late -d --cpus 1 --nodes 2', 'true');
  await output('job run huge -d --cpus 64', 'true');
  onTestFinished(async () => {
    await output('job delete full early late huge --yes');
  });
  expect(await output('why job late')).toMatch(
    /^late is behind early\/\w+, which has waited longer\. It has waited for \w+\. It has position 2 /,
  );
  expect(await json('job-switch', 'job priority late 80')).toMatchObject({ priority: 80 });
  await untilResponse('/mesoctl/v1/jobs/late', '"holding"');
  expect(await output('why job late')).toMatch(/^late needs 2 agents with 1 cpus.* is free by .*\d:\d\d \(full\/\w+\)/);
  await untilResponse('/mesoctl/v1/problems', '"id":"huge"');
  expect(await get('/mesoctl/v1/problems')).toContain('no agent has more than 2 cpus');
  expect(await get('/mesoctl/v1/problems')).not.toMatch(/"(early|late)"/);
  expect(await json('job-queue', 'job queue')).toMatchObject([
    { job: 'late', position: 1, priority: 80, reason: 'claim', estimated_start_at: expect.any(String), usage_share: 1 },
    { job: 'early', position: 2, reason: 'behind' },
    { job: 'huge', reason: 'too-large' },
  ]);
  expect(await output('job queue')).toMatch(
    /^POS +RUN +BY +PRIORITY +NEEDS +WAITED +REASON +USAGE +STARTS IN\n +1 +late\//,
  );
  expect(await output('job queue --role other')).toBe('');
  expect(await get('/metrics/prometheus')).toContain('mesoctl_services_queued_runs{role="*",reason="behind"} 1');
  await output('app run pressing -d --cpus 1 --priority 90', 'exec sleep 600');
  await until(
    'why app reports the claim',
    async () => (await output('why app pressing')).includes('The master holds'),
    { pollMs: 1_000 },
  );
  await output('app delete pressing --yes');
});

test('job run follows a run through a preemption', async () => {
  const script = 'echo start $MESOCTL_RUN_PREEMPTIONS; [ -e urgent ] && exit; touch started; exec sleep 600';
  const victim = mesoctl('job run victim --preemptible --cpus 1.5', script);
  await untilState('victim', 'running');
  await until('the victim has written its output', () => existsSync(join(directory, 'started')));
  await output('job run urgent --nodes 2 --cpus 1.5', 'touch urgent');
  expect(await victim).toMatchObject({
    status: 0,
    stdout: 'start 0\nstart 1\n',
    stderr: expect.stringContaining('victim was preempted'),
  });
});

test('job logs and job show report the previous task of a preempted index', async () => {
  await output('job run sweep -d --array 4 --preemptible --cpus 1.5', 'echo first try; touch swept; exec sleep 600');
  await until('the index has written its output', () => existsSync(join(directory, 'swept')));
  await output('job run wide -d --nodes 2 --cpus 1.5', waitFor('narrow'));
  await untilState('wide', 'running');
  expect(await output('job logs sweep --index 4')).toBe('first try\n');
  touch('narrow');
  const { id } = (await json('job-show', 'job show sweep')).last_run;
  const show = () => output(`job show sweep/${id}`);
  await until('the index runs again', async () => /^ *4 +running /m.test(await show()), API_POLL);
  expect(await show()).toMatch(/^ *4 +running +- +1 +\S+ +previous task: .*preempted/im);
  await output('job stop sweep --yes');
});

test('job show and app show list the grace period of a command without an image', async () => {
  await output('job schedule graceful --after list --grace 45s --retries 1', 'true');
  expect(await output('job show graceful')).toMatch(/^GRACE +45s$.*^RETRIES +1 time$/ms);
  await output('app run patient -n 0 --grace 45s', 'true');
  expect(await output('app show patient')).toMatch(/^GRACE +45s$/m);
});

test('app run and app set take a priority', async () => {
  await output('app run idle -n 0 --priority 70', 'true');
  expect(await output('app show idle')).toMatch(/^PRIORITY +70$/m);
  await output('app set idle --priority 20');
  expect(await output('app show idle')).toMatch(/^PRIORITY +20$/m);
});

// This comes last, because the agent stays avoided.
test('an agent that cannot create sandboxes fails no index, and is reported', async () => {
  // Root ignores permissions, so a file takes the place of the directory.
  const sandboxes = `${cluster.agents[0]?.workDir}/slaves`;
  renameSync(sandboxes, `${sandboxes}.away`);
  writeFileSync(sandboxes, '');
  await output(
    'job run spared --array 1-6 --cpus 1 --detach',
    `${waitFor('spare')}; echo $MESOCTL_ARRAY_INDEX >>spared`,
  );
  await untilResponse('/mesoctl/v1/problems?agents', 'it cannot create sandboxes');
  touch('spare');
  await untilState('spared', 'succeeded');
  expect(numbersIn('spared')).toEqual([1, 2, 3, 4, 5, 6]);
});
