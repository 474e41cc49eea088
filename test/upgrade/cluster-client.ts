/** A client of the public APIs of an open or a secured cluster. It uses no product code, so it works with every release. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import type { Access } from '../../src/client/index.js';
import type { Json } from '../harness/api.mjs';
import { type Cluster, cleanEnvironment, type Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

export interface Endpoint {
  readonly ip: string;
  readonly port: number;
}

export interface Credentials {
  readonly caFile: string;
  readonly tokenFile: string;
  /** Accepts a certificate of the CA that has expired, for a daemon whose clock is in the past. */
  readonly mayHaveExpired?: boolean;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

interface RequestOptions {
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly timeoutMs?: number;
}

export interface CommandOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly cwd?: string | undefined;
}

/** The account that `createAdmin` creates. */
export const ADMIN = 'admin';

const HANG_TIMEOUT_MS = 120_000;
/** Short, because a daemon that is being replaced may never respond and the callers poll. */
const POLL_TIMEOUT_MS = 10_000;

export class ClusterClient {
  /** `credentials` is undefined for an open cluster. */
  constructor(
    readonly cluster: Pick<Cluster, 'masters' | 'logs'>,
    readonly credentials?: Credentials,
  ) {}

  /** Creates the account `admin` through the admin socket of a secured cluster's master, and returns its client. */
  static async createAdmin(cluster: Cluster): Promise<ClusterClient> {
    const anonymous = new ClusterClient(cluster);
    const caFile = join(cluster.master.workDir, 'security/ca.pem');
    const tokenFile = join(cluster.scratchDir, 'admin.token');
    writeFileSync(tokenFile, '', { mode: 0o600 });
    const admin = new ClusterClient(cluster, { caFile, tokenFile });
    const { binPath, workDir } = await admin.leader();
    const env = { MESOCTL_ADMIN_SOCKET: join(workDir, 'security/admin.sock') };
    writeFileSync(tokenFile, await anonymous.run(binPath, ['user', 'create', ADMIN, '--level', 'admin'], { env }));
    return admin;
  }

  /** The masters in the form of `--master`. */
  get addresses(): string {
    return this.cluster.masters.map(({ address }) => address).join(',');
  }

  /** The credentials in the form that the SDK takes. */
  get access(): Access | undefined {
    if (this.credentials === undefined) return undefined;
    const token = readFileSync(this.credentials.tokenFile, 'utf8').trim();
    const authorities = [readFileSync(this.credentials.caFile, 'utf8')];
    return { authorities, authorization: () => (token === '' ? undefined : `Bearer ${token}`) };
  }

