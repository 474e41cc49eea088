/** Secures an open cluster with the steps of docs/operate/secure-open-cluster.md while its tasks keep running. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { bearer, type mesos, OperatorClient, takeScalars } from '../../src/client/index.js';
import { DATA_KEY_RECORDS } from '../../src/daemon/master/secrets/secret-records.js';
import { CommandHost } from '../e2e/cli-process.js';
import { SdkScheduler } from '../e2e/sdk-scheduler.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { createSteps } from '../harness/steps.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

const TASKS = ['t1', 't2'];
/** Prints `begins` once, then `on` periodically. */
const SCRIPT = 'echo begins; while :; do echo on; sleep 0.2; done';
const CLI_POLL = { pollMs: 200 };

let cluster: Cluster;
let masters: string;
let framework: SdkScheduler;
let unsealedKey: Buffer;
/** The environment of a user who has never logged in. */
let anonymousEnv: Readonly<Record<string, string>>;
/** The environment of root on the first master. */
let admin: Readonly<Record<string, string>>;

async function must(args: readonly string[], env = admin): Promise<string> {
  const result = await mesoctl(args, env);
  expect(result.status, `${args.join(' ')}: ${result.stderr}`).toBe(0);
  return result.stdout.trim();
}

interface OpenClients {
  readonly nodes: readonly { readonly role: string; readonly connected: boolean }[];
  readonly open_clients: readonly { readonly what: string }[];
}

async function listOpenClients(): Promise<readonly string[]> {
  const { open_clients: open } = JSON.parse(await must(['security', 'show', '--json'])) as OpenClients;
  return open.map(({ what }) => what).sort();
}

/** Checks that each task was started exactly once and still produces output. */
async function expectTasksToRun(env: Readonly<Record<string, string>>): Promise<void> {
  const readMoreThan = (task: string, count: number) => {
    const read = async () => {
      const { stdout } = await mesoctl(['--master', masters, 'task', 'logs', task], env);
      const lines = stdout.split('\n').slice(0, -1);
      return lines.length > count ? lines : undefined;
    };
    return until(`${task} has printed more than ${count} lines`, read, CLI_POLL);
  };
  const check = async (task: string) => {
    const before = await readMoreThan(task, 0);
    const after = await readMoreThan(task, before.length);
    expect(after.filter((line) => line === 'begins')).toHaveLength(1);
  };
  await Promise.all(TASKS.map(check));
}

/** Sets a secret anonymously, always to the same value. Its version stays 1 unless the leader cannot decrypt it. */
async function setSecret() {
  const client = new OperatorClient({ masters });
  const set = () => client.setSecret({ name: 'db', value: Buffer.from('example') }).catch(() => undefined);
  return until('the secret is set', set, CLI_POLL).finally(() => client.close());
}

/** Saves a snapshot, and returns its bytes and its data keys. */
async function saveSnapshot() {
  const file = join(cluster.scratchDir, 'snapshot');
  await must(['master', 'snapshot', 'save', file, '--force']);
  const database = new Sqlite(file, { readonly: true });
  const rows = database.prepare<[], Buffer>("SELECT value FROM secrets WHERE kind = 'secret-key'").pluck().all();
  database.close();
  return { bytes: readFileSync(file), keys: rows.flatMap((row) => DATA_KEY_RECORDS.decode(row) ?? []) };
}

async function restartAll(daemons: readonly Daemon[], args: readonly string[] = []): Promise<void> {
  for (const daemon of daemons) await daemon.restart(args);
}

