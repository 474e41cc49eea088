/**
 * A secured cluster of real daemons on loopback, with access as any principal. It creates the first account with the
 * rights of root on a master.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Access, bearer, OperatorClient } from '../../src/client/index.js';
import { writeSecurityFile } from '../../src/daemon/auth/nodes/security-file.js';
import { startHttpRequest } from '../../src/net/dial.js';
import type { Caller } from '../../src/security/caller.js';
import type { NodeRole } from '../../src/security/identity.js';
import { issueTicket, MASTERS_AUDIENCE } from '../../src/security/tickets/tickets.js';
import type * as api from '../../src/wire/gen/mesoctl-api.js';
import type { SetUser } from '../../src/wire/gen/mesoctl-security.js';
import { type Cluster, type Daemon, type DaemonOptions, startCluster } from './cluster.mjs';
import { newAuthority } from './identities.js';
import { until } from './process.mjs';

/**
 * The total timeout for trying all masters. On a busy machine a TLS handshake can exceed the client's default of 1.5 s.
 */
const CONNECT_TIMEOUT_MS = 15_000;

export interface SecuredClusterOptions {
  /** The number of masters. Undefined starts a single master without peers. */
  readonly masters?: number;
  readonly masterArgs?: readonly string[];
  readonly agents?: number;
  readonly agentArgs?: readonly string[];
  readonly resources?: string;
  /** Which build all daemons run, and how they are started. */
  readonly daemon?: Pick<DaemonOptions, 'binPath' | 'launcher'>;
}

export class SecuredCluster {
  readonly #operators: OperatorClient[] = [];

  private constructor(
    readonly daemons: Cluster,
    /** The file with the agents' join token, for --token-file. */
    readonly tokenFile: string,
  ) {}

  static async start(options: SecuredClusterOptions = {}) {
    const { agentArgs = [], agents = 1, daemon, masterArgs = [], masters, resources } = options;
    const args = ['--security', 'required', '--filter-gpu-resources=false', ...masterArgs];
    const daemons = await (masters === undefined
      ? startCluster({ agents: 0, master: { ...daemon, args }, agent: daemon })
      : bootstrapMasters(masters, args, daemon));
    const cluster = new SecuredCluster(daemons, join(daemons.scratchDir, 'join-token'));
    try {
      // On a busy machine an election can take longer than the client's timeout.
      if (masters !== undefined)
        await until('a leader is elected', () => cluster.administer({ type: 'LIST_NODES' }).catch(() => undefined));
      const created = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { join: 'AGENT' } });
      writeFileSync(cluster.tokenFile, created.created_token?.secret ?? '', { mode: 0o600 });
      for (let i = 0; i < agents; i++) await cluster.addAgent(agentArgs, resources);
      return cluster;
    } catch (error) {
      const logs = daemons.logs();
      await cluster.stop();
      throw new Error(logs, { cause: error });
    }
  }

  get master(): Daemon {
    return this.daemons.master;
  }

  /** The comma-separated addresses of all masters. */
  get addresses(): string {
    return this.daemons.masters.map(({ address }) => address).join(',');
  }

  get authorities(): readonly string[] {
    return [keyFile(this.master, 'ca.pem')];
  }

  addAgent(args: readonly string[] = [], resources = 'cpus:8;mem:4096;disk:1024;ports:[31000-32000]'): Promise<Daemon> {
    return this.daemons.addAgent({ resources, args: ['--token-file', this.tokenFile, ...args] });
  }

  /** Issues a ticket for `caller`. `audience` is the masters by default, or an agent id. */
  async ticket(
    caller: Omit<Caller, 'proof'>,
    audience = MASTERS_AUDIENCE,
    { nowMs = Date.now(), signer = this.master }: { nowMs?: number; signer?: Daemon } = {},
  ): Promise<string> {
    const identity = { certificate: keyFile(signer, 'node.pem'), key: keyFile(signer, 'node.key') };
    return (await issueTicket({ proof: 'ticket', ...caller }, { audience, identity, nowMs })).ticket;
  }

  /** Creates an account and returns credentials with its access token. */
  async accessOf(user: SetUser): Promise<Access> {
    await this.administer({ type: 'SET_USER', set_user: { create: true, ...user } });
    const { created_token } = await this.administer({ type: 'CREATE_TOKEN', create_token: { user: user.name } });
    const authorization = bearer(created_token?.secret ?? '');
    return { authorities: this.authorities, authorization: () => authorization };
  }

  operator(access: Access): OperatorClient {
    const operator = new OperatorClient({ masters: this.addresses, access, unreachableTimeoutMs: CONNECT_TIMEOUT_MS });
    this.#operators.push(operator);
    return operator;
  }

  async administer(call: api.Call): Promise<api.Response> {
    const authorization = bearer(await this.ticket({ principal: 'root', level: 'admin' }));
    return this.operator({ authorities: this.authorities, authorization: () => authorization }).callExtension(call);
  }

  /** Sends one request with no implicit credentials. `body` is sent as JSON. */
  ask(
    { ip, kind, port }: Daemon,
    path: string,
    { authorization, body, plain = false }: { authorization?: string; body?: object; plain?: boolean } = {},
  ): Promise<{ readonly status: number; readonly text: string; readonly headers: IncomingHttpHeaders }> {
    const headers = {
      ...(authorization === undefined ? {} : { authorization }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    };
    const role = kind === 'agent' ? 'agent' : 'master';
    const trust = plain ? undefined : { authorities: this.authorities, role: role as NodeRole };
    return new Promise((resolve, reject) => {
      const request = startHttpRequest(
        { host: ip, port },
        { path, method: body === undefined ? 'GET' : 'POST', headers, trust },
      );
      request.on('error', reject);
      request.on('response', async (answer) => {
        const text = (await answer.toArray()).join('');
        resolve({ status: answer.statusCode ?? 0, text, headers: answer.headers });
      });
      request.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  async stop(): Promise<void> {
    for (const operator of this.#operators) operator.close();
    await this.daemons.stop();
  }
}

/**
 * Bootstraps several masters with a shared CA. The CA file can then be deleted, because masters read it only at their
 * first start.
 */
async function bootstrapMasters(masters: number, args: readonly string[], daemon?: DaemonOptions): Promise<Cluster> {
  const folder = mkdtempSync(join(tmpdir(), 'mesoctl-authority-'));
  const [file, authority] = [join(folder, 'cluster.pem'), newAuthority()];
  try {
    writeSecurityFile(file, { authority, authorities: [authority.certificate] });
    return await startCluster({
      agents: 0,
      masters,
      master: { ...daemon, args: [...args, '--security-file', file] },
      agent: daemon,
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function keyFile({ workDir }: Daemon, name: string): string {
  return readFileSync(join(workDir, 'security', name), 'utf8');
}
