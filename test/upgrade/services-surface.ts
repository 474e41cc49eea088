/** The surface of the services: routes with their methods, the JSON keys of documents and events, and metrics. */
import { get } from 'node:http';
import { LATENCY_BOUNDS_MS } from '../../src/services/records/traffic.js';
import type { Json } from '../harness/api.mjs';
import type { ClusterClient, Endpoint } from './cluster-client.js';
import { deployFullDefinitions } from './full-definitions.js';
import { readPrometheusFamilies, readRoute, uniqueKeysOf } from './route-surface.js';
import { ServicesWorkload } from './services-workload.js';
import type { Surface } from './written-surface.js';

const EMBED_APP = ['tasks', 'counts', 'deployments', 'readiness', 'lastTaskFailure', 'taskStats'];
const EMBED_JOB = ['activeRuns', 'schedules', 'history', 'historySummary'];
const embed = (names: readonly string[], prefix = '') => names.map((name) => `embed=${prefix}${name}`).join('&');

/** One example for each pattern in the route tables of src/services/http. Words in capitals are replaced by ids. */
export const SERVICES_PATHS: readonly string[] = [
  ...['/', '/ping', '/metrics', '/metrics/prometheus', '/service/marathon/v2/info', '/service/metronome/v1/jobs'],
  ...[
    '/v2/apps',
    `/v2/apps?${embed(EMBED_APP, 'apps.')}`,
    '/v2/apps/shop/*',
    '/v2/apps/shop/web',
    '/v2/apps/shop/web/restart',
  ],
  ...[
    '/v2/apps/shop/web/tasks',
    '/v2/apps/shop/web/tasks/TASK',
    '/v2/apps/shop/web/versions',
    '/v2/apps/shop/web/versions/APP_VERSION',
  ],
  ...[
    '/v2/groups',
    '/v2/groups/shop',
    '/v2/groups/shop/apps',
    '/v2/groups/shop/versions',
    '/v2/groups/shop/versions/APP_VERSION',
  ],
  ...[
    '/v2/pods',
    '/v2/pods/::status',
    '/v2/pods/full/pod',
    '/v2/pods/shop/site::status',
    '/v2/pods/shop/site::versions',
  ],
  ...[
    '/v2/pods/shop/site::versions/POD_VERSION',
    '/v2/pods/shop/site::instances',
    '/v2/pods/shop/site::instances/INSTANCE',
  ],
  ...[
    '/v2/tasks',
    '/v2/tasks/delete',
    '/v2/deployments',
    '/v2/deployments/DEPLOYMENT',
    '/v2/queue',
    '/v2/queue/shop/web/delay',
  ],
  ...['/v2/info', '/v2/leader'],
  ...[
    '/v1/jobs',
    `/v1/jobs?${embed(EMBED_JOB)}`,
    '/v1/jobs/full',
    '/v1/jobs/report/schedules',
    '/v1/jobs/report/schedules/yearly',
  ],
  ...[
    '/v1/jobs/report/runs',
    '/v1/jobs/report/runs/RUN',
    '/v1/jobs/report/runs/RUN/actions/stop',
    '/v1/jobs/report/runs/RUN/action/stop',
  ],
  ...['/v1/queue', '/v0/scheduled-jobs', '/v0/scheduled-jobs/report'],
  ...[
    '/mesoctl/v1/apps',
    '/mesoctl/v1/apps?first=1',
    '/mesoctl/v1/apps/shop/web',
    '/mesoctl/v1/apps/shop/db',
    '/mesoctl/v1/apps/shop/site',
  ],
  ...['/mesoctl/v1/histories/shop/web', '/mesoctl/v1/rollouts/shop/web', '/mesoctl/v1/jobs', '/mesoctl/v1/jobs/report'],
  ...[
    '/mesoctl/v1/jobs/report/runs',
    '/mesoctl/v1/jobs/report/runs/RUN/retry',
    '/mesoctl/v1/jobs/report/suspend',
    '/mesoctl/v1/jobs/report/resume',
  ],
  ...[
    'apps/full/routed',
    'apps/full/secrets',
    'apps/full/all-agents',
    'evacuations/AGENT',
    'volumes',
    'volumes/reservations/shop/db',
    'volumes/imports/shop/db',
    'volumes/orphans/AGENT/INSTANCE',
    'problems?overview',
    'routes',
    'secret-uses',
    'image-uses',
    'needs',
    'volumes/pauses/shop/db',
    'volumes/sizes/shop/db',
    'volumes/restores',
    'routes/reports',
    'ingresses/edge-1',
    'problems?overview&projects&agents',
    'queue?all=true',
    'defaults',
    'features',
    'features/used',
    'queue',
    'jobs/array',
    'jobs/array/runs/ARRAY_RUN/members',
    'jobs/array/priority',
    'dry-run/apps',
    'dry-run/jobs/report',
  ].map((path) => `/mesoctl/v1/${path}`),
  // written-surface.ts reads all operations and fields of this API from its OpenAPI document.
  ...['info', 'projects', 'apps/shop/db', 'jobs/report', 'runs', 'volumes', 'plan', 'apply', 'actions'].map(
    (path) => `/mesoctl/v2/${path}`,
  ),
];
const EVENT_STREAMS = ['/v2/events', '/mesoctl/v1/events'];

