/** Definitions of apps, pods and jobs that set every optional field the API accepts. They have no instances, so nothing runs. */
import type { ClusterClient } from './cluster-client.js';

const labels = { team: 'shop' };
const fetch = [{ uri: '/srv/site.tar', extract: false, executable: true, cache: true, destPath: 'site.tar' }];
const timing = { intervalSeconds: 11, timeoutSeconds: 7, delaySeconds: 3 };
const health = { ...timing, gracePeriodSeconds: 41, maxConsecutiveFailures: 5 };
const resourceLimits = { cpus: 'unlimited', mem: 512 };
const docker = {
  image: 'shop/web:1',
  forcePullImage: true,
  privileged: true,
  parameters: [{ key: 'init', value: 'true' }],
};
const linuxInfo = { seccomp: { unconfined: true }, ipcInfo: { mode: 'PRIVATE', shmSize: 16 } };
const persistent = { size: 100, type: 'mount', maxSize: 200, constraints: [['path', 'LIKE', '/mnt/.*']] };
const upgradeStrategy = { minimumHealthCapacity: 0.25, maximumOverCapacity: 0.75 };
const unreachableStrategy = { inactiveAfterSeconds: 61, expungeAfterSeconds: 122 };
const rollout = {
  canary: 2,
  autoPromote: true,
  minHealthySeconds: 31,
  deadlineSeconds: 601,
  onFailure: 'rollback',
  drainSeconds: 9,
};
const idle = { instances: 0, cpus: 0.2, mem: 48, disk: 8 };

const HOST_APP = {
  ...idle,
  id: '/full/host',
  cmd: './serve',
  gpus: 1,
  resourceLimits,
  user: 'www-data',
  env: { MODE: 'fast' },
  labels,
  role: 'shop',
  acceptedResourceRoles: ['shop', '*'],
  constraints: [
    ['hostname', 'UNIQUE'],
    ['rack', 'GROUP_BY', '2'],
  ],
  fetch,
  portDefinitions: [{ port: 10080, protocol: 'udp,tcp', name: 'http', labels }],
  requirePorts: true,
  healthChecks: [
    { ...health, protocol: 'HTTP', path: '/health', portIndex: 0, ignoreHttp1xx: true },
    { ...health, protocol: 'MESOS_TCP', port: 10080 },
  ],
  check: { ...timing, http: { portIndex: 0, path: '/check' } },
  readinessChecks: [
    {
      name: 'warm',
      protocol: 'HTTPS',
      path: '/ready',
      portName: 'http',
      intervalSeconds: 13,
      timeoutSeconds: 4,
      httpStatusCodesForReady: [200, 204],
      preserveLastResponse: true,
    },
  ],
  dependencies: ['/full/resident'],
  backoffSeconds: 2,
  backoffFactor: 1.5,
  maxLaunchDelaySeconds: 77,
  taskKillGracePeriodSeconds: 8,
  upgradeStrategy,
  killSelection: 'OLDEST_FIRST',
  unreachableStrategy,
  tty: true,
  rollout,
};

const DOCKER_APP = {
  ...idle,
  id: '/full/docker',
  args: ['serve', '--fast'],
  networks: [{ mode: 'container', name: 'overlay', labels }],
  container: {
    type: 'DOCKER',
    docker,
    volumes: [{ containerPath: '/logs', hostPath: '/var/log/shop', mode: 'RO' }],
    portMappings: [
      { containerPort: 80, hostPort: 0, servicePort: 10081, name: 'http', labels, networkNames: ['overlay'] },
    ],
  },
  healthChecks: [{ ...health, protocol: 'COMMAND', command: { value: 'true' } }],
};

const EXTERNAL_VOLUME_APP = {
  ...idle,
  id: '/full/external',
  cmd: './serve',
  container: {
    type: 'MESOS',
    linuxInfo,
    volumes: [
      {
        containerPath: 'orders',
        mode: 'RW',
        external: { name: 'orders', provider: 'dvdi', size: 2, shared: true, options: { 'dvdi/driver': 'ebs' } },
      },
    ],
  },
  check: { ...timing, exec: { command: { shell: 'true' } } },
};

const AUTOSCALED_APP = {
  id: '/full/with-autoscaling',
  cmd: './serve',
  instances: 0,
  autoscale: { min: 2, max: 6, cpu: 0.7 },
};

const ALL_AGENTS_APP = {
  id: '/full/all-agents',
  cmd: './ship',
  instances: 'all',
  constraints: [['rack', 'IS', 'none']],
};

