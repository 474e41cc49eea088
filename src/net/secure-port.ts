/**
 * A port that speaks TLS. The first byte of a connection tells whether its client does: 22 begins a handshake, and nothing that a port takes
 * plainly begins with it. What comes out is an ordinary socket, so servers do not know the difference.
 *
 * Invariants: a client is served when its handshake is over, and not before; it has `HANDSHAKE_MS` to end it, and by default as long to begin. Its
 * certificate is asked for and not judged here (peer.ts).
 */
import type { Socket } from 'node:net';
import { createSecureContext, createServer, type Server, type TlsOptions } from 'node:tls';
import { CLUSTER_NAME, isOfCluster } from '../security/certificates/names.js';
import { Handshakes } from './handshakes.js';
import type { KeyRing } from './key-ring.js';
import { notePeer } from './peer.js';
import { type Audience, differsByAudience, type OwnCertificate, serverOptions, type TlsRules } from './tls-context.js';

export interface SecurePort {
  /** Who we are in the cluster, and who belongs to it. undefined: a server with TLS that is in no secured cluster. */
  readonly keys?: KeyRing | undefined;
  /** For whoever does not ask for a node of the cluster: browsers and other tools. undefined: that of `keys`. */
  readonly shown?: OwnCertificate | undefined;
  /** Tells of those that follow `shown`. Returns a function that ends it. */
  readonly onShown?: ((listener: (next: OwnCertificate) => void) => () => void) | undefined;
  /** What becomes of clients that do not speak TLS. */
  readonly plain: 'refused' | 'taken';
  readonly rules?: TlsRules | undefined;
}

/** What happens to a connection that has not sent its first byte. */
export interface SilencePolicy {
  readonly timeoutMs: number;
  /** Returns whether the connection may stay open past the timeout. */
  readonly tryExempt: (socket: Socket) => boolean;
}

export interface DoorOptions {
  /** undefined: a silent connection is closed after `HANDSHAKE_MS`. */
  readonly silence?: SilencePolicy | undefined;
  readonly secure: SecurePort;
  /** Decrypted, or plain where that is taken. */
  readonly onSocket: (socket: Socket) => void;
  /** Tells a client that it has to speak TLS, and ends the connection. */
  readonly refusePlain: (socket: Socket) => void;
}

const FIRST_BYTE_OF_TLS = 22;
const HANDSHAKE_MS = 10_000;

/** Takes the sockets that a port accepts, and hands them on when they are ready. */
export class SecureDoor {
  readonly #options: DoorOptions;
  /** Listens nowhere. Another one takes its place when keys are renewed, and handshakes that have begun end with it. */
  #server: Server;
  readonly #handshakes = new Handshakes((socket) => this.#server.emit('connection', socket));
  /** Listeners for all sockets: closures for each would stay as long as the connection. */
  readonly #forget: (this: Socket) => void;
  readonly #look: (this: Socket) => void;
  readonly #onSilence: (this: Socket) => void;
  readonly #stopRenewals: readonly ((() => void) | undefined)[];
  #shown: OwnCertificate | undefined;

  constructor(options: DoorOptions) {
    this.#options = options;
    const { keys, onShown, shown } = options.secure;
    this.#shown = shown;
    this.#server = this.#prepare();
    const door = this;
    this.#forget = function forget(this: Socket) {
      door.#handshakes.remove(this);
    };
    this.#look = function look(this: Socket) {
      door.#onFirstBytes(this);
    };
    this.#onSilence = function onSilence(this: Socket) {
      if (options.silence?.tryExempt(this) !== true) this.destroy();
    };
    const renew = () => {
      this.#server = this.#prepare();
    };
    this.#stopRenewals = [
      keys?.onChange(renew),
      onShown?.((next) => {
        this.#shown = next;
        renew();
      }),
    ];
  }

  receive(socket: Socket): void {
    socket.on('error', ignore).on('close', this.#forget).once('readable', this.#look);
    socket.setTimeout(this.#options.silence?.timeoutMs ?? HANDSHAKE_MS, this.#onSilence);
  }

  /** Of the port: renewed keys do not concern it any more. */
  close(): void {
    for (const stop of this.#stopRenewals) stop?.();
  }

  #onFirstBytes(socket: Socket): void {
    const bytes = socket.read() as Buffer | null;
    if (bytes === null) {
      socket.destroy();
      return;
    }
    socket.setTimeout(0, this.#onSilence).unshift(bytes);
    const { onSocket, refusePlain, secure } = this.#options;
    if (bytes[0] === FIRST_BYTE_OF_TLS) {
      // A client that ends while it still shakes hands would be waited for otherwise; HTTPS servers of Node have it so, too.
      socket.allowHalfOpen = false;
      this.#handshakes.add(socket.setTimeout(HANDSHAKE_MS, cut));
      return;
    }
    socket.off('error', ignore).off('close', this.#forget);
    if (secure.plain === 'taken') onSocket(socket);
    else refusePlain(socket);
  }

  #prepare(): Server {
    const { keys, rules } = this.#options.secure;
    return createServer(
      {
        ...serverOptions(this.#shown, keys?.identity, rules),
        ...this.#byName(),
        handshakeTimeout: HANDSHAKE_MS,
        requestCert: keys !== undefined || rules?.requiresClientCertificate === true,
        rejectUnauthorized: rules?.requiresClientCertificate === true,
      },
      (socket) => {
        this.#handshakes.remove(socket);
        if (keys !== undefined) notePeer(socket, keys);
        this.#options.onSocket(socket);
      },
    );
  }

  /** Asking for a name costs each connection something, so only where the answer differs. */
  #byName(): Pick<TlsOptions, 'SNICallback'> {
    const { keys, rules } = this.#options.secure;
    if (keys === undefined || (this.#shown === undefined && !differsByAudience(keys.identity))) return {};
    const contextFor = (audience: Audience) =>
      createSecureContext(serverOptions(undefined, keys.identity, rules, audience));
    const [nodes, clients] = [contextFor('nodes'), contextFor('clients')];
    return {
      SNICallback: (name, done) =>
        done(null, isOfCluster(name) ? (name.toLowerCase() === CLUSTER_NAME ? nodes : clients) : undefined),
    };
  }
}

function ignore(): void {}

function cut(this: Socket): void {
  this.destroy();
}
