/**
 * The web UI worker thread. It maintains a cluster model fed by the leader, and tracks what each browser client has
 * received.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../../../base/assert.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { pause } from '../../../base/system/pause.js';
import { systemRandom } from '../../../base/system/random.js';
import type { Access } from '../../../client/access.js';
import { type AgentEndpoint, createAgentClient } from '../../../client/agent-endpoint.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { AutoRenewingAccess, type ExpiringAuthorization } from '../../../client/renewed-access.js';
import { ClusterFeed } from '../../../views/control/cluster-feed.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import { BrowserClientManager, UPDATE_INTERVAL_MS } from '../../../views/web-backend/browser-client-manager.js';
import { type RestrictedContext, RestrictedContextPool } from '../../../views/web-backend/restricted-context-pool.js';
import { locateSandboxFile } from '../../../views/web-backend/sandbox-files.js';
import { SharedViewPool } from '../../../views/web-backend/shared-views.js';
import { type FromViewsWorker, type ToViewsWorker, type ViewsWorkerSettings, WORKER_CLIENT_ID } from './messages.js';

/** How long requests wait for a leader. An election takes less. */
const LEADER_TIMEOUT_MS = 3_000;

assert(parentPort !== null, 'the views worker must run in a worker thread');
const port = parentPort;
const { authorities, master, servedBy, version } = workerData as ViewsWorkerSettings;
/** An id that matches no client. */
const GONE = -1;
/** Pending ticket requests, by request number. */
const tickets = new Map<number, (ticket: Ticket) => void>();
let lastTicket = 0;

type Ticket = Extract<ToViewsWorker, { readonly kind: 'ticket' }>['ticket'];

interface ApiAccess {
  readonly client: OperatorClient;
  readonly access: Access | undefined;
}

async function requestTicket(tab: number): Promise<ExpiringAuthorization> {
  const number = ++lastTicket;
  const ticket = await new Promise<Ticket>((resolve) => {
    tickets.set(number, resolve);
    post({ kind: 'ticket', number, tab });
  });
  if ('error' in ticket) throw new MesoError('NOT_AUTHENTICATED', ticket.error);
  return ticket;
}

/** Creates an API client that authenticates as the browser client whose id `currentTab` returns at the time. */
function apiAccessFor(currentTab: () => number | undefined): ApiAccess {
  const access = authorities && new AutoRenewingAccess(authorities, () => requestTicket(currentTab() ?? GONE));
  return { access, client: new OperatorClient({ masters: [master], leaderTimeoutMs: LEADER_TIMEOUT_MS, access }) };
}

const clock = { unixMs: () => systemClock.now().unixMs, pause };

/** Maintains a model of the cluster as visible to `client`, until `end` is called. */
function openModel({ access, client }: ApiAccess): RestrictedContext {
  const model = createClusterModel(undefined, 'display');
  const over = new AbortController();
  const feed = new ClusterFeed({
    watch: (signal) => client.watchInBatches({ problems: true }, signal),
    model,
    clock,
    random: systemRandom,
    onChange: () => undefined,
    // Keep retrying: a rejection of the worker itself, or of a client that is closing, is temporary.
    stopsOnAccessError: false,
  });
  // Runs until aborted or until the thread exits. An exception is a bug and terminates the thread.
  void feed.run(over.signal);
  return {
    context: {
      model,
      views: new SharedViewPool(model),
      client,
      access,
      connect: (agent: AgentEndpoint) => createAgentClient(client, agent),
      clock,
      servedBy,
      version,
    },
    retry: () => feed.retryNow(),
    end() {
      over.abort();
      client.close();
    },
  };
}

const whole = openModel(apiAccessFor(() => WORKER_CLIENT_ID));
const parts = new RestrictedContextPool((currentTab) => openModel(apiAccessFor(currentTab)));

/** Messages not yet written to their socket, by message number. */
const unsent = new Map<number, { readonly tab: number; readonly onSent: () => void }>();
let lastNumber = 0;

/** The background operations that are running, by client id. */
const backgroundOperations = new Map<number, Set<Promise<unknown>>>();

function keepRunning(tab: number, operation: Promise<unknown>): void {
  const running = backgroundOperations.get(tab);
  const forget = () => running?.delete(operation);
  running?.add(operation);
  operation.then(forget, forget);
}

/** Gives up the credentials of a closed tab when its background operations have ended. */
async function release(tab: number): Promise<void> {
  await Promise.allSettled([...(backgroundOperations.get(tab) ?? [])]);
  backgroundOperations.delete(tab);
  post({ kind: 'released', tab });
}

const clients = new BrowserClientManager({
  // Per-client credentials are needed only in a secured cluster.
  contextOf(tab) {
    const shared = (parts.of(tab) ?? whole).context;
    const context = { ...shared, keepRunning: (operation: Promise<unknown>) => keepRunning(tab, operation) };
    if (authorities === undefined) return context;
    const own = apiAccessFor(() => tab);
    return { ...context, ...own, connect: (agent) => createAgentClient(own.client, agent) };
  },
  models: () => [whole.context.model, ...parts.models],
  clock,
  version,
  send: (tab, text) =>
    new Promise((onSent) => {
      lastNumber += 1;
      unsent.set(lastNumber, { tab, onSent });
      post({ kind: 'text', tab, text, number: lastNumber });
    }),
  onRetry: (tab) => (parts.of(tab) ?? whole).retry(),
  onError: (tab, error) =>
    post({
      kind: 'fault',
      tab,
      message: getErrorMessage(error),
      stack: error instanceof Error ? error.stack : undefined,
    }),
});

port.on('message', (message: ToViewsWorker) => {
  switch (message.kind) {
    case 'open':
      if (message.visibilityKey !== '') parts.enter(message.tab, message.visibilityKey);
      backgroundOperations.set(message.tab, new Set());
      clients.open(message.tab);
      return;
    case 'close':
      clients.close(message.tab);
      parts.leave(message.tab);
      for (const [number, { tab }] of unsent) if (tab === message.tab) unsent.delete(number);
      void release(message.tab);
      return;
    case 'text':
      clients.receive(message.tab, message.text);
      return;
    case 'ticket':
      tickets.get(message.number)?.(message.ticket);
      tickets.delete(message.number);
      return;
    case 'sent':
      unsent.get(message.number)?.onSent();
      unsent.delete(message.number);
      return;
    case 'locate':
      void locate(message);
  }
});
setInterval(() => clients.tick(), UPDATE_INTERVAL_MS);

async function locate({
  number,
  path,
  visibilityKey,
  task,
}: Extract<ToViewsWorker, { readonly kind: 'locate' }>): Promise<void> {
  const { context } = visibilityKey === '' ? whole : parts.enter(number, visibilityKey);
  const location = await locateSandboxFile(context, { task, path }, AbortSignal.timeout(10_000)).catch(
    (error: unknown) => ({
      error: getErrorMessage(error),
    }),
  );
  parts.leave(number);
  post({ kind: 'location', number, location });
}

function post(message: FromViewsWorker): void {
  port.postMessage(message);
}
