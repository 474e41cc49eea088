/**
 * A fake services API for view tests. It serves `/mesoctl/v1` and records change requests. Its sample apps cover every
 * app state.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { appFilter, compareApps } from '../../src/services/api/app-order.js';
import type { AppListPage, AppReport, JobReport, ProblemsReport } from '../../src/services/api/reports.js';
import { readApp } from '../../src/services/formats/marathon/read-app.js';
import { readJob } from '../../src/services/formats/metronome/read-job.js';
import { isSpecErrors } from '../../src/services/spec/spec-errors.js';

type Instance = NonNullable<AppReport['instances']>[number];

/** The response to a change of `shop/web` while a deployment locks it. */
export const LOCKED = {
  status: 409,
  body: {
    error: {
      code: 'REFUSED',
      message: 'shop/web is locked by deployment d-1',
      details: { reason: 'locked' },
      try: ['--force to replace that deployment'],
    },
  },
};

export class FakeServices {
  readonly apps = new Map<string, AppReport>();
  readonly jobs = new Map<string, JobReport>();
  problems: ProblemsReport = { total: 0, problems: [] };
  /** Further responses, by the end of the request's URL. */
  readonly responses = new Map<string, object>();
  /** The mutating requests so far, formatted like `POST /mesoctl/v2/runs {"job":"report"}`. */
  readonly changes: string[] = [];
  /** False imitates the scheduler of release 30911955, which has neither `/mesoctl/v2` nor a list of features. */
  hasNativeApi = true;
  /** If set, the error response to the next mutating request. */
  refusal: { readonly status: number; readonly body: object } | undefined;
  readonly #server = createServer((request, response) => void this.#answer(request, response));

  static async start(): Promise<FakeServices> {
    const services = new FakeServices();
    await new Promise<void>((resolve) => services.#server.listen(0, '127.0.0.1', resolve));
    return services;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url = '/' } = request;
    const chunks: Buffer[] = [];
    for await (const chunk of request as AsyncIterable<Buffer>) chunks.push(chunk);
    const say = (status: number, body: object) =>
      response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body));
    if (!this.hasNativeApi && url.startsWith('/mesoctl/v2/')) say(404, { message: 'No endpoint' });
    else if (method !== 'GET') {
      const { refusal } = this;
      this.refusal = undefined;
      this.changes.push(`${method} ${url} ${Buffer.concat(chunks).toString()}`.trim());
      say(refusal?.status ?? 200, refusal?.body ?? { deployment: 'd-1', version: '' });
    } else {
      const found = this.#find(decodeURIComponent(url));
      say(found === undefined ? 404 : 200, found ?? { message: 'There is nothing' });
    }
  }

  #first(query: URLSearchParams): AppListPage {
    const all = [...this.apps.values()];
    const fitting = all.filter(appFilter(query.get('text') ?? '')).sort(compareApps);
    return {
      apps: fitting.slice(0, Number(query.get('first'))).map(({ instances: _, ...report }) => report),
      total: all.length,
      complete: all.filter(({ ready, wanted }) => ready >= wanted).length,
      fitting: fitting.length,
    };
  }

  #find(path: string): object | undefined {
    for (const [end, response] of this.responses) if (path.endsWith(end)) return response;
    if (path === '/v2/info') return { frameworkId: 'F-services' };
    if (path.startsWith('/mesoctl/v1/apps?')) return this.#first(new URLSearchParams(path.split('?')[1]));
    if (path === '/mesoctl/v1/problems?overview&projects&agents') return this.problems;
    const app = this.apps.get(path.replace('/mesoctl/v1/histories', ''));
    if (app !== undefined)
      return {
        versions: app.versions.map((version, age) => ({
          ...version,
          spec: { ...app.spec, mem: app.spec.mem / 2 ** age },
        })),
      };
    if (path.split('?')[0] === '/mesoctl/v1/jobs') return { jobs: [...this.jobs.values()] };
    const [, kind, id = ''] = /^\/mesoctl\/v1\/(apps|jobs)\/?(.+)$/.exec(path) ?? [];
    return kind === 'apps' ? this.apps.get(`/${id}`) : this.jobs.get(id);
  }
}

const HOUR_MS = 3_600_000;

function appOf(json: { readonly id: string; readonly instances: number }, more: Partial<AppReport> = {}): AppReport {
  const spec = readApp({ cmd: './serve --port $PORT', cpus: 1, mem: 512, ...json }, { isPartial: false });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  const versions = [1, 26].map((hours) => ({
    version: new Date(Date.now() - hours * HOUR_MS).toISOString(),
    by: { principal: 'ann', message: 'more memory after three OOM kills' },
  }));
  return {
    id: spec.id,
    state: 'running',
    spec,
    version: versions[0]?.version ?? '',
    versions,
    wanted: spec.instances,
    ready: spec.instances,
    addresses: [],
    deployments: [],
    instances: Array.from({ length: spec.instances }, (_, index) => instanceOf(spec.id, index)),
    ...more,
  };
}

