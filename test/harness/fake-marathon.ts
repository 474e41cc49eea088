/**
 * A read-only fake of Marathon and Metronome. It lists one app of every kind, in the formats of Marathon 1.4 and 1.11.
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

const SMALL = { cmd: 'sleep 1000', cpus: 0.01, mem: 16, instances: 1 };
/** The status fields that Marathon reports for every app. */
const STATUS_FIELDS = {
  tasksStaged: 0,
  tasksRunning: 1,
  tasksHealthy: 0,
  tasksUnhealthy: 0,
  deployments: [],
  version: '2021-03-04T05:06:07.890Z',
  versionInfo: { lastScalingAt: '2021-03-04T05:06:07.890Z', lastConfigChangeAt: '2021-03-04T05:06:07.890Z' },
};
const app = (id: string, more: object = {}) => ({ id, ...SMALL, ...STATUS_FIELDS, ...more });

const nginx = { image: 'nginx:1.25', forcePullImage: false, privileged: false, parameters: [] };
const mapping = { containerPort: 80, hostPort: 0, servicePort: 10_020, protocol: 'tcp', name: 'http', labels: {} };
const volume = (id: string, one: object) =>
  app(id, { instances: 0, container: { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', ...one }] } });
const checked = (id: string, check: object) =>
  app(id, { instances: 0, portDefinitions: [{ port: 0, name: 'http', protocol: 'tcp' }], healthChecks: [check] });

const GROUPS = {
  id: '/',
  apps: [
    app('/host', { networks: [{ mode: 'host' }], portDefinitions: [{ port: 10_010, name: 'http', protocol: 'tcp' }] }),
    app('/files', { instances: 0, fetch: [{ uri: 'http://files.lan/a.tgz', extract: true }] }),
    // The format of Marathon 1.4, which has both old and new keys.
    app('/old', {
      instances: 0,
      args: null,
      user: null,
      uris: ['http://files.lan/a.tgz'],
      fetch: [{ uri: 'http://files.lan/a.tgz', extract: true, executable: false, cache: false }],
      ports: [10_021],
      portDefinitions: [{ port: 10_021, protocol: 'tcp', labels: {} }],
      ipAddress: null,
      residency: null,
      storeUrls: ['http://store.lan/x'],
      container: {
        type: 'DOCKER',
        volumes: [],
        docker: { ...nginx, network: 'BRIDGE', portMappings: [{ ...mapping, servicePort: 10_021 }] },
      },
    }),
  ],
  pods: [
    {
      id: '/pod',
      spec: {
        id: '/pod',
        containers: [{ name: 'a', exec: { command: { shell: 'sleep 1000' } }, resources: { cpus: 0.1, mem: 32 } }],
      },
      status: 'STABLE',
      instances: [],
    },
  ],
  dependencies: [],
  groups: [
    {
      id: '/net',
      apps: [
        app('/net/bridge', {
          instances: 0,
          networks: [{ mode: 'container/bridge' }],
          container: { type: 'DOCKER', docker: nginx, volumes: [], portMappings: [mapping] },
        }),
        app('/net/own', {
          instances: 0,
          networks: [{ mode: 'container', name: 'dcos' }],
          container: { type: 'MESOS', docker: nginx, volumes: [], portMappings: [{ ...mapping, servicePort: 10_022 }] },
        }),
        app('/net/engine', {
          instances: 0,
          container: { type: 'DOCKER', docker: { ...nginx, privileged: true }, volumes: [] },
        }),
      ],
      groups: [],
      dependencies: ['/host'],
    },
    {
      id: '/volumes',
      apps: [
        volume('/volumes/machine', { hostPath: '/srv' }),
        volume('/volumes/kept', { persistent: { size: 10 } }),
        volume('/volumes/driver', { external: { name: 'v', provider: 'dvdi', options: { 'dvdi/driver': 'rexray' } } }),
        volume('/volumes/csi', { external: { name: 'v', provider: 'csi', options: { pluginName: 'x' } } }),
        { ...volume('/volumes/secret', { secret: 'key' }), secrets: { key: { source: '/volumes/key' } } },
      ],
      groups: [],
      dependencies: [],
    },
    {
      id: '/checks',
      apps: [
        checked('/checks/http', { protocol: 'HTTP', path: '/', portIndex: 0 }),
        checked('/checks/https', { protocol: 'HTTPS', path: '/', portIndex: 0 }),
        checked('/checks/tcp', { protocol: 'TCP', portIndex: 0 }),
        checked('/checks/command', { protocol: 'COMMAND', command: { value: 'true' } }),
        checked('/checks/by-agent', { protocol: 'MESOS_HTTP', path: '/', portIndex: 0 }),
      ],
      groups: [],
      dependencies: [],
    },
    {
      id: '/team',
      enforceRole: true,
      apps: [
        app('/team/racks', {
          instances: 0,
          role: 'team',
          constraints: [
            ['rack', 'GROUP_BY', '2'],
            ['hostname', 'UNIQUE'],
          ],
        }),
        app('/team/needs', { instances: 0, role: 'team', dependencies: ['/team/racks'] }),
        app('/team/secret', { role: 'team', env: { KEY: { secret: 'k' } }, secrets: { k: { source: '/k' } } }),
      ],
      groups: [],
      dependencies: [],
    },
  ],
};

const JOBS = [
  {
    id: 'report',
    description: 'nightly',
    labels: {},
    run: { cmd: './report', cpus: 0.1, mem: 32, disk: 0, maxLaunchDelay: 3600, restart: { policy: 'NEVER' } },
    schedules: [
      { id: 'night', cron: '0 2 * * *', timezone: 'Europe/Berlin', concurrencyPolicy: 'ALLOW', enabled: true },
    ],
    activeRuns: [],
  },
];

export interface FakeMarathon {
  readonly url: string;
  /** Method and path of each request. */
  readonly asked: readonly string[];
  close(): Promise<void>;
}

/** Starts the fake server. `login` is the USER:PASSWORD that it requires. */
export async function startFakeMarathon(login: string): Promise<FakeMarathon> {
  const asked: string[] = [];
  const server = createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    const wanted = `Basic ${Buffer.from(login).toString('base64')}`;
    const path = (request.url ?? '').replace(/\?.*$/, '');
    const body = path === '/v2/groups' ? GROUPS : path === '/v1/jobs' ? JOBS : undefined;
    // Metronome refuses an unknown `embed` value.
    if (path === '/v1/jobs' && /embed=(?!schedules|activeRuns|history)/.test(request.url ?? '')) {
      response.writeHead(400).end();
      return;
    }
    const status = request.headers.authorization !== wanted ? 401 : body === undefined ? 404 : 200;
    response.writeHead(status, { 'Content-Type': 'application/json' });
    response.end(JSON.stringify(status === 200 ? body : { message: 'no' }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    asked,
    close: () =>
      new Promise((resolve) => {
        server.closeAllConnections();
        server.close(() => resolve());
      }),
  };
}
