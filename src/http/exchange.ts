/**
 * One request and its one answer. Wraps their carrier so that handlers cannot get the protocol wrong: exact content types
 * without parameters, Content-Length on everything that is not a stream, gzip only for whole bodies, one answer only.
 * See docs/protocol.md#requests-and-answers.
 */
import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';
import { assert } from '../base/assert.js';
import { HTTP_STATUS_OF_REJECTION, type Rejection, reject } from '../base/rejection.js';
import { plainIp } from '../net/ip.js';
import { isEncrypted } from '../net/peer.js';
import { type Caller, NOBODY } from '../security/caller.js';
import type { Action } from '../security/rules/actions.js';
import type { ActionObject, Approver } from '../security/rules/approver.js';
import type { Need } from './access.js';
import type { AuditLine, Auditor } from './audit/auditor.js';
import { BodyPart, bytesOf, joinParts } from './body-parts.js';
import type { AnswerHeaders, Carrier, RequestHead } from './carrier.js';
import { refusalAtDoor } from './door.js';
import type { HttpLimits } from './http-limits.js';
import type { IdleConnections } from './idle-connections.js';
import type { CallDecoder } from './large/call-decoder.js';
import { NodeCarrier } from './node-carrier.js';
import type { StreamLimits, StreamObserver, StreamWriter } from './stream-writer.js';

const compress = promisify(gzip);

/** Below this the original does not compress either. */
const MIN_GZIP_BYTES = 1024;
/** Up to here parts are joined: cheaper than to write them one by one. */
const MAX_JOINED_BYTES = 256 * 1024;

/** Headers of answers that are packed for who takes that: caches must not give them to others. */
const UNPACKED = { Vary: 'Accept-Encoding' } as const;
const PACKED = { ...UNPACKED, 'Content-Encoding': 'gzip' } as const;
/** Of nearly every answer to a scheduler. */
const NO_BODY = { 'Content-Length': 0 } as const;

/** Of error messages; the one content type with a parameter, as in the original. */
export const TEXT_PLAIN = 'text/plain; charset=utf-8';

export interface Answer {
  readonly status: number;
  /** Sent exactly as given; left out when there is no body. */
  readonly contentType?: string | undefined;
  /** In parts: a large one, written as the reader takes it. Nobody changes them any more. */
  readonly body?: string | Buffer | readonly BodyPart[] | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** What all answers of a server have in common. */
export interface AnswerForm {
  readonly headers: Readonly<Record<string, string>>;
  /** How what went wrong is written. */
  message(text: string): { readonly contentType: string; readonly body: string };
}

const AS_MESOS: AnswerForm = {
  headers: {},
  message: (body) => ({ contentType: TEXT_PLAIN, body }),
};

/** Request target after parsing. */
export interface Target {
  /** Percent-decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
}

export interface ExchangeOptions {
  readonly limits: HttpLimits;
  readonly calls: CallDecoder;
  readonly idle: Pick<IdleConnections, 'addSubscription'>;
  /** Says what the caller may do. */
  readonly approver: Approver;
  /** undefined: nobody keeps an audit log. */
  readonly auditor?: Auditor | undefined;
  /** undefined: as Mesos answers. */
  readonly form?: AnswerForm | undefined;
}

export class Exchange {
  readonly request: RequestHead;
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  /** Address of the peer, without the prefix of mapped IPv4 addresses. */
  readonly remoteIp: string;
  /** Who asks; the server finds out before any handler sees the exchange. */
  caller: Caller = NOBODY;
  readonly #carrier: Carrier;
  readonly #options: ExchangeOptions;
  readonly #form: AnswerForm;
  #answered = false;
  #auditLine: AuditLine | undefined;

  constructor(carrier: Carrier, target: Target, options: ExchangeOptions) {
    const { request } = carrier;
    this.request = request;
    this.method = request.method ?? 'GET';
    this.path = target.path;
    this.query = target.query;
    this.remoteIp = plainIp(request.socket.remoteAddress);
    this.#carrier = carrier;
    this.#options = options;
    this.#form = options.form ?? AS_MESOS;
  }

  get headers(): IncomingHttpHeaders {
    return this.request.headers;
  }

  /** By TLS, up to this process. */
  get isEncrypted(): boolean {
    return isEncrypted(this.request.socket);
  }

  /** True once an answer or a stream was started. */
  get isAnswered(): boolean {
    return this.#answered;
  }

  /** True when the client is gone; an answer would go nowhere. */
  get isClosed(): boolean {
    return this.#carrier.isClosed;
  }

  /** Path and query as the client sent them, for a redirect to the same place. */
  get originalTarget(): string {
    const url = this.request.url ?? '/';
    return url.startsWith('/') ? url : '/';
  }

