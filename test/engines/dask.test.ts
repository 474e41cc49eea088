/** Unmodified Dask on two hosts, with a team's account. The programs are in dask_cases.py. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { withDevCluster } from '../clients/dev-cluster.js';
import { TEST_CACHE } from '../harness/conda.js';
import { isLong } from '../harness/long.js';
import { projectRoot } from '../harness/process.mjs';
import { EngineCluster, MEMBER, VIEWER } from './engine-cluster.js';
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
    await cluster.start();
  }, TIMEOUT_MS);
  afterAll(() => cluster?.stop());

  function start(name: string, keys: object = {}) {
    const settings = JSON.stringify({ python: cluster.cached(workerPython), ...keys });
    const program = execa(python, [CASES, name, settings], { env: cluster.envOf(), extendEnv: false });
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
