/**
 * Manages the web UI worker thread and relays serialized messages to and from it. The worker runs while browsers are
 * connected or their background operations run, and for a while afterwards, so that a reload finds the model ready. If
 * it fails, all browsers are disconnected and reconnect to a new worker.
 */
import type { Worker } from 'node:worker_threads';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { openWorker } from '../../../base/system/worker.js';
import type { Caller } from '../../../security/caller.js';
import { startRevalidation } from '../auth/revalidation.js';
import {
  type FromViewsWorker,
  type SandboxFileLocation,
  type ToViewsWorker,
  type ViewsWorkerSettings,
  WORKER_CLIENT_ID,
} from './messages.js';
import type { WebUiAccess } from './web-ui-access.js';

export interface BrowserConnection {
  /** Sends a message to the browser, and calls `onSent` once it is written. */
  send(text: string, onSent: () => void): void;
  /** Closes the connection to the browser. */
  end(): void;
}

export interface ViewsThreadOptions {
  readonly settings: Omit<ViewsWorkerSettings, 'authorities'>;
  readonly logger: Logger;
  /** Undefined in an open cluster. */
  readonly access?: WebUiAccess | undefined;
}

interface OpenTab {
  readonly connection: BrowserConnection;
  readonly caller: Caller;
}

interface Search {
  readonly caller: Caller;
  readonly resolve: (location: SandboxFileLocation | { readonly error: string }) => void;
}

/** The worker's own identity, with read-only access to the whole cluster. */
const THREAD: Caller = { proof: 'certificate', principal: 'mesoctl-web-ui', level: 'view' };

const IDLE_MS = 5 * 60_000;
const MAX_TABS = 256;
export const TOO_MANY_TABS_MESSAGE = `This master has reached its limit of ${MAX_TABS} open web UI tabs: close some, or use another master`;

export class ViewsThread {
  readonly #options: ViewsThreadOptions;
  readonly #tabs = new Map<number, OpenTab>();
  /** The users of closed tabs whose background operations may still run, by client id. */
  readonly #closedTabs = new Map<number, Caller>();
  /** Pending `locate` requests, by request number. */
  readonly #searches = new Map<number, Search>();
  #stopRevalidation: () => void = () => undefined;
  #worker: Worker | undefined;
  #lastNumber = 0;
  #idle: NodeJS.Timeout | undefined;

  constructor(options: ViewsThreadOptions) {
    this.#options = options;
    const { access } = options;
    if (access === undefined) return;
    this.#stopRevalidation = startRevalidation(access, () => this.#revalidate(access));
  }

  get isFull(): boolean {
    return this.#tabs.size >= MAX_TABS;
  }

  /** Registers a browser connection and returns its client id. */
  open(connection: BrowserConnection, caller: Caller): number {
    const tab = ++this.#lastNumber;
    this.#tabs.set(tab, { connection, caller });
    this.#post({ kind: 'open', tab, visibilityKey: this.#visibilityKeyOf(caller) });
    return tab;
  }

  /** Resolves the agent and path of a sandbox file, or an error message. */
  locate(caller: Caller, task: string, path: string): Promise<SandboxFileLocation | { readonly error: string }> {
    const number = ++this.#lastNumber;
    return new Promise((resolve) => {
      this.#searches.set(number, { caller, resolve });
      this.#post({ kind: 'locate', number, visibilityKey: this.#visibilityKeyOf(caller), task, path });
    });
  }

  /** Starts the worker ahead of an expected connection, because loading the cluster state takes time. */
  wake(): void {
    this.#worker ??= this.#start();
    this.#awaitTabs();
  }

  take(tab: number, text: string): void {
    if (this.#tabs.has(tab)) this.#post({ kind: 'text', tab, text });
  }

  closeTab(tab: number): void {
    const open = this.#tabs.get(tab);
    if (open === undefined) return;
    this.#tabs.delete(tab);
    this.#closedTabs.set(tab, open.caller);
    this.#post({ kind: 'close', tab });
  }

  async close(): Promise<void> {
    const worker = this.#worker;
    this.#stopRevalidation();
    this.#end();
    await worker?.terminate();
  }

  #visibilityKeyOf(caller: Caller): string {
    return this.#options.access?.visibilityKey(caller) ?? '';
  }

