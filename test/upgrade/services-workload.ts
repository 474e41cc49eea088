/** Apps, a pod, a running job and a canary rollout that waits for promotion. An upgrade must not restart or change any of them. */
import assert from 'node:assert/strict';
import { userInfo } from 'node:os';
import type { Json } from '../harness/api.mjs';
import type { ClusterClient } from './cluster-client.js';
import { readTasks } from './cluster-content.js';

const COMMAND = 'exec sleep 100000';
const SMALL = { cpus: 0.1, mem: 32 };
const APP_IDS = ['/shop/web', '/shop/db', '/shop/site'];
const JOB_ID = 'report';

/** The flags with which a master runs the services. */
export const SERVICES_ARGS = ['--services', '--services-port', '0'];

/** Two instances and the canary of /shop/web, and one task each of /shop/db, the pod and the job. */
export const WORKLOAD_TASKS = 6;

export class ServicesWorkload {
  readonly #client: ClusterClient;
  #expected: Json;

  /** Resolves when all tasks run and the rollout waits for promotion. */
  static async deploy(client: ClusterClient): Promise<ServicesWorkload> {
    const workload = new ServicesWorkload(client);
    await workload.#deploy();
    return workload;
  }

  private constructor(client: ClusterClient) {
    this.#client = client;
  }

  /** Waits until the services report the same versions, rollout and tasks as at the start, and the tasks are the same processes. */
  async untilUnchanged(): Promise<void> {
    await this.#client.until('the apps and the job are unchanged', async () => {
      assert.deepEqual(await this.#read(), this.#expected);
      return true;
    });
  }

  /** Promotes the canary. The rollout must keep it and replace only the two old instances. */
  async finishRollout(): Promise<void> {
    const before = await this.#app('/shop/web');
    const canary = before.instances.find(({ version }: Json) => version === before.rollout.to);
    await this.#client.services('POST', '/mesoctl/v1/rollouts/shop/web', { action: 'promote' });
    const { instances } = await this.#untilApp(
      '/shop/web',
      (app) => app.state === 'running' && app.instances.length === 2,
    );
    assert.deepEqual(
      instances.map(({ version }: Json) => version),
      [canary.version, canary.version],
    );
    assert(
      instances.some(({ taskId }: Json) => taskId === canary.taskId),
      'The canary was restarted',
    );
  }

  async remove(): Promise<void> {
    await this.#client.services('DELETE', '/v2/groups/shop?force=true');
    await this.#client.services('DELETE', `/v1/jobs/${JOB_ID}?stopCurrentJobRuns=true`);
  }

  async #deploy(): Promise<void> {
    const client = this.#client;
    const user = userInfo().username;
    const app = { ...SMALL, cmd: COMMAND, user };
    const rollout = { canary: 1, minHealthySeconds: 0, drainSeconds: 0 };
    const volumes = [{ containerPath: 'data', mode: 'RW', persistent: { size: 16 } }];
    const containers = [{ name: 'main', exec: { command: { shell: COMMAND } }, resources: SMALL }];
    // The schedule is half a year away, so it never starts a second run during a test.
    const schedules = [{ id: 'yearly', cron: `0 2 1 ${((new Date().getMonth() + 6) % 12) + 1} *` }];
    const jobPath = `/mesoctl/v1/jobs/${JOB_ID}`;
    await client.untilServicesRespond();
    await this.#change('POST', '/v2/apps', { ...app, id: '/shop/web', instances: 2, rollout }, () =>
      this.#app('/shop/web'),
    );
    await this.#change('POST', '/v2/apps', { ...app, id: '/shop/db', container: { type: 'MESOS', volumes } }, () =>
      this.#app('/shop/db'),
    );
    await this.#change('POST', '/v2/pods', { id: '/shop/site', user, containers }, () => this.#app('/shop/site'));
    await this.#change('PUT', jobPath, { id: JOB_ID, run: app, schedules }, () => client.services('GET', jobPath));
    await this.#change('POST', `${jobPath}/runs`, {}, async () => (await client.services('GET', jobPath)).runs[0]);
    // From 0.3.0, a version's report still changes when its stability period ends.
    for (const id of APP_IDS)
      await this.#untilApp(id, ({ state, versions }) => state === 'running' && versions[0].isUnproven !== true);
    await this.#change(
      'PATCH',
      '/v2/apps/shop/web',
      { env: { VERSION: '2' } },
      async () => (await this.#app('/shop/web')).spec.env?.VERSION,
    );
    await this.#untilApp('/shop/web', ({ rollout }) => rollout?.state === 'awaiting');
    this.#expected = await client.until('all tasks of the apps and the job run', async () => {
      const state = await this.#read();
      return state.runs[0].state === 'running' && Object.keys(state.processes).length === WORKLOAD_TASKS && state;
    });
  }

  /**
   * Sends a change until it is accepted. On a busy machine the scheduler can lose its lease during a request, which may or
   * may not have taken effect. So a retry first calls `readResult`, which resolves with undefined or 404 if it has not.
   */
  async #change(method: string, path: string, body: object, readResult: () => Promise<unknown>): Promise<void> {
    let isRetry = false;
    await this.#client.until(`${method} ${path} is accepted`, async () => {
      if (isRetry && (await readResult().catch(ignoreNotFound)) !== undefined) return true;
      isRetry = true;
      await this.#client.services(method, path, body);
      return true;
    });
  }

  #app(id: string): Promise<Json> {
    return this.#client.services('GET', `/mesoctl/v1/apps${id}`);
  }

  #untilApp(id: string, isReached: (app: Json) => boolean): Promise<Json> {
    return this.#client.until(`${id} reaches the expected state`, async () => {
      const app = await this.#app(id);
      assert(isReached(app), JSON.stringify(app));
      return app;
    });
  }

  async #read(): Promise<Json> {
    const client = this.#client;
    const apps = await Promise.all(APP_IDS.map((id) => this.#app(id)));
    const { spec: job, runs } = await client.services('GET', `/mesoctl/v1/jobs/${JOB_ID}`);
    const isOurs = ({ task_id }: Json) => task_id.value.startsWith('shop_') || task_id.value === runs[0].taskId;
    return {
      apps: apps.map(({ spec, versions, state, rollout, deployments, instances, reservations, verdict }) => ({
        ...{ spec, state, deployments },
        versions: versions.map((version: Json, index: number) => ({
          // The release reports no version numbers. Today's scheduler must number its versions from 1.
          number: versions.length - index,
          // A release, which has no verdicts, does not report this either. Today's scheduler must mark only the canary's version.
          ...(verdict === undefined && rollout?.state === 'awaiting' && index === 0 && { isUnproven: true }),
          ...version,
        })),
        rollout: rollout?.state === 'awaiting' ? [rollout.from, rollout.to] : undefined,
        instances: instances.map(({ taskId, version, phase }: Json) => `${taskId} ${version} ${phase}`).sort(),
        volumes: reservations.map(({ state, place }: Json) => [state, place.volumes]),
      })),
      job,
      runs: runs.map(({ id, state, taskId }: Json) => ({ id, state, taskId })),
      processes: await readTasks(client, await client.leader(), isOurs),
    };
  }
}

function ignoreNotFound(error: Error & { readonly status?: number }): undefined {
  if (error.status !== 404) throw error;
}
