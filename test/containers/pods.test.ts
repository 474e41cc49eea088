/** The lifecycle of a pod, and secrets and files, on a real agent, through the `app` commands and the Marathon API. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { CommandHost } from '../e2e/cli-process.js';
import {
  killServices,
  requestApi,
  type ServicesCluster,
  setSecret,
  startServicesCluster,
} from '../e2e/services-fixture.js';
import { until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

/**
 * Returns the pod definition. `fill` writes the page and exits; `side` fails when a file named after its task appears.
 */
const podOf = (orders: string) => `id: site
volumes: [{name: pages}, {name: orders, host: ${orders}}]
environment: {GREETING: hello}
containers:
  - name: fill
    exec: {command: {shell: 'echo "$GREETING from $MARATHON_CONTAINER_ID" > out/new && mv out/new out/page'}}
    resources: {cpus: 0.01, mem: 32M}
    volumeMounts: [{name: pages, mountPath: out}]
  - name: web
    exec: {command: {shell: 'python3 -m http.server --directory pages $ENDPOINT_HTTP'}}
    resources: {cpus: 0.5, mem: 128M}
    endpoints: [{name: http}]
    volumeMounts: [{name: pages, mountPath: pages, readOnly: true}]
    healthCheck:
      http: {endpoint: http, path: /page}
      delaySeconds: 0
      intervalSeconds: 2
      timeoutSeconds: 1
      maxConsecutiveFailures: 0
  - name: side
    exec: {command: {shell: 'echo "web has $ENDPOINT_HTTP"; until [ -e orders/$MESOS_TASK_ID ]; do sleep 0.2; done; exit 3'}}
    resources: {cpus: 0.1, mem: 32M}
    volumeMounts: [{name: orders, mountPath: orders}]
`;

interface SeenContainer {
  readonly containerId: string;
  readonly status: string;
  readonly endpoints?: readonly { readonly allocatedHostPort: number }[];
}

interface SeenPod {
  readonly instances: readonly { readonly id: string; readonly status: string; readonly containers: SeenContainer[] }[];
  readonly terminationHistory: readonly { readonly message: string }[];
}

let cluster: ServicesCluster;
const directory = mkdtempSync(join(tmpdir(), 'mesoctl-pods-'));

beforeAll(async () => {
  cluster = await startServicesCluster();
});

afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

test('a pod shares files, restarts as a whole when a container fails, and can be deleted', async () => {
  const { apis, logs, master } = cluster;
  const api = assertPresent(apis[0], 'there is a master');
  const app = (...args: string[]) => mesoctl(['app', ...args], { MESOCTL_MASTER: master.address });
  /** Waits until the given incarnation is stable and its `fill` container has finished. */
  const stable = (incarnation: number) =>
    until(
      `task ${incarnation} of the pod is stable`,
      async () => {
        const pod = (await (await requestApi(api, '/v2/pods/site::status')).json()) as SeenPod;
        const [instance] = pod.instances;
        const [fill, web, side] = instance?.containers ?? [];
        const isIt = fill?.status === 'TASK_FINISHED' && fill.containerId.endsWith(`.fill.${incarnation}`);
        if (!isIt || instance?.status !== 'STABLE') return undefined;
        return { pod, id: instance.id, port: web?.endpoints?.[0]?.allocatedHostPort, side: side?.containerId ?? '' };
      },
      { explain: logs },
    );

  const [file, orders] = [join(directory, 'site.yaml'), join(directory, 'orders')];
  mkdirSync(orders);
  // The pod's user needs search permission on the ancestors of its host path.
  chmodSync(directory, 0o711);
  writeFileSync(file, podOf(orders));
  await requestApi(api, '/v2/pods');
  expect(await app('deploy', file, '--detach')).toMatchObject({ status: 0 });
  const first = await stable(1);
  expect(await (await fetch(`http://127.0.0.1:${first.port}/page`)).text()).toBe('hello from fill\n');
  await until('the log of one container', async () => {
    const { stdout } = await app('logs', 'site', '--container', 'side');
    return stdout === `web has ${first.port}\n`;
  });
  const shown = JSON.parse((await app('show', 'site', '--json')).stdout);
  expect(schemaErrors('app-show', shown)).toEqual([]);
  expect(shown.instances[0].containers[1]).toMatchObject({ name: 'web', state: 'TASK_RUNNING', healthy: true });
  // A deployment of an unchanged pod waits for the end of its stability period, and then reports it.
  expect(await app('deploy', file)).toMatchObject({ status: 0 });
  expect((await app('deploy', file)).stderr).toBe('site: no changes.\n');

  writeFileSync(join(orders, first.side), '');
  const second = await stable(2);
  expect(second.id).toBe(first.id);
  expect(second.pod.terminationHistory).toMatchObject([{ message: 'container side: Command exited with status 3' }]);

  expect(await app('scale', 'site', '0')).toMatchObject({ status: 0 });
  expect(await app('delete', 'site')).toMatchObject({ status: 0 });
  expect(await (await requestApi(api, '/v2/pods/::status')).json()).toEqual([]);
});

