/** Unmodified Dask on two hosts, with a team's account. The programs are in dask_cases.py. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { withDevCluster } from '../clients/dev-cluster.js';
import { TEST_CACHE } from '../harness/conda.js';
import { isLong } from '../harness/long.js';
import { projectRoot } from '../harness/process.mjs';
import { EngineCluster, MEMBER, TEAM, VIEWER } from './engine-cluster.js';
import { install } from './install-dask.js';

const TIMEOUT_MS = 600_000;
const PACKAGE = join(projectRoot, 'integrations/dask');
const CASES = join(import.meta.dirname, 'dask_cases.py');
const { python, tools, workerPython } = await install();

describe('the package dask-mesoctl', { timeout: TIMEOUT_MS }, () => {
  test('passes ruff and mypy --strict', async () => {
    const run = execa({ cwd: PACKAGE });
    const sources = ['src', CASES, join(projectRoot, 'test/bench/sharing')];
    await run`${tools}/ruff check --no-cache ${sources}`;
    await run`${tools}/mypy --python-executable ${python} --cache-dir ${TEST_CACHE}/mypy-dask ${sources}`;
  });

  test("runs its README's first example against mesoctl dev", async () => {
    const [, example = ''] = /^```python\n(.*?)^```/ms.exec(readFileSync(join(PACKAGE, 'README.md'), 'utf8')) ?? [];
    expect(await withDevCluster((run) => run([python, '-c', example]))).toBe('285');
  });
});

describe('a Dask cluster', { timeout: TIMEOUT_MS }, () => {
  let cluster: EngineCluster;
  beforeAll(async () => {
    cluster = new EngineCluster();
    await cluster.start([], ['--agent-ping-timeout', '4secs']);
  }, TIMEOUT_MS);
  afterAll(() => cluster?.stop());
  // A failed test must not fail the next ones.
  afterEach(deleteJobs, TIMEOUT_MS);

  function start(name: string, keys: object = {}) {
    const settings = JSON.stringify({ python: cluster.cached(workerPython), ...keys });
    const agents = cluster.agents.map((agent) => cluster.network.ipOf(agent));
    const hosts = JSON.stringify({ agents, client: cluster.clientIp, shared: cluster.sharedDir });
    const program = execa(python, [CASES, name, settings, hosts], { env: cluster.envOf(), extendEnv: false });
    onTestFinished(() => void program.kill('SIGINT'));
    return program;
  }

  /** Carries out the actions that the program requests, until it exits. */
  async function serve(program: ReturnType<typeof start>, actions: Record<string, () => unknown>): Promise<void> {
    for await (const line of program) {
      await (actions[line] ?? expect.unreachable(`unknown action: ${line}`))();
      program.stdin.write('\n');
    }
  }

  async function sessionJobs(): Promise<string[]> {
    const { items } = await cluster.get<{ items: { name: string }[] }>('jobs');
    return items.map(({ name }) => name).filter((name) => name !== 'urgent');
  }

  async function deleteJobs(): Promise<void> {
    const jobs = await sessionJobs();
    if (jobs.length > 0) await cluster.output('admin', 'job', 'delete', ...jobs, '--yes');
  }

  async function expectNothingLeft(): Promise<void> {
    expect(await sessionJobs()).toEqual([]);
    const list = async (noun: string): Promise<{ place?: string }[]> =>
      JSON.parse(await cluster.output(MEMBER, noun, 'list', '--json'));
    await cluster.until('the key is deleted', async () => (await list('secret')).length === 0);
    await cluster.until('no task is active', async () =>
      (await list('task')).every(({ place }) => place === 'COMPLETED'),
    );
  }

  test.each(['without', 'with'])('grows from zero, shuffles and returns to zero, %s an image', async (image) => {
    const { stderr } = await start('shuffle', image === 'with' ? cluster.imageKeys : {});
    // Dask warns if it has to choose an address, because this network has no default route.
    expect(stderr).not.toContain('RuntimeWarning');
    await expectNothingLeft();
  });

  test('blames no task for five preemptions, and keeps the run', async () => {
    await serve(start('preemptions', cluster.imageKeys), { preempt: () => cluster.preemptAll() });
    await expectNothingLeft();
  });

  /** Runs a program that awaits the warning about a waiting worker, and returns its log. */
  async function serveWarning(name: string): Promise<string> {
    const program = start(name);
    let log = '';
    program.stderr.on('data', (chunk) => {
      log += chunk;
    });
    await serve(program, { 'await warning': () => expect.poll(() => log).toContain('A Dask worker is waiting: ') });
    return log;
  }

  test('queues at most 50 workers, and serves HTTP only on loopback without a dashboard', async () => {
    await serveWarning('bounds');
    await expectNothingLeft();
  });

  test('stops a waiting worker first, keeps the data of a stopped one, and replaces a crashed one', async () => {
    expect(await serveWarning('scaling')).toMatch(/Replacing a Dask worker: .*status 3/);
    await expectNothingLeft();
  });

  test('keeps the other TLS connections of the scheduler and of a worker after a peer has died', async () => {
    await start('dead_peer');
    await expectNothingLeft();
  });

  test('reports invalid settings, a missing image and the stderr of a worker that cannot start', async () => {
    await start('cannot_start');
    await expectNothingLeft();
  });

  test('links to the dashboard, tolerates clock skew, and translates the arguments of dask-jobqueue', async () => {
    await start('settings');
  });

  test("keeps its workers beside an ordinary array, within the role's maximum priority", async () => {
    const setMaximum = (value: string) => cluster.output('admin', 'quota', 'set', TEAM, '--max-priority', value);
    onTestFinished(async () => void (await setMaximum('none')));
    await serve(start('priority'), { 'lower the maximum': () => setMaximum('30') });
    await expectNothingLeft();
  });

  const awaitExpiry = () => cluster.until('the lease expires', async () => (await sessionJobs()).length === 0);

  test('recovers from an expired lease, but not from a deletion', async () => {
    const program = start('expired_lease');
    await serve(program, { 'await expiry': awaitExpiry, delete: deleteJobs });
    expect((await program).stderr).toMatch(/The lease of job \S+ expired/);
    await expectNothingLeft();
  });

  test('leaves a job alone that has taken its name after the lease expired', async () => {
    await serve(start('taken_name'), {
      'await expiry, and take the name': async () => {
        await awaitExpiry();
        await cluster.output(MEMBER, 'job', 'run', 'session', '--detach', '--', 'sleep', '600');
      },
    });
    expect(await cluster.activeRuns()).toMatchObject([{ job: 'session' }]);
    await deleteJobs();
    await expectNothingLeft();
  });

  test('replaces stopped runs, even if the whole job is stopped', async () => {
    await serve(start('stopped'), { stop: () => cluster.output('admin', 'job', 'stop', 'session', '--yes') });
    await expectNothingLeft();
  });

  test('avoids an agent on which workers cannot start, and keeps retrying while a worker is connected', async () => {
    expect(await serveWarning('bad_agent')).toMatch(/could not start on \S+: .*\n {2}no Dask here/);
    await expectNothingLeft();
  });

  test('replaces a connected and a starting worker when their agent is unreachable', async () => {
    const [agent = ''] = cluster.agents;
    const program = start('unreachable');
    await serve(program, {
      cut: () => {
        cluster.network.cut(agent, 'both');
        onTestFinished(async () => {
          cluster.network.heal(agent, 'both');
          await cluster.until('the agent returns', async () => (await cluster.activeAgents()) === 2);
          await expectNothingLeft();
        }, TIMEOUT_MS);
      },
    });
    expect((await program).stderr.match(/Replacing a Dask worker: .* is unreachable/g)).toHaveLength(2);
  });

  test('hides its key from a viewer, survives a master outage, and ends after its client is killed', async () => {
    const program = start('outage');
    const served = serve(program, {
      'read key': async () => {
        const reveal = ['secret', 'show', 'session/dask.pem', '--reveal'];
        expect(await cluster.output(MEMBER, ...reveal)).toContain('PRIVATE KEY');
        expect((await cluster.run(VIEWER, [...reveal, '--json'])).stderr).toContain('NOT_ALLOWED');
        const [run] = await cluster.activeRuns();
        for (const path of ['jobs/session', `runs/${run?.id}`])
          expect(JSON.stringify(await cluster.get(path, VIEWER))).not.toContain('PRIVATE KEY');
      },
      outage: () => cluster.withoutMaster(() => sleep(isLong ? 120_000 : 0)),
      kill: () => program.kill('SIGKILL'),
    });
    await expect(served).rejects.toThrow('SIGKILL');
    await expect.poll(sessionJobs, { timeout: 90_000, interval: 1_000 }).toEqual([]);
    await expectNothingLeft();
  });
});