const RESIDENT_APP = {
  ...idle,
  id: '/full/resident',
  cmd: './database',
  container: { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent }] },
  check: { ...timing, tcp: { port: 5432 } },
};

const BACKED_UP_APP = {
  ...RESIDENT_APP,
  id: '/full/with-backup',
  backup: { secret: 'shop/db', cron: '0 3 * * *', timezone: 'Europe/Berlin', keep: { daily: 7 }, max_pause: '20s' },
};

const POD = {
  id: '/full/pod',
  labels,
  user: 'www-data',
  environment: { MODE: 'fast' },
  networks: [{ mode: 'container', name: 'overlay', labels }],
  volumes: [{ name: 'pages' }, { name: 'logs', host: '/var/log/shop' }],
  scaling: { kind: 'fixed', instances: 0 },
  scheduling: {
    backoff: { backoff: 2, backoffFactor: 1.5, maxLaunchDelay: 77 },
    upgrade: upgradeStrategy,
    placement: { constraints: [{ fieldName: 'rack', operator: 'MAX_PER', value: '2' }], acceptedResourceRoles: ['*'] },
    killSelection: 'OLDEST_FIRST',
    unreachableStrategy,
  },
  executorResources: { cpus: 0.2, mem: 48, disk: 12 },
  dependencies: ['/full/resident'],
  rollout,
  containers: [
    {
      name: 'web',
      exec: { command: { argv: ['serve', '--fast'] }, overrideEntrypoint: true },
      resources: { cpus: 0.2, mem: 48, disk: 8, gpus: 1 },
      resourceLimits,
      endpoints: [
        { name: 'http', containerPort: 80, hostPort: 0, protocol: ['tcp', 'udp'], labels, networkNames: ['overlay'] },
      ],
      image: { kind: 'DOCKER', id: 'shop/web:1', forcePull: true, labels },
      environment: { PART: 'web' },
      user: 'nobody',
      healthCheck: { ...health, http: { endpoint: 'http', path: '/health', scheme: 'HTTPS' } },
      check: { ...timing, tcp: { endpoint: 'http' } },
      volumeMounts: [
        { name: 'pages', mountPath: '/pages', readOnly: true },
        { name: 'logs', mountPath: '/logs' },
      ],
      artifacts: fetch,
      labels,
      lifecycle: { killGracePeriodSeconds: 8 },
      tty: true,
      linuxInfo: { seccomp: { profileName: 'strict.json', unconfined: false } },
    },
    {
      name: 'clock',
      exec: { command: { shell: './clock' } },
      resources: { cpus: 0.1, mem: 32 },
      healthCheck: { ...health, exec: { command: { shell: 'true' } } },
    },
  ],
};

const RESIDENT_POD = {
  id: '/full/resident-pod',
  scaling: { kind: 'fixed', instances: 0 },
  legacySharedCgroups: true,
  volumes: [{ name: 'data', persistent }],
  containers: [
    {
      name: 'db',
      exec: { command: { shell: './database' } },
      resources: { cpus: 0.1, mem: 32 },
      volumeMounts: [{ name: 'data', mountPath: 'data' }],
    },
  ],
};

const JOB = {
  id: 'full',
  description: 'A job with every field',
  labels,
  run: {
    args: ['report', '--all'],
    cpus: 0.2,
    mem: 48,
    disk: 8,
    env: { MODE: 'fast' },
    artifacts: fetch,
    docker,
    volumes: [{ containerPath: '/logs', hostPath: '/var/log/shop', mode: 'RO' }],
    networks: [{ mode: 'container/bridge', labels }],
    placement: { constraints: [{ attribute: 'rack', operator: 'LIKE', value: 'r.*' }] },
    retries: 3,
    timeout: '2h',
    maxLaunchDelay: 77,
    taskKillGracePeriodSeconds: 8,
    user: 'www-data',
    role: 'shop',
  },
  schedules: [
    {
      id: 'nightly',
      cron: '0 2 * * *',
      timezone: 'Europe/Berlin',
      startingDeadlineSeconds: 901,
      concurrencyPolicy: 'REPLACE',
      enabled: false,
    },
  ],
};

const secrets = { pw: { source: 'shop/db@1' } };
const password = { secret: 'pw' };
const files = { 'tls.key': { secret: 'shop/tls.key', mode: '0440' }, logo: { content: 'AP8=', encoding: 'base64' } };
const secretVolumes = [{ containerPath: 'password', ...password }];