/** Deploys apps, pods and jobs in many states. Returns a function that reads the surface; the cluster's shutdown closes its streams. */
export async function prepareServices(
  client: ClusterClient,
  paths: readonly string[],
): Promise<() => Promise<Surface>> {
  await client.untilServicesRespond();
  const endpoint = await client.findServices();
  const streams = await Promise.all(EVENT_STREAMS.map((path) => openStream(endpoint, path)));
  await deployFullDefinitions(client);
  await ServicesWorkload.deploy(client);
  const responses = await deployFailures(client);
  const readNames = await openStream(endpoint, '/mesoctl/v1/names');
  const ids = await readIds(client);
  return async () => {
    const surface: Record<string, readonly string[]> = { ...responses, ...(await reportRequests(client)) };
    for (const path of paths) {
      const example = path.replace(/\b[A-Z_]{3,}\b/, (word) => ids[word] ?? word);
      surface[`${path} of the services`] = await readRoute(client, endpoint, example);
    }
    for (const [index, read] of streams.entries())
      surface[`${EVENT_STREAMS[index]} of the services`] = eventKeys(read());
    surface['/mesoctl/v1/names of the services'] = uniqueKeysOf(
      completeLines(readNames()).map((line) => JSON.parse(line)),
    );
    surface['Prometheus metrics of the services'] = await readPrometheusFamilies(
      client,
      endpoint,
      '/metrics/prometheus',
    );
    return surface;
  };
}

