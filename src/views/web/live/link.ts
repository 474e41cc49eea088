/**
 * The browser's connection to its master. It keeps subscriptions up to date, reconnects and resubscribes automatically,
 * and retains the last values meanwhile. It uses neither React nor the DOM; the transport is injected.
 */
import type {
  AnswerTo,
  MasterMessage,
  PartFor,
  PartRequest,
  PartUpdate,
  Question,
  Refusal,
  TabMessage,
  TerminalSize,
} from '../protocol.js';
import { mergePart } from './weave.js';

/** One connection that carries text messages to the master. */
export interface Wire {
  send(text: string): void;
  close(): void;
}

export interface WireEvents {
  onOpen(): void;
  onText(text: string): void;
  /** Called exactly once when the connection closes, even if it never opened. */
  onClose(): void;
}

export type LinkState =
  | { readonly kind: 'connecting' }
  | { readonly kind: 'open' }
  /** The connection was lost. Times are Unix ms on the browser's clock. */
  | { readonly kind: 'lost'; readonly sinceMs: number; readonly retryAtMs: number };

/** The error with which a request rejects if the master refused it or the connection failed. */
export class Refused extends Error {
  readonly code: string;
  readonly suggestions: readonly string[];

  constructor({ code, message, suggestions }: Refusal) {
    super(message);
    this.code = code;
    this.suggestions = suggestions;
  }
}

/** Handle of an open subscription. */
export interface LivePart<Request extends PartRequest> {
  /** The latest value, or undefined until the first one arrives. Its identity changes only when its content does. */
  readonly value: PartFor<Request> | undefined;
  /** Changes the subscription's parameters. `value` is retained until the new one arrives. */
  change(request: Request): void;
  close(): void;
}

export interface ShellEvents {
  onOutput(text: string): void;
  /** Called once, when the shell exits or the connection is lost. */
  onEnd(end: ShellEnd): void;
}

export interface ShellEnd {
  /** The shell's exit status. Null if there is none, in which case `note` gives the reason. */
  readonly status: number | null;
  readonly note: string;
}

export interface Shell {
  type(text: string): void;
  resize(size: TerminalSize): void;
  close(): void;
}

const NO_CONNECTION: ShellEnd = { status: null, note: 'The connection is lost.' };
/** Time without a message after which the connection is considered lost. The master sends one every second. */
const SILENCE_MS = 5_000;
const FIRST_RETRY_MS = 500;
const LAST_RETRY_MS = 10_000;
/** Largest drop in clock offset that is ignored as delivery delay. A larger drop is applied as a clock adjustment. */
const MOST_DELAY_SECONDS = 5;

interface Part {
  request: PartRequest;
  value: Readonly<Record<string, unknown>> | undefined;
  readonly onChange: () => void;
}

interface Asked {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class Link {
  readonly #connect: (events: WireEvents) => Wire;
  readonly #parts = new Map<number, Part>();
  readonly #questions = new Map<number, Asked>();
  readonly #shells = new Map<number, ShellEvents>();
  readonly #watchers = new Set<() => void>();
  #wire: Wire | undefined;
  #state: LinkState = { kind: 'connecting' };
  #lastId = 0;
  #failures = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #offset: number | undefined;
  #heard: number | null = null;
  #version = '';

  /** Starts connecting immediately. */
  constructor(connect: (events: WireEvents) => Wire) {
    this.#connect = connect;
    this.#open();
  }

  /** The connection state. Its identity is stable until it changes; use `watch` to be notified. */
  get state(): LinkState {
    return this.#state;
  }

  /** The master's software version. Empty before the first connection. A change means that the page is outdated. */
  get version(): string {
    return this.#version;
  }

  /** Calls `onChange` whenever `state` or `version` changes. Returns an unsubscribe function. */
  watch(onChange: () => void): () => void {
    this.#watchers.add(onChange);
    return () => this.#watchers.delete(onChange);
  }