  /** Rejects if the connection fails or the timeout passes. */
  request({ ip, port }: Endpoint, method: string, path: string, options: RequestOptions = {}): Promise<HttpResponse> {
    const { access } = this;
    const { body, timeoutMs = HANG_TIMEOUT_MS } = options;
    const authorization = access?.authorization?.();
    const headers = {
      ...(body !== undefined && { 'Content-Type': 'application/json', Accept: 'application/json' }),
      ...(authorization !== undefined && { Authorization: authorization }),
      ...options.headers,
    };
    const target = { host: ip, port, method, path, headers, agent: false, signal: AbortSignal.timeout(timeoutMs) };
    return new Promise((resolve, reject) => {
      // Nodes are identified by the cluster's CA and not by their host names.
      const sent =
        access === undefined
          ? httpRequest(target)
          : httpsRequest({
              ...target,
              ca: access.authorities?.join(''),
              checkServerIdentity: () => undefined,
              rejectUnauthorized: !this.credentials?.mayHaveExpired,
            });
      sent.on('error', reject);
      sent.on('response', (response) => {
        const { authorizationError } = response.socket as TLSSocket;
        if (authorizationError && String(authorizationError) !== 'CERT_HAS_EXPIRED')
          reject(new Error(`Cannot verify ${ip}:${port}: ${authorizationError}`));
        const { headers, statusCode: status = 0 } = response;
        response.setEncoding('utf8');
        response.toArray().then((chunks) => resolve({ status, headers, text: chunks.join('') }), reject);
      });
      sent.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  /** Returns the parsed response, or undefined if it is empty. Rejects unless the status is 2xx. */
  async json(endpoint: Endpoint, method: string, path: string, options: RequestOptions = {}): Promise<Json> {
    const { status, text } = await this.request(endpoint, method, path, options);
    if (status < 200 || status >= 300)
      throw Object.assign(new Error(`${method} ${path} returned ${status}: ${text}`), { status });
    // The operator API writes an unlimited resource as a bare Infinity, which JSON.parse rejects.
    return text === '' ? undefined : JSON.parse(text.replaceAll('"value":Infinity', '"value":1e999'));
  }

  /** Sends a call of the Mesos operator API and returns the part of the response that has the call's name. */
  async call(daemon: Endpoint, type: string, payload?: Json): Promise<Json> {
    const name = type.toLowerCase();
    return (await this.json(daemon, 'POST', '/api/v1', { body: { type, [name]: payload } }))?.[name];
  }

  /** Sends a call of the extension API and returns the whole response. */
  callExtension(daemon: Endpoint, type: string, payload?: Json): Promise<Json> {
    return this.json(daemon, 'POST', '/api/mesoctl/v1', { body: { type, [type.toLowerCase()]: payload } });
  }

  async findLeader(): Promise<Daemon | undefined> {
    const { masters } = this.cluster;
    const responses = await Promise.all(
      masters.map((master) =>
        this.json(master, 'GET', '/leader', { timeoutMs: POLL_TIMEOUT_MS }).catch(() => undefined),
      ),
    );
    return masters.find((_, index) => responses[index]?.self === true);
  }

  leader(): Promise<Daemon> {
    return this.until('a master leads', () => this.findLeader());
  }

  /** Returns the endpoint of the process that schedules apps and jobs. Rejects while there is none. */
  async findServices(): Promise<Endpoint> {
    const name = { namespace: 'services', name: 'scheduler' };
    const { lease } = await this.callExtension(await this.leader(), 'LEASE_GET', name);
    const port = /:(\d+)$/.exec(lease?.value ?? '')?.[1];
    if (port === undefined) throw new Error('No process holds the lease of the services scheduler');
    return { ip: '127.0.0.1', port: Number(port) };
  }

  /** Sends a request to the Marathon, Metronome or /mesoctl/v1 API. */
  async services(method: string, path: string, body?: unknown, headers?: RequestOptions['headers']): Promise<Json> {
    return this.json(await this.findServices(), method, path, { body, headers });
  }

  async untilServicesRespond(): Promise<void> {
    await this.until('the services respond', () => this.services('GET', '/v2/info'));
  }

  /** Polls `probe`. An error that it throws means "not yet", and is reported with the daemons' logs at the deadline. */
  until<T>(what: string, probe: () => Promise<T | undefined | false> | T | undefined | false): Promise<T> {
    let lastError: unknown = '';
    const poll = async () => {
      try {
        return await probe();
      } catch (error) {
        lastError = error;
        return undefined;
      }
    };
    const explain = () => `${lastError}\n${this.cluster.logs()}`;
    return until<T>(what, poll, { deadlineMs: HANG_TIMEOUT_MS, pollMs: 300, explain });
  }

  /** Runs a command of the build at `binPath` against this cluster and returns its stdout. */
  run(binPath: string, args: readonly string[], { cwd, env, stdin }: CommandOptions = {}): Promise<string> {
    const { caFile, tokenFile } = this.credentials ?? {};
    const login: CommandOptions['env'] =
      caFile && tokenFile ? { MESOCTL_CA_FILE: caFile, MESOCTL_TOKEN_FILE: tokenFile } : {};
    return runCommand(binPath, args, {
      env: { MESOCTL_MASTER: this.addresses, ...login, ...env },
      stdin: stdin ?? '',
      cwd,
    }).catch((error: Error) => Promise.reject(new Error(`${error.message}\n${this.cluster.logs()}`)));
  }
}

/** Runs a command of the build at `binPath` and returns its stdout. */
export function runCommand(binPath: string, args: readonly string[], options: CommandOptions = {}): Promise<string> {
  const settings = { cwd: options.cwd, env: cleanEnvironment(options.env), timeout: HANG_TIMEOUT_MS };
  return new Promise((resolve, reject) => {
    const child = execFile(process.execPath, [binPath, ...args], settings, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${binPath} ${args.join(' ')} exited with ${error.code ?? error.signal}\n${stderr}`));
    });
    child.stdin?.on('error', () => undefined).end(options.stdin);
  });
}