  /** Whether the caller may do it. Without an object: to any. */
  approves(action: Action, object?: ActionObject): boolean {
    return this.#options.approver.approves(this.caller, action, object);
  }

  /** Whether the caller may do it to whatever there is. */
  approvesAll(action: Action): boolean {
    return this.#options.approver.approvesAll(this.caller, action);
  }

  /** Why the caller may not ask for `what`, as far as that can be said before its handler runs. */
  refusalAtDoor(need: Need, what: string): Rejection | undefined {
    return refusalAtDoor(need, { caller: this.caller, approver: this.#options.approver, what });
  }

  /** What the audit log, if there is one, is to say when this is answered; undefined: nothing, unless it is refused. */
  tellAuditor(describe: () => AuditLine | undefined): void {
    if (this.#options.auditor !== undefined) this.#auditLine = describe();
  }

  /** Of the server: reads the messages in bodies. */
  get calls(): CallDecoder {
    return this.#options.calls;
  }

  /** A header by lower-case name; repeated ones are joined by a comma. */
  header(name: string): string | undefined {
    const value = this.request.headers[name];
    return Array.isArray(value) ? value.join(', ') : value;
  }

  /**
   * The whole body, decompressed, within the limits of size and time. A Rejection is to be answered with `reject`; it
   * is `too-large`, `malformed` (broken compression, client gave up or was too slow) or `unavailable`. `mostBytes`: what the
   * call can do at most, where that is less than the server takes.
   */
  readBody(mostBytes = Number.POSITIVE_INFINITY): ReturnType<Carrier['readBody']> {
    return this.#carrier.readBody(Math.min(mostBytes, this.#options.limits.maxBodyBytes));
  }

  /** The body as it comes, as long as it comes (streamed-body.ts). It has no limit of size or time. */
  streamBody(take: (chunk: Buffer) => Promise<void>, stop: AbortSignal): ReturnType<NodeCarrier['streamBody']> {
    return this.#streams.streamBody(take, stop);
  }

  /** Sends the answer. Does nothing when the client is gone. Must be called once at most, and not after `openStream`. */
  send(answer: Answer): void {
    assert(!this.#answered, 'an exchange is answered once');
    this.#answered = true;
    this.#options.auditor?.note(this, answer.status, this.#auditLine);
    if (this.isClosed) return;
    const body = wholeOf(answer.body);
    const isPacked = answer.headers?.['Content-Encoding'] !== undefined;
    if (isInParts(body)) {
      this.#finishInParts(answer, body);
      return;
    }
    if (body === undefined || isPacked || body.length < MIN_GZIP_BYTES) this.#finish(answer, body);
    else if (!this.#acceptsGzip()) this.#finish(answer, body, UNPACKED);
    else
      compress(body, { level: constants.Z_BEST_SPEED }).then(
        (compressed) => this.#finish(answer, compressed, PACKED),
        () => this.request.socket.destroy(),
      );
  }

  /** 200 with a JSON document, which may come in parts; `?jsonp=name` of a GET wraps it into a call of that function. */
  sendJson(json: string | readonly BodyPart[]): void {
    const callback = this.method === 'GET' ? this.query.get('jsonp') : null;
    if (callback === null) this.send({ status: 200, contentType: 'application/json', body: json });
    // Any page may load a script, and a browser may add credentials by itself.
    else if (this.caller.proof !== 'none')
      this.reject(reject('forbidden', 'With credentials there is no jsonp: leave out the parameter'));
    else if (!/^[A-Za-z_$][\w$.]{0,127}$/.test(callback))
      this.reject(reject('invalid', 'The jsonp parameter must be the name of a function'));
    else
      this.send({
        status: 200,
        contentType: 'text/javascript',
        body:
          typeof json === 'string'
            ? `${callback}(${json});`
            : [BodyPart.of(`${callback}(`), ...json, BodyPart.of(');')],
        // Browsers say whose page asks only where they trust the address: https and this machine. This they heed everywhere.
        headers: { 'Cross-Origin-Resource-Policy': 'same-site' },
      });
  }

  /** Status by the one table, the message as text. */
  reject(rejection: Rejection, headers: Readonly<Record<string, string>> = {}): void {
    this.sendMessage(HTTP_STATUS_OF_REJECTION[rejection.code], rejection.message, headers);
  }

  /** For people: why it is not what they asked for. */
  sendMessage(status: number, text: string, headers: Readonly<Record<string, string>> = {}): void {
    this.send({ status, ...this.#form.message(text), headers });
  }

  /** What another server answers, as it comes; whatever it says of the connection is its own and must not be among `headers`. */
  relay(status: number, headers: OutgoingHttpHeaders, body: IncomingMessage): void {
    assert(!this.#answered, 'an exchange is answered once');
    this.#answered = true;
    this.#streams.relay(status, headers, body);
  }

  /** 405 with the methods that would do. */
  refuseMethod(allowed: readonly string[]): void {
    const list = allowed.map((method) => `'${method}'`).join(', ');
    const text = `Expecting one of { ${list} }, but received '${this.method}'`;
    this.reject(reject('method-not-allowed', this.#withStatusLine('405 Method Not Allowed', text)), {
      Allow: allowed.join(', '),
    });
  }

  /** 404 for a path that has no route. */
  refusePath(text: string): void {
    this.reject(reject('not-found', this.#withStatusLine('404 Not Found', text)));
  }

  /** Mesos begins these error texts with the status. */
  #withStatusLine(status: string, text: string): string {
    return this.#form === AS_MESOS ? `${status}. ${text}.` : text;
  }

  /** 307 to `location`, which must carry a port (docs/protocol.md#redirects). */
  redirect(location: string): void {
    this.send({ status: 307, headers: { Location: location } });
  }

  /** Answers 200 and goes on as a stream of `contentType`; the headers leave at once. Undefined: the client is gone. */
  openStream(options: {
    readonly contentType: string;
    readonly headers?: Readonly<Record<string, string>> | undefined;
    readonly limits: StreamLimits;
    readonly observer: StreamObserver;
    /** While the stream is open, other connections from the client's address are exempt from the idle timeouts (idle-connections.ts). */
    readonly keepsIdleConnections?: boolean | undefined;
  }): StreamWriter | undefined {
    assert(!this.#answered, 'an exchange is answered once');
    this.#answered = true;
    this.#options.auditor?.note(this, 200, this.#auditLine);
    if (this.isClosed) return undefined;
    // X-Accel-Buffering stops nginx from holding back records until its buffer is full.
    const headers = {
      'Content-Type': options.contentType,
      'X-Accel-Buffering': 'no',
      ...this.#form.headers,
      ...options.headers,
    };
    const writer = this.#streams.openStream(headers, options);
    if (options.keepsIdleConnections === true) this.#options.idle.addSubscription(this.request.socket, writer);
    return writer;
  }

  /** Calls back once when the client went away before the exchange was over. Not for streams: they have an observer. */
  onAbandoned(callback: () => void): void {
    this.#streams.onAbandoned(callback);
  }

  get #streams(): NodeCarrier {
    assert(this.#carrier instanceof NodeCarrier, 'what takes a lane is asked and answered whole');
    return this.#carrier;
  }

  #acceptsGzip(): boolean {
    const codings = new Map(
      (this.header('accept-encoding') ?? '').split(',').map((coding) => {
        const [name = '', quality = '1'] = coding
          .trim()
          .toLowerCase()
          .split(/\s*;\s*q=/);
        return [name, Number(quality)] as const;
      }),
    );
    return (codings.get('gzip') ?? codings.get('*') ?? 0) > 0;
  }

  #finish(answer: Answer, body: Buffer | undefined, extra?: AnswerHeaders): void {
    if (!this.isClosed) this.#carrier.send(answer.status, this.#headersOf(answer, body?.length ?? 0, extra), body);
  }

  #finishInParts(answer: Answer, parts: readonly BodyPart[]): void {
    const packed = this.#acceptsGzip();
    const headers = this.#headersOf(answer, packed ? undefined : bytesOf(parts), packed ? PACKED : UNPACKED);
    this.#streams.sendParts(answer.status, headers, { parts, packed });
  }

  /** `length` undefined: not known. */
  #headersOf(answer: Answer, length: number | undefined, extra: AnswerHeaders | undefined): AnswerHeaders {
    if (length === 0 && answer.headers === undefined && this.#form === AS_MESOS) return NO_BODY;
    const headers: Record<string, string | number> = { ...this.#form.headers, ...answer.headers, ...extra };
    if (length !== 0 && answer.contentType !== undefined) headers['Content-Type'] = answer.contentType;
    if (length !== undefined) headers['Content-Length'] = length;
    return headers;
  }
}

/** Parts that are little together are one. */
function wholeOf(body: Answer['body']): Buffer | readonly BodyPart[] | undefined {
  if (typeof body === 'string') return Buffer.from(body, 'utf8');
  return isInParts(body) && bytesOf(body) <= MAX_JOINED_BYTES ? joinParts(body) : body;
}

function isInParts(body: Answer['body']): body is readonly BodyPart[] {
  return Array.isArray(body);
}