  /** Estimates the current master time in Unix seconds, for computing ages. Keeps advancing while disconnected. */
  now(): number {
    return Date.now() / 1000 + (this.#offset ?? 0);
  }

  /** Returns the seconds since the last event from the leader, or undefined while disconnected from it. */
  silence(): number | undefined {
    return this.#heard === null || this.#state.kind !== 'open' ? undefined : Math.max(0, this.now() - this.#heard);
  }

  open<Request extends PartRequest>(request: Request, onChange: () => void): LivePart<Request> {
    const id = ++this.#lastId;
    const part: Part = { request, value: undefined, onChange };
    this.#parts.set(id, part);
    this.#send({ type: 'open', id, part: request });
    return {
      get value() {
        return part.value as PartFor<Request> | undefined;
      },
      change: (other) => {
        if (!this.#parts.has(id) || JSON.stringify(other) === JSON.stringify(part.request)) return;
        part.request = other;
        this.#send({ type: 'open', id, part: other });
      },
      close: () => {
        if (this.#parts.delete(id)) this.#send({ type: 'close', id });
      },
    };
  }

  /**
   * Sends a request and resolves to its response. Rejects with `Refused`. A request is never retried after a lost
   * connection, because a change may already have been applied.
   */
  ask<Asking extends Question>(question: Asking, signal?: AbortSignal): Promise<AnswerTo<Asking>> {
    if (this.#state.kind !== 'open')
      return Promise.reject(
        new Refused({ code: 'NO_MASTER', message: 'The master does not answer.', suggestions: [] }),
      );
    const id = ++this.#lastId;
    const answer = new Promise<unknown>((resolve, reject) => {
      this.#questions.set(id, { resolve, reject });
    });
    this.#send({ type: 'ask', id, question });
    const onAbort = () => {
      if (this.#questions.has(id)) this.#send({ type: 'forget', id });
      this.#settle(id)?.reject(signal?.reason instanceof Error ? signal.reason : new Error('not wanted any more'));
    };
    signal?.addEventListener('abort', onAbort, { once: true });
    if (signal?.aborted === true) onAbort();
    return answer.finally(() => signal?.removeEventListener('abort', onAbort)) as Promise<AnswerTo<Asking>>;
  }

  /** Opens a shell in a task's container. The shell is terminated if the connection is lost. */
  openShell(task: string, size: TerminalSize, events: ShellEvents): Shell {
    const id = ++this.#lastId;
    this.#shells.set(id, events);
    this.#send({ type: 'shell', id, task, ...size });
    if (this.#state.kind !== 'open') queueMicrotask(() => this.#endShell(id, NO_CONNECTION));
    return {
      type: (text) => this.#send({ type: 'keys', id, text }),
      resize: (other) => this.#send({ type: 'resize', id, ...other }),
      close: () => {
        if (this.#shells.delete(id)) this.#send({ type: 'close', id });
      },
    };
  }

  /** Skips the reconnect backoff: the browser's if it is disconnected, otherwise the master's towards the leader. */
  retry(): void {
    if (this.#state.kind === 'lost') this.#open();
    else this.#send({ type: 'retry' });
  }

  /** Disconnects until `retry` is called, for example while the tab is hidden. */
  sleep(): void {
    this.#end();
    this.#setState({ kind: 'lost', sinceMs: Date.now(), retryAtMs: Number.POSITIVE_INFINITY });
  }

  #open(): void {
    this.#end();
    if (this.#state.kind !== 'lost') this.#setState({ kind: 'connecting' });
    const events: WireEvents = {
      onOpen: () => wire === this.#wire && this.#onOpen(),
      onText: (text) => wire === this.#wire && this.#onMessage(JSON.parse(text) as MasterMessage),
      onClose: () => wire === this.#wire && this.#onLost(),
    };
    const wire: Wire = this.#connect(events);
    this.#wire = wire;
    this.#expectWord();
  }

  #end(): void {
    clearTimeout(this.#timer);
    const wire = this.#wire;
    this.#wire = undefined;
    wire?.close();
    for (const id of [...this.#shells.keys()]) this.#endShell(id, NO_CONNECTION);
    for (const id of [...this.#questions.keys()])
      this.#settle(id)?.reject(
        new Refused({
          code: 'OUTCOME_UNKNOWN',
          message: 'The connection was lost before the answer came: look whether it was done.',
          suggestions: [],
        }),
      );
  }

  #onOpen(): void {
    this.#setState({ kind: 'open' });
    for (const [id, { request }] of this.#parts) this.#send({ type: 'open', id, part: request });
  }

  #onLost(): void {
    this.#end();
    const step = Math.min(LAST_RETRY_MS, FIRST_RETRY_MS * 2 ** this.#failures);
    // Add jitter, so that all clients of a failed master do not reconnect at the same time.
    const waitMs = step * (0.5 + Math.random() / 2);
    this.#failures += 1;
    const nowMs = Date.now();
    const sinceMs = this.#state.kind === 'lost' ? this.#state.sinceMs : nowMs;
    this.#timer = setTimeout(() => this.#open(), waitMs);
    this.#setState({ kind: 'lost', sinceMs, retryAtMs: nowMs + waitMs });
  }

  #expectWord(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#onLost(), SILENCE_MS);
  }

  #onMessage(message: MasterMessage): void {
    this.#expectWord();
    switch (message.type) {
      case 'hello':
        this.#failures = 0;
        if (message.version !== this.#version) {
          this.#version = message.version;
          this.#tellWatchers();
        }
        return;
      case 'update':
        this.#followClock(message.now);
        this.#heard = message.heard;
        for (const [id, update] of Object.entries(message.parts ?? {})) this.#onPart(Number(id), update);
        return;
      case 'answer':
        this.#settle(message.id)?.resolve(message.value);
        return;
      case 'refusal':
        this.#settle(message.id)?.reject(new Refused(message.error));
        return;
      case 'output':
        this.#shells.get(message.id)?.onOutput(message.text);
        return;
      case 'ended':
        this.#endShell(message.id, message);
    }
  }

  #endShell(id: number, { status, note }: ShellEnd): void {
    const events = this.#shells.get(id);
    this.#shells.delete(id);
    events?.onEnd({ status, note });
  }

  #onPart(id: number, update: PartUpdate): void {
    const part = this.#parts.get(id);
    if (part === undefined) return;
    part.value = mergePart(part.value, update);
    part.onChange();
  }

  #followClock(now: number): void {
    const offset = now - Date.now() / 1000;
    const known = this.#offset;
    if (known === undefined || offset > known || offset < known - MOST_DELAY_SECONDS) this.#offset = offset;
  }

  #settle(id: number): Asked | undefined {
    const asked = this.#questions.get(id);
    this.#questions.delete(id);
    return asked;
  }

  #send(message: TabMessage): void {
    if (this.#state.kind === 'open') this.#wire?.send(JSON.stringify(message));
  }

  #setState(state: LinkState): void {
    this.#state = state;
    this.#tellWatchers();
  }

  #tellWatchers(): void {
    for (const onChange of this.#watchers) onChange();
  }
}