  /** Disconnects clients whose account was deleted or changed, or who have logged out. */
  #revalidate(access: WebUiAccess): void {
    for (const [tab, { connection, caller }] of [...this.#tabs]) {
      if (access.isStillValid(caller)) continue;
      // Unregister immediately, because a browser can keep sending until its connection has closed.
      this.closeTab(tab);
      connection.end();
    }
  }

  #start(): Worker {
    const { access, settings, logger } = this.#options;
    const workerData: ViewsWorkerSettings = { ...settings, authorities: access?.authorities };
    const worker = openWorker(import.meta.url, 'views-worker', { name: 'views', workerData });
    const onEnd = (reason: string) => {
      if (worker !== this.#worker) return;
      logger.error({ reason }, 'the web UI worker thread failed; it restarts on the next request');
      this.#end();
    };
    worker.on('message', (message: FromViewsWorker) => this.#onMessage(message));
    worker.on('error', (error) => onEnd(getErrorMessage(error)));
    worker.on('exit', (status) => onEnd(`exited with status ${status}`));
    worker.unref();
    return worker;
  }

  #onMessage(message: FromViewsWorker): void {
    switch (message.kind) {
      case 'text':
        this.#tabs.get(message.tab)?.connection.send(message.text, () => {
          if (this.#tabs.has(message.tab)) this.#post({ kind: 'sent', number: message.number });
        });
        return;
      case 'ticket':
        void this.#answerTicket(message);
        return;
      case 'released':
        this.#closedTabs.delete(message.tab);
        this.#awaitTabs();
        return;
      case 'location':
        this.#searches.get(message.number)?.resolve(message.location);
        this.#searches.delete(message.number);
        return;
      case 'fault': {
        const { tab, message: error, stack } = message;
        this.#options.logger.error({ error, stack }, 'failed to serve a web UI client');
        this.#tabs.get(tab)?.connection.end();
      }
    }
  }

  async #answerTicket({ number, tab }: Extract<FromViewsWorker, { readonly kind: 'ticket' }>): Promise<void> {
    const worker = this.#worker;
    const caller = tab === WORKER_CLIENT_ID ? THREAD : this.#callerOf(tab);
    const ticket = await (caller === undefined ? undefined : this.#options.access?.ticketFor(caller))?.catch(
      (error: unknown) => ({ error: getErrorMessage(error) }),
    );
    const message: ToViewsWorker = {
      kind: 'ticket',
      number,
      ticket: ticket ?? { error: 'the session of the browser has ended' },
    };
    worker?.postMessage(message);
  }

  #callerOf(tab: number): Caller | undefined {
    const closed = this.#closedTabs.get(tab);
    if (closed !== undefined) return this.#options.access?.isStillValid(closed) === true ? closed : undefined;
    return (this.#tabs.get(tab) ?? this.#searches.get(tab))?.caller;
  }

  #post(message: ToViewsWorker): void {
    this.#worker ??= this.#start();
    this.#worker.postMessage(message);
    this.#awaitTabs();
  }

  /** Schedules the worker's shutdown if no client is connected and no background operation runs. */
  #awaitTabs(): void {
    clearTimeout(this.#idle);
    if (this.#tabs.size + this.#closedTabs.size === 0) this.#idle = setTimeout(() => this.#end(), IDLE_MS).unref();
  }

  #end(): void {
    clearTimeout(this.#idle);
    const worker = this.#worker;
    this.#worker = undefined;
    const tabs = [...this.#tabs.values()];
    this.#tabs.clear();
    this.#closedTabs.clear();
    for (const { connection } of tabs) connection.end();
    for (const { resolve } of this.#searches.values()) resolve({ error: 'the web UI is restarting: try again' });
    this.#searches.clear();
    void worker?.terminate();
  }
}
