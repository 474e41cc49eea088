/**
 * TLS termination for a listening port. The first byte identifies a TLS client: 22 starts a handshake, and no supported
 * plaintext protocol starts with it. Servers receive an ordinary socket in both cases.
 *
 * Invariants: a TLS client is served only after its handshake. It has `HANDSHAKE_MS` to complete it, and by default as
 * long to start it. Client certificates are requested here and verified in peer.ts.
 */
import type { Socket } from 'node:net';
import { createSecureContext, createServer, type Server, type TlsOptions } from 'node:tls';
import { CLUSTER_NAME, isOfCluster } from '../security/certificates/names.js';
import { Handshakes } from './handshakes.js';
import type { KeyRing } from './key-ring.js';
import { notePeer } from './peer.js';
import { type Audience, differsByAudience, type OwnCertificate, serverOptions, type TlsRules } from './tls-context.js';

export interface SecurePort {
  /** This node's identity and the cluster's CAs. Undefined for a TLS server outside a secured cluster. */
  readonly keys?: KeyRing | undefined;
  /**
   * Certificate for clients that do not request a cluster name through SNI, such as browsers. Defaults to the one in
   * `keys`.
   */
  readonly shown?: OwnCertificate | undefined;
  /** Subscribes to replacements of `shown`, and returns an unsubscribe function. */
  readonly onShown?: ((listener: (next: OwnCertificate) => void) => () => void) | undefined;
  /** Whether plaintext clients are rejected or accepted. */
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
  /** If undefined, an idle connection is closed after `HANDSHAKE_MS`. */
  readonly silence?: SilencePolicy | undefined;
  readonly secure: SecurePort;
  /** Receives each decrypted socket, and plaintext sockets if they are allowed. */
  readonly onSocket: (socket: Socket) => void;
  /** Responds that TLS is required and closes the connection. */
  readonly refusePlain: (socket: Socket) => void;
}

const FIRST_BYTE_OF_TLS = 22;
const HANDSHAKE_MS = 10_000;

/** Detects TLS on accepted sockets, performs the handshake and passes them on. */
export class SecureDoor {
  readonly #options: DoorOptions;
  /**
   * A TLS server that only performs handshakes and never listens. It is replaced when keys are renewed; handshakes in
   * progress finish on the old one.
   */
  #server: Server;
  readonly #handshakes = new Handshakes((socket) => this.#server.emit('connection', socket));
  /** Event handlers shared by all sockets. Per-socket closures would stay in memory as long as the connection. */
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

  /** Unsubscribes from key renewals when the port closes. */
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
      // Do not wait for a client that half-closes during the handshake. Node's HTTPS server does the same.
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

  /**
   * Returns an SNI callback only if the certificate depends on the requested name, because the callback slows every
   * connection.
   */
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
