/** Starts clusters with services and queries them as a Marathon client does. */
import { readdirSync, readFileSync } from 'node:fs';
import { OperatorClient } from '../../src/client/operator-client.js';
import { type Cluster, type Daemon, freePorts, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

/** The interval for polling the HTTP API, in ms. A shorter one costs more CPU time than the work that is awaited. */
export const API_POLL = { pollMs: 100 };

export interface ServicesCluster extends Cluster {
  /** The services API URL of each master, in the order of `masters`. */
  readonly apis: readonly string[];
}

/** Starts a cluster whose masters run services, each API on its own port. */
export async function startServicesCluster({
  agents = 1,
  masterArgs = [],
  masters,
}: {
  readonly agents?: number;
  readonly masterArgs?: readonly string[];
  readonly masters?: number;
} = {}): Promise<ServicesCluster> {
  // With a single master, the API keeps its port across restarts.
  const port = masters === undefined ? (await freePorts(1))[0] : 0;
  const args = ['--services', '--services-port', String(port), ...masterArgs];
  const cluster = await startCluster({ agents, masters, master: { args } });
  const apis = await Promise.all(cluster.masters.map((master) => waitForServicesApi(master)));
  return Object.assign(cluster, { apis });
}

/**
 * Waits for the master's services API and returns the URL that was logged last, because the port can change on restart.
 */
export function waitForServicesApi(master: Daemon): Promise<string> {
  return until(`services beside ${master.name}`, () => lastApiOf(master), {
    explain: () => master.log(),
  });
}

export function lastApiOf(master: Daemon): string | undefined {
  return [...master.log().matchAll(/"url":"([^"]+)","msg":"services are ready"/g)].at(-1)?.[1];
}

export function waitForDnsPort(master: Daemon): Promise<number> {
  const find = () => [...master.log().matchAll(/"port":(\d+),"msg":"DNS is ready"/g)].at(-1)?.[1];
  return until(`DNS beside ${master.name}`, find, { explain: () => master.log() }).then(Number);
}

/** Returns the pid of the master's services subprocess, or undefined if none is running. */
export function servicesPid({ pid }: Pick<Daemon, 'pid'>): number | undefined {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .find((each) => parentOf(each) === pid && textOf(each, 'cmdline').startsWith('mesoctl-services'));
}

export function waitForServicesPid(master: Pick<Daemon, 'pid'>): Promise<number> {
  return until('the services process runs', () => servicesPid(master), API_POLL);
}

/** Kills the services process of a master and waits until the master has started another. */
export async function killServices(master: Pick<Daemon, 'pid'>): Promise<void> {
  const killed = await waitForServicesPid(master);
  process.kill(killed, 'SIGKILL');
  await until('another services process runs', () => ![undefined, killed].includes(servicesPid(master)), API_POLL);
}

/** Resolves with the API URL that `mesoctl services start` logs. */
export function apiOfCommand(run: { readonly stderr: string }): Promise<string> {
  const find = () => /"url":"([^"]+)","msg":"services are ready"/.exec(run.stderr)?.[1];
  return until('services are ready', find, { explain: () => run.stderr });
}

/** The status and the start of the body with which the API rejects the role "hr" when masters have `--roles web`. */
export function unlistedRoleError(id: string): string {
  return `422 {"message":"${id} has role hr, which the masters do not allow: use one of *, web, or add hr to --roles on all masters"`;
}

function parentOf(pid: number): number | undefined {
  const stat = textOf(pid, 'stat');
  return stat === '' ? undefined : Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]);
}

function textOf(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

export interface ReportedTask {
  readonly id: string;
  readonly state: string;
  readonly ports: readonly number[];
}

export interface ReportedApp {
  readonly tasksRunning: number;
  readonly tasks: readonly ReportedTask[];
  readonly deployments: readonly unknown[];
}

/** Retries a request until the API responds with 2xx. Throws immediately on a client error. */
export async function requestApi(
  api: string,
  path: string,
  body?: unknown,
  method = body === undefined ? 'GET' : 'POST',
): Promise<Response> {
  return until(
    `${method} ${api}${path}`,
    async () => {
      // POST and DELETE get a long timeout, because the retry of a slow request would be rejected as a duplicate.
      // The timeout ends with the headers, because the caller reads the body and cannot retry.
      const timeout = new AbortController();
      const timer = setTimeout(() => timeout.abort(), method === 'POST' || method === 'DELETE' ? 40_000 : 5_000);
      const response = await fetch(`${api}${path}`, {
        method,
        ...(body === undefined ? {} : { body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } }),
        signal: timeout.signal,
      }).catch(() => undefined);
      clearTimeout(timer);
      if (response === undefined || response.status >= 500) return undefined;
      if (response.ok) return response;
      throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
    },
    API_POLL,
  );
}

/** Resolves when the services process of the master schedules, so that commands can use it. */
export async function waitForScheduler(master: Daemon): Promise<string> {
  const api = await waitForServicesApi(master);
  await (await requestApi(api, '/v2/apps')).arrayBuffer();
  return api;
}

export async function setSecret({ masters }: Cluster, name: string, value: string): Promise<void> {
  const operator = new OperatorClient({
    masters: masters.map(({ url }) => ({ host: new URL(url).hostname, port: Number(new URL(url).port) })),
  });
  await operator.setSecret({ name, value: Buffer.from(value) }).finally(() => operator.close());
}

export const SLEEP = { cmd: 'sleep 1000', cpus: 0.01, mem: 32 };

/** Resolves when `count` tasks of the app are running and it has no deployment in progress. */
export function running(api: string, id: string, count: number): Promise<ReportedApp> {
  return until(
    `${count} tasks of ${id}`,
    async () => {
      const { app } = (await (await requestApi(api, `/v2/apps${id}`)).json()) as { readonly app: ReportedApp };
      return app.tasksRunning === count && app.deployments.length === 0 ? app : undefined;
    },
    API_POLL,
  );
}

/**
 * Returns the app's sorted task ids. A scheduler failover must not change them; a new id means that a task restarted.
 */
export function idsOf({ tasks }: ReportedApp): readonly string[] {
  return tasks.map(({ id }) => id).sort();
}