const SECRETS_APP = {
  ...idle,
  id: '/full/secrets',
  secrets,
  files,
  env: { PASSWORD: password },
  container: { type: 'MESOS', docker: { image: 'shop/web:1', pullConfig: password }, volumes: secretVolumes },
  rollout: { onSecretChange: 'none' },
};

const SECRETS_POD = {
  id: '/full/secrets-pod',
  instances: 0,
  secrets,
  files,
  environment: { PASSWORD: password },
  volumes: [{ name: 'password', ...password }],
  containers: [
    {
      name: 'web',
      resources: {},
      image: { id: 'shop/web:1', pullConfig: password },
      environment: { OWN: password },
      volumeMounts: [{ name: 'password', mountPath: 'password' }],
      files: { '/etc/site.conf': { content: 'listen 80' } },
    },
  ],
};

const SECRETS_JOB = {
  id: 'full-secrets',
  run: {
    image: 'shop/report:1',
    pull_secret: 'shop/registry',
    secrets,
    files,
    env: { PASSWORD: password },
    volumes: secretVolumes,
  },
};

const ROUTED_APP = {
  ...idle,
  id: '/full/routed',
  cmd: './serve',
  container: { type: 'MESOS', portMappings: [{ name: 'http', containerPort: 80 }] },
  routes: [
    { url: 'https://shop.example.com/admin', port: 'http', stripPath: true, middlewares: ['office-only'] },
    { listen: 9000, portIndex: 0 },
  ],
  scope: 'shop',
  aliases: ['shop_web'],
};

const SCOPED_JOB = {
  id: 'full-scope',
  run: {
    image: 'shop/migrate:1',
    scope: 'shop',
    resourceLimits,
    ulimits: { nofile: 64 },
    cap_add: ['CHOWN'],
    cap_drop: ['ALL'],
  },
};

const READ_ONLY_APP = {
  ...idle,
  // The overview has only the first twelve apps, so this id must sort after those that the releases recorded.
  id: '/full/with-read-only-root',
  imageSemantics: 'docker',
  container: {
    type: 'MESOS',
    docker: {
      image: 'shop/web:1',
      parameters: Object.entries({
        hostname: 'web-{instance}',
        'add-host': 'db:10.0.0.7',
        dns: '10.0.0.2',
        sysctl: 'kernel.msgmax=9000',
        'read-only': 'true',
        tmpfs: '/tmp:size=1048576',
      }).map(([key, value]) => ({ key, value })),
    },
  },
  files: { '/etc/conf.d': { directory: true } },
};

/** Sets the keys that only the native format has. */
const NATIVE_APP = {
  kind: 'app',
  name: 'full/with-native-keys',
  cmd: './serve',
  instances: 0,
  request_check: false,
  scope: 'native',
  reaches: ['shop'],
};

const RATE_LIMITED_APP = {
  kind: 'app',
  name: 'full/with-rate-limits',
  cmd: './serve',
  instances: 0,
  network: 'bridge',
  limits: { net_out: '100Mbit', net_in: '1Gbit', disk_read: '50M', disk_write: '20M', disk_iops: 500 },
};

const ownedFiles = { '/etc/site.conf': { content: 'listen 80', uid: 999, gid: 7, writable: true } };

/** Sets the keys of 0.4.0, in each kind that has them. */
const LEVEL_7_DOCUMENTS = [
  {
    kind: 'app',
    name: 'full/with-writable-files',
    image: 'shop/web:1',
    instances: 0,
    files: ownedFiles,
    image_check: { cmd: 'true', interval: '11s', timeout: '7s', failures: 5, grace: '41s', start_interval: '3s' },
    volumes: { '/data': '16M', '/logs': { host: '/var/log/shop' } },
    backup: { secret: 'shop/db', exclude: ['/var/log/shop'] },
  },
  {
    kind: 'pod',
    name: 'full/with-writable-files-pod',
    instances: 0,
    containers: { web: { image: 'shop/web:1', files: ownedFiles } },
  },
  {
    // It extends SCOPED_JOB, because another job would displace a recorded one from the twelve of the overview.
    kind: 'job',
    name: SCOPED_JOB.id,
    ...{ image: 'shop/migrate:1', scope: 'shop', limits: { cpus: 'unlimited', mem: '512M' } },
    ...{ ulimits: { nofile: 64 }, cap_add: ['CHOWN'], cap_drop: ['ALL'] },
    timeout: '2h',
    requeue: 6,
    files: ownedFiles,
    reaches: ['native'],
  },
];

