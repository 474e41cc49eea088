/** A secured cluster with the usual kinds of accounts, for tests of what each of them may do in the web UI. */
import { once } from 'node:events';
import type { BrowserContextOptions } from 'playwright-core';
import { afterAll, beforeAll } from 'vitest';
import { WebSocket } from 'ws';
import type { Access } from '../../src/client/index.js';
import {
  type BrowserRequest,
  type MasterMessage,
  type RequestErrorInfo,
  type ResponseFor,
  WEBSOCKET_PATH,
} from '../../src/views/web/protocol.js';
import type { Team } from '../../src/wire/gen/mesoctl-teams.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster, type SecuredClusterOptions } from '../harness/secured-cluster.js';
import { type Browser, type Visit, visit } from './browser.js';
import { EXPECTED, PASSWORD, signIn } from './real-apps.js';

/** `ada` is an administrator, `vic` views the whole cluster, `sam` operates team `shop`, and `bob` operates team `blog`. */
export type AccountName = 'ada' | 'vic' | 'sam' | 'bob';

const TEAM_OPERATORS = { shop: 'sam', blog: 'bob' } as const;
const START_TIMEOUT_MS = 240_000;
const REQUEST_TIMEOUT_MS = 110_000;

export interface SecuredWebOptions extends SecuredClusterOptions {
  /** Whether to run the built-in scheduler. Defaults to false. `agents` defaults to 0. */
  readonly services?: boolean;
  /** Replaces settings of both teams. By default a team has the domain `TEAM.test` and may run tasks without an image. */
  readonly team?: (name: string) => Partial<Team>;
}

export type RequestOutcome<Value> =
  | { readonly value: Value; readonly error?: undefined }
  | { readonly value?: undefined; readonly error: RequestErrorInfo };

export class SecuredWeb {
  #cluster: SecuredCluster | undefined;
  readonly #accesses = new Map<string, Access>();

  get cluster(): SecuredCluster {
    if (this.#cluster === undefined) throw new Error('the secured cluster is available only inside tests and hooks');
    return this.#cluster;
  }

  async start({ masterArgs = [], services = false, team, ...options }: SecuredWebOptions): Promise<void> {
    const schedulerArgs = services ? ['--services', '--services-port', '0'] : [];
    const cluster = await SecuredCluster.start({
      agents: 0,
      ...options,
      masterArgs: [...schedulerArgs, ...masterArgs],
    });
    this.#cluster = cluster;
    const accounts = [
      { name: 'ada', level: 'ADMIN' },
      { name: 'vic', level: 'VIEW' },
      { name: 'sam', member: true },
      { name: 'bob', member: true },
    ] as const;
    for (const account of accounts)
      this.#accesses.set(account.name, await cluster.accessOf({ ...account, password: PASSWORD }));
    for (const [name, operator] of Object.entries(TEAM_OPERATORS)) {
      const defaults = {
        name,
        members: { operate: [operator] },
        domains: [`${name}.test`],
        policy: { networks: ['bridge', 'host'], without_image: true },
      };
      await cluster.administer({
        type: 'SET_TEAM',
        set_team: { create: true, team: { ...defaults, ...team?.(name) } },
      });
    }
    if (services) await until('the built-in scheduler is elected', () => this.#findScheduler());
  }

  async stop(): Promise<void> {
    await this.#cluster?.stop();
  }

  /** Returns an account's credentials, for the API clients. */
  accessOf(account: AccountName): Access {
    const access = this.#accesses.get(account);
    if (access === undefined) throw new Error(`the secured cluster has no account ${account}`);
    return access;
  }

  /** Opens `/ui` + `path` and signs in. `errors` omits the failed requests that precede the sign-in. */
  async open(browser: Browser, account: AccountName, path = '/', options?: BrowserContextOptions): Promise<Visit> {
    const url = `https://${this.cluster.master.address}/ui${path}`;
    const opened = await visit(browser, url, { ignoreHTTPSErrors: true, ...options });
    await signIn(opened.page, account);
    const unexpected = opened.errors.filter((error) => !EXPECTED.test(error));
    opened.errors.splice(0, opened.errors.length, ...unexpected);
    return opened;
  }

  /** Sends a request as a page of `account` would, without a browser, and returns the master's value or error. */
  async request<Request extends BrowserRequest>(
    account: AccountName,
    question: Request,
  ): Promise<RequestOutcome<ResponseFor<Request>>> {
    const socket = new WebSocket(`wss://${this.cluster.master.address}${WEBSOCKET_PATH}`, {
      ca: [...this.cluster.authorities],
      headers: { authorization: this.accessOf(account).authorization?.() ?? '' },
    });
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    try {
      return await new Promise((resolve, reject) => {
        const fail = (cause: string) => reject(new Error(`request ${question.ask} of ${account} failed: ${cause}`));
        void once(signal, 'abort').then(() => fail('no response'));
        socket.on('error', ({ message }) => fail(message));
        socket.on('close', () => fail('the master closed the connection'));
        socket.on('open', () => socket.send(JSON.stringify({ type: 'ask', id: 1, question })));
        socket.on('message', (data) => {
          const message = JSON.parse(String(data)) as MasterMessage;
          if (message.type === 'answer') resolve({ value: message.value as ResponseFor<Request> });
          else if (message.type === 'refusal') resolve({ error: message.error });
        });
      });
    } finally {
      socket.terminate();
    }
  }

  /** Like `request`, but returns the value and throws if the master refuses. */
  async value<Request extends BrowserRequest>(account: AccountName, question: Request): Promise<ResponseFor<Request>> {
    const { error, value } = await this.request(account, question);
    if (error !== undefined) throw new Error(`request ${question.ask} of ${account}: ${error.code}: ${error.message}`);
    return value;
  }

  /** Sends a request to the built-in scheduler's API, such as `/v2/apps`. With `body` it is a POST. */
  async askScheduler(account: AccountName, path: string, body?: object): ReturnType<SecuredCluster['ask']> {
    const port = await until('the built-in scheduler is elected', () => this.#findScheduler());
    const authorization = this.accessOf(account).authorization?.();
    return this.cluster.ask({ ...this.cluster.master, ip: '127.0.0.1', port }, path, { authorization, body });
  }

  async #findScheduler(): Promise<number | undefined> {
    const { lease } = await this.cluster.administer({
      type: 'LEASE_GET',
      lease_get: { namespace: 'services', name: 'scheduler' },
    });
    return Number(lease?.value?.split(':').at(-1)) || undefined;
  }
}

/** Call it once at the top of a test file. The tests of the file share the cluster. */
export function createSecuredWeb(options: SecuredWebOptions = {}): SecuredWeb {
  const secured = new SecuredWeb();
  beforeAll(() => secured.start(options), START_TIMEOUT_MS);
  afterAll(() => secured.stop(), START_TIMEOUT_MS);
  return secured;
}
