/**
 * A secret that is tied to a job, against a colleague with the same role and Unix user, as in a team. The owner
 * creates the job and the secret in the way that the Dask and Spark integrations do.
 */
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import type { OperatorClient } from '../../src/client/operator-client.js';
import { findServicesClient } from '../../src/services/api/connection/find-client.js';
import type { ServicesClient } from '../../src/services/api/services-client.js';
import { CommandHost } from '../e2e/cli-process.js';
import { freePorts } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';

type Account = 'ann' | 'bob';

const VALUE = 'session-key';
const commands = new CommandHost();
const clients = new Map<Account, { readonly master: OperatorClient; readonly services: ServicesClient }>();
let secured: SecuredCluster;

const path = (name: string) => join(secured.daemons.scratchDir, name);
const clientOf = (account: Account) => assertPresent(clients.get(account), account);
const refusal = (text: string) => ({
  status: expect.toSatisfy((status) => status !== 0),
  stderr: expect.stringContaining(text),
  stdout: expect.not.stringContaining(VALUE),
});
const notFor = (job: string) => refusal(`secret ${job}/key is only for the runs of job ${job} that ann has defined`);

function run(account: Account, ...args: string[]) {
  return commands.run(args, {
    XDG_CONFIG_HOME: path(account),
    XDG_STATE_HOME: path(account),
    MESOCTL_MASTER: secured.master.address,
    MESOCTL_CA_FILE: join(secured.master.workDir, 'security/ca.pem'),
    MESOCTL_TOKEN_FILE: path(`${account}.token`),
  });
}

async function must(account: Account, ...args: string[]): Promise<string> {
  const { status, stderr, stdout } = await run(account, ...args);
  expect(status, `${args.join(' ')}: ${stderr}`).toBe(0);
  return stdout.trim();
}

/** Stores a workload that prints the secret of `job`, without the check of its secrets. */
function define(account: Account, job: string, keys: object = {}) {
  const env = { KEY: { secret: `${job}/key` } };
  const document = { kind: 'job', name: job, cpus: 0.1, mem: '32M', cmd: 'echo $KEY', env, ...keys };
  return clientOf(account).services.native.apply(
    { documents: [document], allow_missing_secrets: true },
    AbortSignal.timeout(60_000),
  );
}

async function tieSecret(job: string): Promise<void> {
  await clientOf('ann').master.setSecret({ name: `${job}/key`, value: Buffer.from(VALUE), job, roles: ['lab'] });
}

async function openSession(job: string, keys: object = {}): Promise<void> {
  await define('ann', job, keys);
  await tieSecret(job);
  expect(await must('ann', 'job', 'run', job, '--env', 'WORKER=1')).toBe(VALUE);
}

beforeAll(async () => {
  const [port] = await freePorts(1);
  const masterArgs = ['--allocation-interval', '100ms', '--services', '--services-port', String(port)];
  secured = await SecuredCluster.start({ agents: 0, masterArgs });
  chmodSync(secured.daemons.scratchDir, 0o755);
  await secured.addAgent([]);
  for (const name of ['ann', 'bob'] as const) {
    const bounds = { roles: { names: ['lab'] }, run_as: { names: ['61001'] } };
    const access = await secured.accessOf({ name, level: 'OPERATE', ...bounds });
    writeFileSync(path(`${name}.token`), String(access.authorization?.()).replace('Bearer ', ''));
    const master = secured.operator(access);
    const services = await until('the scheduler runs', () =>
      findServicesClient({ access, client: master }, AbortSignal.timeout(30_000)).catch(() => undefined),
    );
    clients.set(name, { master, services });
  }
  await until('the scheduler answers', async () => (await run('ann', 'app', 'list')).status === 0);
  await openSession('dask');
});
afterAll(async () => {
  await commands.stop();
  await secured?.stop();
});

it('is revealed only to its owner', async () => {
  expect(await must('ann', 'secret', 'show', 'dask/key', '--reveal')).toBe(VALUE);
  expect(await run('bob', 'secret', 'show', 'dask/key', '--reveal')).toMatchObject(refusal('it belongs to ann'));
});