/** Adds an app that fails, an app that fits on no agent, and job runs that succeed, fail and wait. Returns the keys of the responses. */
async function deployFailures(client: ClusterClient): Promise<Surface> {
  const responses: Record<string, readonly string[]> = {};
  const send = async (method: string, path: string, body: Json) => {
    responses[`response to ${method} ${path} of the services`] = uniqueKeysOf(
      await client.services(method, path, body),
    );
  };
  const small = { cpus: 0.1, mem: 32, user: (await client.services('GET', '/v2/apps/shop/web')).app.user };
  await send('POST', '/v2/apps', {
    ...small,
    id: '/failing',
    cmd: 'exit 1',
    backoffSeconds: 3000,
    maxLaunchDelaySeconds: 3000,
  });
  await send('PUT', '/v2/apps/too-large', { cmd: 'true', cpus: 1000 });
  const healthChecks = [{ protocol: 'COMMAND', command: { value: 'true' }, delaySeconds: 0 }];
  await send('PUT', '/v2/groups/checked', { apps: [{ ...small, id: 'app', cmd: 'exec sleep 100000', healthChecks }] });
  await send('POST', '/v1/jobs', { id: 'succeeding', run: { ...small, cmd: 'true' } });
  await send('POST', '/v1/jobs/succeeding/runs', {});
  await send('PUT', '/mesoctl/v1/jobs/failing', { id: 'failing', run: { ...small, cmd: 'exit 3' } });
  await send('POST', '/mesoctl/v1/jobs/failing/runs', { env: { MODE: 'slow' } });
  await client.services('PUT', '/mesoctl/v1/jobs/array', {
    id: 'array',
    run: { ...small, cmd: 'exit 3', array: '0-1' },
  });
  await client.services('POST', '/mesoctl/v1/jobs/array/runs', {});
  await send('POST', '/v0/scheduled-jobs', { id: 'too-large', run: { cmd: 'true', cpus: 1000 } });
  await send('POST', '/v1/jobs/too-large/runs', {});
  await client.until('the apps and job runs reach their states', async () => {
    const [{ apps }, { jobs }] = [
      await client.services('GET', '/mesoctl/v1/apps'),
      await client.services('GET', '/mesoctl/v1/jobs'),
    ];
    const states = [
      ...apps.map(({ id, state }: Json) => `${id} ${state}`),
      ...jobs.map(({ spec, runs }: Json) => `${spec.id} ${runs[0]?.state}`),
    ];
    const hasFailure = apps.some(({ lastFailure }: Json) => lastFailure !== undefined);
    return (
      hasFailure &&
      ['/checked/app running', 'succeeding succeeded', 'failing failed', 'array failed'].every((state) =>
        states.includes(state),
      )
    );
  });
  return responses;
}

/** Reports requests as an ingress does, so that the documents and metrics have their counts. Releases before 0.4.0 have none. */
async function reportRequests(client: ClusterClient): Promise<Surface> {
  const path = '/mesoctl/v1/routes/reports';
  if ((await readRoute(client, await client.findServices(), path)).length === 0) return {};
  const { routes } = await client.services('GET', '/mesoctl/v1/routes');
  const latency = [10, ...LATENCY_BOUNDS_MS.map(() => 0)];
  const samples = routes.map(({ app, key }: Json) => ({ app, route: key, requests: 10, failures: 0, latency }));
  const response = await client.services('POST', path, { ingress: 'edge-1', samples });
  return { [`response to POST ${path} of the services`]: uniqueKeysOf(response) };
}

async function readIds(client: ClusterClient): Promise<Readonly<Record<string, string>>> {
  const [app, pod, job, array] = await Promise.all(
    ['apps/shop/web', 'apps/shop/site', 'jobs/report', 'jobs/array'].map((path) =>
      client.services('GET', `/mesoctl/v1/${path}`),
    ),
  );
  return {
    APP_VERSION: app.version,
    POD_VERSION: pod.version,
    RUN: job.runs[0].id,
    ARRAY_RUN: array.runs[0].id,
    AGENT: app.instances[0].place.agentId,
  };
}

/** Returns a function that returns all text received so far. */
function openStream({ ip, port }: Endpoint, path: string): Promise<() => string> {
  return new Promise((resolve, reject) => {
    get({ host: ip, port, path, agent: false, headers: { Accept: 'text/event-stream' } }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('error', reject);
      response.on('data', (chunk) => {
        text += chunk;
      });
      resolve(() => text);
    }).on('error', reject);
  });
}

function completeLines(text: string): readonly string[] {
  return text
    .split('\n')
    .slice(0, -1)
    .filter((line) => line.trim() !== '');
}

/** Returns each event type with the top-level keys of its data. Nested apps and tasks have the keys of their own documents. */
function eventKeys(text: string): readonly string[] {
  const events = [...text.matchAll(/^event: (.+?)\r?\ndata: (.+?)\r?\n/gm)];
  const keys = events.flatMap(([, type, data = '']) => Object.keys(JSON.parse(data)).map((key) => `${type}.${key}`));
  return [...new Set(keys)].sort();
}
