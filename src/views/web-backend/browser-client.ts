/**
 * Server-side state of one browser tab: its subscriptions, the values last sent, and its pending requests. `update`
 * returns the changes since the previous call, so a slow client gets fewer updates and never falls behind.
 */

import { getErrorMessage, MesoError } from '../../base/error.js';
import { isConflictReason } from '../../services/api/services-error.js';
import { failureText } from '../control/failure-text.js';
import {
  MAX_SUBSCRIPTIONS,
  type MasterMessage,
  type RequestErrorInfo,
  type SubscriptionPatch,
} from '../web/protocol.js';
import {
  parseBrowserMessage,
  parseRequestId,
  type ValidatedBrowserMessage,
  type ValidatedSubscriptionRequest,
} from './read-message.js';
import { invalidRequestError } from './request-handler.js';
import { handleBrowserRequest } from './requests.js';
import { createSubscription } from './subscriptions/create-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscriptions/subscription.js';
import { diffSubscriptionValue, type SubscriptionValue } from './subscriptions/subscription-diff.js';
import { type ShellRequest, TaskShell } from './task-shell.js';

/** Maximum number of concurrent requests per client. */
const MAX_PENDING_REQUESTS = 32;
const MAX_SHELLS = 4;

interface OpenSubscription {
  readonly part: BrowserSubscription;
  /** The value last sent to the client. */
  lastSent: SubscriptionValue | undefined;
}

export interface BrowserClientOptions {
  readonly context: BrowserClientContext;
  /** Sends a message immediately, outside the update cycle. Resolves once it is flushed. */
  readonly send: (message: MasterMessage) => Promise<void>;
  /** Called when the client requests an immediate reconnection to the leader. */
  readonly onRetry: () => void;
}

export class BrowserClient {
  readonly #options: BrowserClientOptions;
  readonly #subscriptions = new Map<number, OpenSubscription>();
  readonly #requests = new Map<number, AbortController>();
  readonly #shells = new Map<number, TaskShell>();

  constructor(options: BrowserClientOptions) {
    this.#options = options;
  }

  /** Handles a client message. Returns whether an update should be sent immediately. */
  receive(json: string): boolean {
    const message = parseBrowserMessage(json);
    if (message === undefined) {
      const id = parseRequestId(json);
      if (id !== undefined) this.#sendError(id, invalidRequestError());
      return false;
    }
    return this.#dispatch(message);
  }

  /** Returns the changes since the last call, by subscription ID. Undefined if nothing changed. */
  update(): Readonly<Record<string, SubscriptionPatch>> | undefined {
    const updates: Record<string, SubscriptionPatch> = {};
    for (const [id, open] of this.#subscriptions) {
      const value = open.part.value();
      if (value === undefined || value === open.lastSent) continue;
      const changes = diffSubscriptionValue(open.lastSent, value);
      open.lastSent = value;
      if (changes !== undefined) updates[id] = changes;
    }
    return Object.keys(updates).length === 0 ? undefined : updates;
  }

  close(): void {
    for (const { part } of this.#subscriptions.values()) part.close();
    for (const request of this.#requests.values()) request.abort();
    for (const shell of this.#shells.values()) shell.close();
    this.#shells.clear();
    this.#subscriptions.clear();
    this.#requests.clear();
  }

  #dispatch(message: ValidatedBrowserMessage): boolean {
    switch (message.type) {
      case 'open':
        this.#open(message.id, message.part);
        return true;
      case 'close':
        this.#subscriptions.get(message.id)?.part.close();
        this.#subscriptions.delete(message.id);
        this.#shells.get(message.id)?.close();
        return false;
      case 'shell':
        void this.#openShell(message);
        return false;
      case 'keys':
        this.#shells.get(message.id)?.type(message.text);
        return false;
      case 'resize':
        this.#shells.get(message.id)?.resize(message);
        return false;
      case 'ask':
        void this.#handleRequest(message.id, message.question);
        return false;
      case 'forget':
        this.#requests.get(message.id)?.abort();
        return false;
      case 'retry':
        this.#options.onRetry();
        return false;
    }
  }

  #open(id: number, request: ValidatedSubscriptionRequest): void {
    const open = this.#subscriptions.get(id);
    if (open?.part.change?.(request) === true) return;
    open?.part.close();
    if (open === undefined && this.#subscriptions.size >= MAX_SUBSCRIPTIONS) return;
    // The client keeps its old value for this ID, so that value remains the base of the next patch.
    this.#subscriptions.set(id, { part: createSubscription(this.#options.context, request), lastSent: open?.lastSent });
  }

  async #openShell(request: ShellRequest): Promise<void> {
    const { context, send } = this.#options;
    const { id } = request;
    if (this.#shells.has(id) || this.#shells.size >= MAX_SHELLS) return;
    const shell = new TaskShell(context, request);
    this.#shells.set(id, shell);
    const end = await shell.run((text) => send({ type: 'output', id, text }));
    if (this.#shells.delete(id)) void send({ type: 'ended', id, ...end });
  }

  async #handleRequest(id: number, request: { readonly ask: string }): Promise<void> {
    if (this.#requests.size >= MAX_PENDING_REQUESTS) {
      this.#sendError(id, new MesoError('OVERLOADED', 'too many concurrent requests from this page'));
      return;
    }
    const controller = new AbortController();
    this.#requests.set(id, controller);
    try {
      const value = await handleBrowserRequest(this.#options.context, request, controller.signal);
      if (!controller.signal.aborted) void this.#options.send({ type: 'answer', id, value });
    } catch (error) {
      if (!controller.signal.aborted) this.#sendError(id, error);
    } finally {
      this.#requests.delete(id);
    }
  }

  #sendError(id: number, error: unknown): void {
    void this.#options.send({ type: 'refusal', id, error: toRequestError(error) });
  }
}

/** Error codes for which only the leader's rejection reason is shown. Others keep the message that names the peer. */
const REJECTION_CODES: ReadonlySet<string> = new Set(['BAD_INPUT', 'NOT_FOUND', 'REFUSED']);

function toRequestError(error: unknown): RequestErrorInfo {
  if (!(error instanceof MesoError)) return { code: 'INTERNAL', message: getErrorMessage(error), suggestions: [] };
  const { code, details, suggestions } = error;
  const rejection = REJECTION_CODES.has(code) && !isConflictReason(details.reason) ? details.reason : undefined;
  const reason = typeof rejection === 'string' ? rejection : failureText(error);
  // A suggestion to add a flag is meaningless on a page.
  return { code, message: reason, suggestions: suggestions.filter((text) => !text.startsWith('--')) };
}
