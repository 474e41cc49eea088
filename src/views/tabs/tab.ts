/**
 * Server-side state of one browser tab: its subscriptions, the values last sent, and its pending requests. `update`
 * returns the changes since the previous call, so a slow client gets fewer updates and never falls behind.
 */
import { MesoError, messageOf } from '../../base/error.js';
import { failureText } from '../control/failure-text.js';
import { type MasterMessage, MOST_PARTS, type PartUpdate, type Refusal } from '../web/protocol.js';
import { answer } from './answers.js';
import { createPart } from './create-part.js';
import type { LivePart, TabWorld } from './live-part.js';
import { changesOf, type PartValue } from './part-changes.js';
import { type KnownMessage, type KnownPart, type KnownQuestion, questionIdOf, readTabMessage } from './read-message.js';
import { type ShellRequest, TaskShell } from './task-shell.js';

/** Maximum number of concurrent requests per client. */
const MOST_QUESTIONS = 32;
const MOST_SHELLS = 4;

interface OpenPart {
  readonly part: LivePart;
  /** The value last sent to the client. */
  told: PartValue | undefined;
}

export interface TabOptions {
  readonly world: TabWorld;
  /** Sends a message immediately, outside the update cycle. Resolves once it is flushed. */
  readonly say: (message: MasterMessage) => Promise<void>;
  /** Called when the client requests an immediate reconnection to the leader. */
  readonly onRetry: () => void;
}

export class Tab {
  readonly #options: TabOptions;
  readonly #parts = new Map<number, OpenPart>();
  readonly #questions = new Map<number, AbortController>();
  readonly #shells = new Map<number, TaskShell>();

  constructor(options: TabOptions) {
    this.#options = options;
  }

  /** Handles a client message. Returns whether an update should be sent immediately. */
  take(json: string): boolean {
    const message = readTabMessage(json);
    if (message === undefined) {
      const id = questionIdOf(json);
      if (id !== undefined) this.#refuse(id, new MesoError('BAD_INPUT', 'this master does not know that question'));
      return false;
    }
    return this.#take(message);
  }

  /** Returns the changes since the last call, by subscription ID. Undefined if nothing changed. */
  update(): Readonly<Record<string, PartUpdate>> | undefined {
    const updates: Record<string, PartUpdate> = {};
    for (const [id, open] of this.#parts) {
      const value = open.part.value();
      if (value === undefined || value === open.told) continue;
      const changes = changesOf(open.told, value);
      open.told = value;
      if (changes !== undefined) updates[id] = changes;
    }
    return Object.keys(updates).length === 0 ? undefined : updates;
  }

  close(): void {
    for (const { part } of this.#parts.values()) part.close();
    for (const question of this.#questions.values()) question.abort();
    for (const shell of this.#shells.values()) shell.close();
    this.#shells.clear();
    this.#parts.clear();
    this.#questions.clear();
  }

  #take(message: KnownMessage): boolean {
    switch (message.type) {
      case 'open':
        this.#open(message.id, message.part);
        return true;
      case 'close':
        this.#parts.get(message.id)?.part.close();
        this.#parts.delete(message.id);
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
        void this.#answer(message.id, message.question);
        return false;
      case 'forget':
        this.#questions.get(message.id)?.abort();
        return false;
      case 'retry':
        this.#options.onRetry();
        return false;
    }
  }

  #open(id: number, request: KnownPart): void {
    const open = this.#parts.get(id);
    if (open?.part.change?.(request) === true) return;
    open?.part.close();
    if (open === undefined && this.#parts.size >= MOST_PARTS) return;
    // The client keeps its old value for this ID, so that value remains the base of the next patch.
    this.#parts.set(id, { part: createPart(this.#options.world, request), told: open?.told });
  }

  async #openShell(request: ShellRequest): Promise<void> {
    const { world, say } = this.#options;
    const { id } = request;
    if (this.#shells.has(id) || this.#shells.size >= MOST_SHELLS) return;
    const shell = new TaskShell(world, request);
    this.#shells.set(id, shell);
    const end = await shell.run((text) => say({ type: 'output', id, text }));
    if (this.#shells.delete(id)) void say({ type: 'ended', id, ...end });
  }

  async #answer(id: number, question: KnownQuestion): Promise<void> {
    if (this.#questions.size >= MOST_QUESTIONS) {
      this.#refuse(id, new MesoError('OVERLOADED', 'this page asks too much at a time'));
      return;
    }
    const asked = new AbortController();
    this.#questions.set(id, asked);
    try {
      const value = await answer(this.#options.world, question, asked.signal);
      if (!asked.signal.aborted) void this.#options.say({ type: 'answer', id, value });
    } catch (error) {
      if (!asked.signal.aborted) this.#refuse(id, error);
    } finally {
      this.#questions.delete(id);
    }
  }

  #refuse(id: number, error: unknown): void {
    void this.#options.say({ type: 'refusal', id, error: refusalOf(error) });
  }
}

/** Error codes for which only the leader's rejection reason is shown. Others keep the message that names the peer. */
const JUDGED: ReadonlySet<string> = new Set(['BAD_INPUT', 'NOT_FOUND', 'REFUSED']);

function refusalOf(error: unknown): Refusal {
  if (!(error instanceof MesoError)) return { code: 'INTERNAL', message: messageOf(error), suggestions: [] };
  const { code, details, suggestions } = error;
  const reason = JUDGED.has(code) && typeof details.reason === 'string' ? details.reason : failureText(error);
  return { code, message: reason, suggestions };
}