const PRIORITY_APP = { ...idle, id: '/full/priority', cmd: './serve', priority: 70 };

const BATCH_JOBS = [
  {
    id: 'full-array',
    after: ['full'],
    suspended: true,
    run: { cmd: './render', array: '0-9%2', max_failures: 3, priority: 20, preemptible: true, wait: '12h' },
  },
  { id: 'full-start', run: { cmd: './report' }, schedule: { cron: '0 2 * * *', start: '2090-01-01T00:00:00Z' } },
  { id: 'full-gang', dependencies: [{ id: 'full' }], run: { cmd: './train', nodes: 2 } },
];

export const FULL_APPS = [
  HOST_APP,
  DOCKER_APP,
  EXTERNAL_VOLUME_APP,
  ALL_AGENTS_APP,
  RESIDENT_APP,
  SECRETS_APP,
  ROUTED_APP,
  READ_ONLY_APP,
  PRIORITY_APP,
  POD,
  RESIDENT_POD,
  SECRETS_POD,
];
const OUTPUT_JOB = { id: 'full-output', run: { cmd: 'report', workdir: '/srv', output: '%j.out', error: '%j.err' } };
export const FULL_JOBS = [JOB, SECRETS_JOB, SCOPED_JOB, OUTPUT_JOB, ...BATCH_JOBS];

export async function deployFullDefinitions(client: ClusterClient): Promise<void> {
  for (const app of [RESIDENT_APP, HOST_APP, DOCKER_APP, EXTERNAL_VOLUME_APP])
    await client.services('POST', '/v2/apps', app);
  for (const pod of [POD, RESIDENT_POD]) await client.services('POST', '/v2/pods', pod);
  await client.services('POST', '/v2/groups', { id: '/team', dependencies: ['/full'], enforceRole: true });
  await client.services('PUT', '/mesoctl/v1/jobs/full', JOB);
  // Fixtures are also recorded from releases that lack this route and these features.
  const { features } = await client
    .services('GET', '/mesoctl/v1/features')
    .catch((error: Error & { status?: number }) => {
      if (error.status !== 404) throw error;
      return { features: [] };
    });
  if (features.includes('backup')) await client.services('POST', '/v2/apps', BACKED_UP_APP);
  if (features.includes('autoscaling')) await client.services('POST', '/v2/apps', AUTOSCALED_APP);
  if (features.includes('instances: all')) await client.services('POST', '/v2/apps', ALL_AGENTS_APP);
  if (features.includes('scope')) {
    await client.services('POST', '/v2/apps', ROUTED_APP);
    await client.services('PUT', '/mesoctl/v1/jobs/full-scope', SCOPED_JOB);
  }
  if (features.includes('directories in files')) await client.services('POST', '/v2/apps', READ_ONLY_APP);
  if (features.includes('output')) await client.services('PUT', '/mesoctl/v1/jobs/full-output', OUTPUT_JOB);
  if (features.includes('project releases')) await deployNativeKeys(client);
  if (features.includes('uid or gid in files')) {
    const request = { documents: LEVEL_7_DOCUMENTS, skip_images: true, allow_missing_secrets: true };
    await client.services('POST', '/mesoctl/v2/apply', request);
  }
  if (features.includes('network or disk limits'))
    await client.services('POST', '/mesoctl/v2/apply', { documents: [RATE_LIMITED_APP] });
  if (features.includes('array')) {
    await client.services('POST', '/v2/apps', PRIORITY_APP);
    for (const job of BATCH_JOBS) await client.services('PUT', `/mesoctl/v1/jobs/${job.id}`, job);
  }
  if (!features.includes('secrets')) return;
  await client.services('POST', '/v2/apps', SECRETS_APP);
  await client.services('POST', '/v2/pods', SECRETS_POD);
  await client.services('PUT', '/mesoctl/v1/jobs/full-secrets', SECRETS_JOB);
}

/** `request_check` is no listed feature, so the scheduler's own schema shows whether its release has the key. */
async function deployNativeKeys(client: ClusterClient): Promise<void> {
  const schema = JSON.stringify(await client.services('GET', '/mesoctl/v2/openapi.json'));
  if (schema.includes('"request_check"'))
    await client.services('POST', '/mesoctl/v2/apply', { documents: [NATIVE_APP] });
}
