/**
 * The web UI worker thread. It maintains a cluster model fed by the leader, and tracks what each browser client has
 * received.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../../../base/assert.js';
import { MesoError, messageOf } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { systemRandom } from '../../../base/system/random.js';
import type { Access } from '../../../client/access.js';
import { type AgentPlace, openAgent } from '../../../client/agent-place.js';
import { pause } from '../../../client/back-off.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { RenewedAccess, type Shown } from '../../../client/renewed-access.js';
import { ClusterFeed } from '../../../views/control/cluster-feed.js';
import { createClusterModel } from '../../../views/model/cluster-model.js';
import { type PartWorld, PartWorlds } from '../../../views/tabs/part-worlds.js';
import { placeOfFile } from '../../../views/tabs/sandbox-files.js';
import { SharedViews } from '../../../views/tabs/shared-views.js';
import { TabDesk, TURN_MS } from '../../../views/tabs/tab-desk.js';
import { type FromViews, NO_TAB, type ToViews, type ViewsSettings } from './messages.js';

/** How long requests wait for a leader. An election takes less. */
const LEADER_TIMEOUT_MS = 3_000;

assert(parentPort !== null, 'this is a worker thread');
const port = parentPort;
const { authorities, master, servedBy, version } = workerData as ViewsSettings;
/** An id that matches no client. */
const GONE = -1;
/** Pending ticket requests, by request number. */
const tickets = new Map<number, (ticket: Ticket) => void>();
let lastTicket = 0;

type Ticket = Extract<ToViews, { readonly kind: 'ticket' }>['ticket'];

interface Asking {
  readonly client: OperatorClient;
  readonly access: Access | undefined;
}

async function askForTicket(tab: number): Promise<Shown> {
  const number = ++lastTicket;
  const ticket = await new Promise<Ticket>((resolve) => {
    tickets.set(number, resolve);
    post({ kind: 'ticket', number, tab });
  });
  if ('error' in ticket) throw new MesoError('NOT_AUTHENTICATED', ticket.error);
  return ticket;
}

/** Creates an API client that authenticates as the browser client whose id `askFor` returns at the time. */
function askingFor(askFor: () => number | undefined): Asking {
  const access = authorities && new RenewedAccess(authorities, () => askForTicket(askFor() ?? GONE));
  return { access, client: new OperatorClient({ masters: [master], leaderTimeoutMs: LEADER_TIMEOUT_MS, access }) };
}

const clock = { unixMs: () => systemClock.now().unixMs, pause };

/** Maintains a model of the cluster as visible to `client`, until `end` is called. */
function openWorld({ access, client }: Asking): PartWorld {
  const model = createClusterModel();
  const over = new AbortController();
  const feed = new ClusterFeed({
    watch: (signal) => client.watchInBatches({}, signal),
    model,
    clock,
    random: systemRandom,
    onChange: () => undefined,
    // Keep retrying: a rejection of the worker itself, or of a client that is closing, is temporary.
    endsWhenRefused: false,
  });
  // Runs until aborted or until the thread exits. An exception is a bug and terminates the thread.
  void feed.run(over.signal);
  return {
    world: {
      model,
      views: new SharedViews(model),
      client,
      access,
      connect: (agent: AgentPlace) => openAgent(client, agent),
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

const whole = openWorld(askingFor(() => NO_TAB));
const parts = new PartWorlds((askFor) => openWorld(askingFor(askFor)));

/** Messages not yet written to their socket, by message number. */
const leaving = new Map<number, { readonly tab: number; readonly onSent: () => void }>();
let lastNumber = 0;

const desk = new TabDesk({
  // Per-client credentials are needed only in a secured cluster.
  worldOf(tab) {
    const { world } = parts.of(tab) ?? whole;
    if (authorities === undefined) return world;
    const own = askingFor(() => tab);
    return { ...world, ...own, connect: (agent) => openAgent(own.client, agent) };
  },
  models: () => [whole.world.model, ...parts.models],
  clock,
  version,
  send: (tab, text) =>
    new Promise((onSent) => {
      lastNumber += 1;
      leaving.set(lastNumber, { tab, onSent });
      post({ kind: 'text', tab, text, number: lastNumber });
    }),
  onRetry: (tab) => (parts.of(tab) ?? whole).retry(),
  onFault: (tab, error) =>
    post({ kind: 'fault', tab, message: messageOf(error), stack: error instanceof Error ? error.stack : undefined }),
});

port.on('message', (message: ToViews) => {
  switch (message.kind) {
    case 'open':
      if (message.sight !== '') parts.enter(message.tab, message.sight);
      desk.open(message.tab);
      return;
    case 'close':
      desk.close(message.tab);
      parts.leave(message.tab);
      for (const [number, { tab }] of leaving) if (tab === message.tab) leaving.delete(number);
      return;
    case 'text':
      desk.take(message.tab, message.text);
      return;
    case 'ticket':
      tickets.get(message.number)?.(message.ticket);
      tickets.delete(message.number);
      return;
    case 'sent':
      leaving.get(message.number)?.onSent();
      leaving.delete(message.number);
      return;
    case 'locate':
      void locate(message);
  }
});
setInterval(() => desk.turn(), TURN_MS);

async function locate({ number, path, sight, task }: Extract<ToViews, { readonly kind: 'locate' }>): Promise<void> {
  const { world } = sight === '' ? whole : parts.enter(number, sight);
  const place = await placeOfFile(world, { task, path }, AbortSignal.timeout(10_000)).catch((error: unknown) => ({
    error: messageOf(error),
  }));
  parts.leave(number);
  post({ kind: 'place', number, place });
}

function post(message: FromViews): void {
  port.postMessage(message);
}