export function instanceOf(appId: string, index: number, more: Partial<Instance> = {}): Instance {
  const id = `${appId.slice(1).replaceAll('/', '_')}.instance-${String(index).padStart(8, '0')}`;
  return {
    id,
    appId,
    incarnation: 1,
    taskId: `${id}._app.1`,
    version: 'new',
    phase: 'running',
    phaseSince: Date.now() - HOUR_MS,
    isReady: true,
    health: [],
    place: {
      agentId: 'S1',
      host: 'node-017.example.org',
      values: {},
      ports: [31_000 + index],
      launchedAt: Date.now() - HOUR_MS,
    },
    ...more,
  };
}

/** Returns /shop/db with three members, in no order. db-1 leads, and db-2 has no task. */
export function membersReport(): AppReport {
  const id = '/shop/db';
  const app = appOf({ id, instances: 3 }, { state: 'degraded', ready: 2 });
  const leader = { protocol: 'HTTP', path: '/primary', portIndex: 0, intervalSeconds: 1 } as const;
  const instances = [
    instanceOf(id, 7, { member: 'db-1', isLeader: true }),
    instanceOf(id, 8, { member: 'db-2', phase: 'waiting', isReady: false, place: undefined }),
    instanceOf(id, 9, { member: 'db-0' }),
  ];
  return { ...app, spec: { ...app.spec, hasMembers: true, leader }, instances };
}

/**
 * Adds sample data: a waiting app, a deploying app, a failing app, two running apps, a failed job and a successful job.
 */
export function fillServices(services: FakeServices): void {
  const now = Date.now();
  const offers = {
    processed: 9,
    unused: 9,
    rejects: [{ reason: 'InsufficientMemory', declined: 9, processed: 9 }],
  } as const;
  const rolling = Array.from({ length: 12 }, (_, index) =>
    instanceOf(
      '/shop/web',
      index,
      index < 7 ? {} : index < 9 ? { phase: 'starting', isReady: false } : { version: 'old' },
    ),
  );
  const lastFailure = {
    appId: '/mail',
    taskId: 'mail.instance-1._app.3',
    host: 'node-003',
    state: 'TASK_FAILED',
    message: 'Command exited with status 3',
    version: '',
    at: now - 20_000,
  } as const;
  const apps = [
    appOf({ id: '/auth/login', instances: 3 }),
    appOf({ id: '/pay/ledger', instances: 2 }),
    appOf(
      { id: '/shop/search', instances: 8 },
      { state: 'waiting', ready: 5, wait: { count: 3, since: now - 60_000, delayLeftMs: 0, offers } },
    ),
    appOf(
      { id: '/shop/web', instances: 12 },
      {
        state: 'deploying',
        ready: 10,
        instances: rolling,
        deployments: ['d-1'],
        rollout: {
          appId: '/shop/web',
          deploymentId: 'd-1',
          from: 'old',
          to: 'new',
          instancesBefore: 12,
          state: 'rolling',
          progressAt: now,
        },
      },
    ),
    appOf(
      { id: '/mail', instances: 1 },
      {
        state: 'failing',
        ready: 0,
        instances: [],
        lastFailure,
        wait: { count: 1, since: now, delayLeftMs: 40_000, offers },
      },
    ),
  ];
  for (const app of apps) services.apps.set(app.id, app);
  for (const job of [jobOf('report', 'failed', 3), jobOf('clean', 'succeeded', 0)]) services.jobs.set(job.spec.id, job);
}

export function jobOf(id: string, state: 'failed' | 'succeeded', exitStatus: number): JobReport {
  const spec = readJob({
    id,
    run: { cmd: `./${id} --all`, cpus: 0.1, mem: 64, disk: 0 },
    schedules: [{ id: 'nightly', cron: '0 3 * * *', timezone: 'Europe/Berlin' }],
  });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  const endedAt = Date.now() - HOUR_MS;
  const run = {
    id: `${id}.20260102T030000Z`,
    jobId: id,
    dueAt: endedAt - 9_000,
    startedAt: endedAt - 8_000,
    endedAt,
    spec,
    state,
    attempt: 1,
    taskId: `${id}.20260102T030000Z.1`,
    exitStatus,
    place: instanceOf(id, 0).place,
  };
  return { spec, version: '1', nextDueAt: Date.now() + 9 * HOUR_MS, runs: [run] };
}