test('an app, a pod and a job get the exact bytes, modes and owner of their secrets and files after a takeover', async () => {
  const {
    apis: [api = ''],
    logs,
    master,
  } = cluster;
  const out = join(directory, 'reports');
  mkdirSync(out);
  chmodSync(out, 0o777);
  chmodSync(directory, 0o755);
  const [password, key] = ['pä$$ "word"', 'line 1\nline 2\n'];
  await setSecret(cluster, 'shop/db', password);
  await setSecret(cluster, 'shop/key', key);
  const allBytes = Buffer.from(Array.from({ length: 256 }, (_, i) => i)).toString('base64');
  const env = { PASSWORD: { secret: 'shop/db' } };
  const files = {
    'tls/key': { secret: 'shop/key' },
    shared: { secret: 'shop/key', mode: '0440' },
    binary: { content: allBytes, encoding: 'base64' },
    empty: { content: '' },
  };
  const describeFiles = `for f in ${Object.keys(files).join(' ')}; do chmod u+w $f; echo $(stat -c '%a %U' $f) $(base64 -w0 $f); done`;
  const report = (name: string) =>
    `(echo "$PASSWORD"; ${describeFiles}) > ${out}/.${name}; mv ${out}/.${name} ${out}/${name}; sleep 1000`;
  const resources = { cpus: 0.1, mem: 32 };
  const common = { user: 'nobody', files };
  const definitions = [
    { id: 'app', instances: 0, cmd: report('app'), env, ...resources, ...common },
    {
      id: 'pod',
      instances: 0,
      environment: env,
      containers: [{ name: 'a', resources, exec: { command: { shell: report('pod') } } }],
      ...common,
    },
    { id: 'job', run: { cmd: report('job'), env, ...resources, ...common } },
  ];
  const file = join(directory, 'secrets.json');
  writeFileSync(file, JSON.stringify(definitions));
  const { status, stderr } = await mesoctl(['app', 'deploy', file], { MESOCTL_MASTER: master.address });
  expect(status, stderr).toBe(0);

  await killServices(master);
  await requestApi(api, '/v2/apps/app?force=true', { instances: 1 }, 'PUT');
  const pod = (await (await requestApi(api, '/v2/pods/pod')).json()) as object;
  await requestApi(api, '/v2/pods/pod?force=true', { ...pod, scaling: { instances: 1 } }, 'PUT');
  await requestApi(api, '/v1/jobs/job/runs', {});
  for (const { id } of definitions) {
    await until(`${id} has reported its files`, () => existsSync(join(out, id)), { explain: logs });
    expect(readFileSync(join(out, id), 'utf8').split('\n'), id).toEqual([
      password,
      `400 nobody ${btoa(key)}`,
      `440 nobody ${btoa(key)}`,
      `444 nobody ${allBytes}`,
      '444 nobody',
      '',
    ]);
  }
});