describe('securing an open cluster', () => {
  const step = createSteps();

  beforeAll(async () => {
    cluster = await startCluster({
      masters: 3,
      agents: 2,
      agent: { resources: 'cpus:1;mem:512;disk:512', args: ['--no-switch-user'] },
    });
    masters = cluster.masters.map(({ address }) => address).join(',');
    anonymousEnv = { HOME: cluster.scratchDir, XDG_CONFIG_HOME: join(cluster.scratchDir, 'anybody') };
    admin = { ...anonymousEnv, MESOCTL_ADMIN_SOCKET: join(cluster.master.workDir, 'security/admin.sock') };
    framework = new SdkScheduler(masters, 'steady');
    for (const name of TASKS) {
      const { agent_id, id, resources = [] } = await framework.takeOffer();
      const taken = takeScalars(resources, { cpus: 1, mem: 64 });
      const task: mesos.TaskInfo = {
        name,
        task_id: { value: name },
        agent_id,
        resources: taken ?? [],
        command: { value: SCRIPT },
      };
      await framework.client.launch([id], [task], { refuse_seconds: 3600 });
      await framework.reaches(name, 'TASK_RUNNING');
    }
  });
  afterAll(async () => {
    framework?.client.close();
    await cluster?.stop();
  });

  step('secures the masters one by one, and still accepts and reports unauthenticated clients', async () => {
    await setSecret();
    const file = join(cluster.scratchDir, 'cluster.pem');
    await must(['security', 'init', '--out', file], anonymousEnv);
    const args = ['--security', 'optional', '--security-file', file];
    const [first, ...others] = cluster.masters;
    await restartAll(first === undefined ? [] : [first], args);
    // Send the request to a master that is still open, because the secured one requires authentication for it.
    await until('the leader has reconnected to m1 and hands over', async () => {
      const { status, stderr } = await mesoctl(
        ['--master', others[0]?.address ?? '', 'master', 'transfer', 'm1'],
        anonymousEnv,
      );
      if (stderr.includes('it cannot lead now')) return false;
      expect(status, stderr).toBe(0);
      return true;
    });
    await until(
      'the remaining unsecured masters are reported',
      async () => {
        const open = await listOpenClients().catch(() => []);
        return open.includes('master m2') && open.includes('master m3');
      },
      { ...CLI_POLL, explain: () => cluster.logs() },
    );
    // The other masters could not use a sealed key yet.
    expect(await setSecret()).toMatchObject({ secret: { version: 1 }, unsealed: true });
    unsealedKey = Buffer.from((await saveSnapshot()).keys[0]?.key ?? []);
    await restartAll(others, args);
    await until(
      'only the agents and the framework are reported as unauthenticated',
      async () => {
        const open = (await listOpenClients().catch(() => [])).filter((what) => !what.includes('/mesoctl/'));
        return open.join() === 'POST /api/v1/scheduler,link of an agent';
      },
      CLI_POLL,
    );
    await expectTasksToRun(anonymousEnv);
  });

  step('re-encrypts secrets with a sealed key, and leaves the unsealed one out of snapshots', async () => {
    const isSealed = async () => (await saveSnapshot()).keys.every(({ sealed_by }) => sealed_by !== undefined);
    await until('the unsealed key is deleted', isSealed, CLI_POLL);
    expect((await saveSnapshot()).bytes.includes(unsealedKey)).toBe(false);
    expect(await setSecret()).toMatchObject({ secret: { version: 1 }, unsealed: false });
  });

  step('secures the agents with a join token', async () => {
    const token = await must(['token', 'create', '--join', 'agent']);
    await restartAll(cluster.agents, ['--security', 'optional', '--token', token]);
    await until(
      'no agent connects without a certificate',
      async () => !(await listOpenClients()).includes('link of an agent'),
      CLI_POLL,
    );
    await expectTasksToRun(anonymousEnv);
  });

  step('moves the framework to an account, and the framework keeps its tasks', async () => {
    const token = await must(['user', 'create', 'steady', '--level', 'framework']);
    const authorities = [readFileSync(join(cluster.master.workDir, 'security/ca.pem'), 'utf8')];
    const former = framework;
    former.client.close();
    const access = { authorities, authorization: () => bearer(token) };
    framework = new SdkScheduler(masters, 'steady', access, former.client.frameworkId);
    await until('it is subscribed', () => framework.client.isSubscribed);
    await framework.client.reconcile(TASKS.map((value) => ({ task_id: { value } })));
    for (const task of TASKS) await framework.reaches(task, 'TASK_RUNNING');
    await until(
      'it connects only with credentials',
      async () => !(await listOpenClients()).includes('POST /api/v1/scheduler'),
      CLI_POLL,
    );
  });

  step('rejects anonymous clients once authentication is required, and keeps tasks running', async () => {
    await restartAll([...cluster.masters, ...cluster.agents]);
    await until('the framework has resubscribed', () => framework.client.isSubscribed);
    await until(
      'the agents and the framework have reconnected',
      async () => {
        const { nodes } = JSON.parse(await must(['security', 'show', '--json'])) as OpenClients;
        return framework.client.isSubscribed && nodes.filter(({ connected }) => connected).length === 5;
      },
      CLI_POLL,
    );
    await expectTasksToRun(admin);
    const { status } = await mesoctl(['--master', masters, 'task', 'list'], anonymousEnv);
    expect(status).not.toBe(0);
    for (const task of TASKS)
      expect(framework.statuses(task).every(({ state }) => state === 'TASK_RUNNING')).toBe(true);
  });
});