it('is refused to other jobs, apps and frameworks, even those of its owner', async () => {
  const print = ['--secret', 'KEY=dask/key', '--', 'printenv', 'KEY'];
  const launch = ['task', 'launch', '--role', 'lab', '--user', '61001'];
  for (const account of ['bob', 'ann'] as const) {
    expect(await run(account, 'job', 'run', ...print)).toMatchObject(notFor('dask'));
    expect(await run(account, 'app', 'run', 'thief', ...print)).toMatchObject(notFor('dask'));
    expect(await run(account, ...launch, ...print)).toMatchObject(notFor('dask'));
  }
  await expect(define('bob', 'dask', { name: 'thief' })).rejects.toThrow('is only for the runs of job dask');
});

it("is refused to a colleague's command, variables and definition", async () => {
  expect(await run('bob', 'job', 'run', 'dask', '--env', 'LD_PRELOAD=/tmp/x')).toMatchObject(notFor('dask'));
  expect(await run('bob', 'job', 'run', 'dask', '--', 'printenv', 'KEY')).toMatchObject(notFor('dask'));
  await expect(define('bob', 'dask', { cmd: 'printenv KEY' })).rejects.toThrow('is only for the runs of job dask');
});

it("goes to the owner's definition when a colleague starts it as it is, or changes its priority", async () => {
  await openSession('nightly');
  await must('bob', 'job', 'priority', 'nightly', '40');
  for (const account of ['bob', 'ann'] as const) expect(await must(account, 'job', 'run', 'nightly')).toBe(VALUE);
});

it("is named as the cause for a colleague's job that has no waiting run", async () => {
  await define('bob', 'idle');
  await tieSecret('idle');
  await until('why names the cause', async () =>
    (await run('ann', 'why', 'job', 'idle')).stdout.includes('is only for the runs'),
  );
});

it('is refused to a job that a colleague has created under the name, also when the owner runs it', async () => {
  await define('bob', 'early');
  await must('ann', 'job', 'run', 'early', '--detach');
  await tieSecret('early');
  await until('the waiting run names the cause', async () =>
    (await run('ann', 'why', 'job', 'early')).stdout.includes('is only for the runs'),
  );
  for (const account of ['bob', 'ann'] as const)
    expect(await run(account, 'job', 'run', 'early')).toMatchObject(notFor('early'));
});

it("is refused to the owner's retry of a run with a colleague's variables", async () => {
  await define('ann', 'retried');
  await must('bob', 'job', 'run', 'retried', '--detach', '--env', 'LD_PRELOAD=/tmp/x');
  await tieSecret('retried');
  await until('the waiting run names the cause', async () =>
    (await run('ann', 'why', 'job', 'retried')).stdout.includes('is only for the runs'),
  );
  await must('bob', 'job', 'stop', 'retried');
  expect(await run('ann', 'job', 'retry', 'retried')).toMatchObject(notFor('retried'));
});

it('keeps a colleague from entering a run, and is deleted with its job', async () => {
  await openSession('spark', { cmd: 'echo $KEY; test "$WORKER" || exec sleep 600' });
  await must('ann', 'job', 'run', 'spark', '--detach');
  const { id } = await until('the run has started', async () => {
    const tasks: { id: string }[] = JSON.parse(
      await must('ann', 'task', 'list', '--json', '--filter', 'state=RUNNING'),
    );
    return tasks.find((task) => task.id.startsWith('spark.'));
  });
  const exec = ['task', 'exec', id, '--', 'printenv', 'KEY'];
  expect(await run('bob', ...exec)).toMatchObject(refusal('it has secrets that ann set for its job'));
  expect(await must('ann', ...exec)).toBe(VALUE);
  await must('bob', 'job', 'stop', 'spark');
  await must('bob', 'job', 'delete', 'spark', '--yes');
  await until('the secret is deleted', async () => !(await must('ann', 'secret', 'list')).includes('spark/key'));
});
