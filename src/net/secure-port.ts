/**
 * TLS termination for a listening port. The first byte identifies a TLS client: 22 starts a handshake, and no supported
 * plaintext protocol starts with it. Servers receive an ordinary socket in both cases.
 *
 * Invariants: a TLS client is served only after its handshake. It has `HANDSHAKE_MS` to complete it, and by default as
 * long to start it. Client certificates are requested here and verified in peer.ts.
 */
import type { Socket } from 'node:net';
import { createSecureContext, createServer, type Server, type TlsOptions } from 'node:tls';
import { CLUSTER_SERVER_NAME, isClusterServerName } from '../security/certificates/names.js';
import { HandshakeLimiter } from './handshake-limiter.js';
import type { KeyRing } from './key-ring.js';
import { attachKeyRing } from './peer.js';
import {
  type CertificateAndKey,
  chainDependsOnPeerKind,
  type TlsPeerKind,
  type TlsProtocolSettings,
  tlsServerOptions,
} from './tls-context.js';

export interface TlsListenerConfig {
  /** This node's identity and the cluster's CAs. Undefined for a TLS server outside a secured cluster. */
  readonly keys?: KeyRing | undefined;
  /**
   * Certificate for clients that do not request a cluster name through SNI, such as browsers. Defaults to the one in
   * `keys`.
   */
  readonly shown?: CertificateAndKey | undefined;
  /** Subscribes to replacements of `shown`, and returns an unsubscribe function. */
  readonly onCertificateChange?: ((listener: (next: CertificateAndKey) => void) => () => void) | undefined;
  /** Whether plaintext clients are rejected or accepted. */
  readonly plain: 'refused' | 'taken';
  readonly rules?: TlsProtocolSettings | undefined;
}

/** Timeout policy for connections that have not sent any data. */
export interface FirstByteTimeoutPolicy {
  readonly timeoutMs: number;
  /** Returns whether the connection may stay open past the timeout. */
  readonly tryExempt: (socket: Socket) => boolean;
}

export interface TlsAcceptorOptions {
  /** If undefined, an idle connection is closed after `HANDSHAKE_MS`. */
  readonly silence?: FirstByteTimeoutPolicy | undefined;
  readonly secure: TlsListenerConfig;
  /** Receives each decrypted socket, and plaintext sockets if they are allowed. */
  readonly onSocket: (socket: Socket) => void;
  /** Responds that TLS is required and closes the connection. */
  readonly refusePlain: (socket: Socket) => void;
}

const FIRST_BYTE_OF_TLS = 22;
const HANDSHAKE_MS = 10_000;

/** Detects TLS on accepted sockets, performs the handshake and passes them on. */
export class TlsAcceptor {
  readonly #options: TlsAcceptorOptions;
  /**
   * A TLS server that only performs handshakes and never listens. It is replaced when keys are renewed; handshakes in
   * progress finish on the old one.
   */
  #server: Server;
  readonly #handshakes = new HandshakeLimiter((socket) => this.#server.emit('connection', socket));
  /** Event handlers shared by all sockets. Per-socket closures would stay in memory as long as the connection. */
  readonly #onClose: (this: Socket) => void;
  readonly #onReadable: (this: Socket) => void;
  readonly #onSilence: (this: Socket) => void;
  readonly #stopRenewals: readonly ((() => void) | undefined)[];
  #servedCertificate: CertificateAndKey | undefined;

  constructor(options: TlsAcceptorOptions) {
    this.#options = options;
    const { keys, onCertificateChange, shown } = options.secure;
    this.#servedCertificate = shown;
    this.#server = this.#prepare();
    const acceptor = this;
    this.#onClose = function onClose(this: Socket) {
      acceptor.#handshakes.remove(this);
    };
    this.#onReadable = function onReadable(this: Socket) {
      acceptor.#onFirstBytes(this);
    };
    this.#onSilence = function onSilence(this: Socket) {
      // Read pending input first, in case this process was the one that stalled.
      setImmediate(() => {
        if (this.bytesRead === 0 && !this.destroyed && options.silence?.tryExempt(this) !== true) this.destroy();
      });
    };
    const renew = () => {
      this.#server = this.#prepare();
    };
    this.#stopRenewals = [
      keys?.onChange(renew),
      onCertificateChange?.((next) => {
        this.#servedCertificate = next;
        renew();
      }),
    ];
  }

  receive(socket: Socket): void {
    socket.on('error', ignore).on('close', this.#onClose).once('readable', this.#onReadable);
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
      this.#handshakes.add(socket.setTimeout(HANDSHAKE_MS, destroySocket));
      return;
    }
    socket.off('error', ignore).off('close', this.#onClose);
    if (secure.plain === 'taken') onSocket(socket);
    else refusePlain(socket);
  }

  #prepare(): Server {
    const { keys, rules } = this.#options.secure;
    return createServer(
      {
        ...tlsServerOptions(this.#servedCertificate, keys?.identity, rules),
        ...this.#sniOptions(),
        handshakeTimeout: HANDSHAKE_MS,
        requestCert: keys !== undefined || rules?.requiresClientCertificate === true,
        rejectUnauthorized: rules?.requiresClientCertificate === true,
      },
      (socket) => {
        this.#handshakes.remove(socket);
        if (keys !== undefined) attachKeyRing(socket, keys);
        this.#options.onSocket(socket);
      },
    );
  }

  /**
   * Returns an SNI callback only if the certificate depends on the requested name, because the callback slows every
   * connection.
   */
  #sniOptions(): Pick<TlsOptions, 'SNICallback'> {
    const { keys, rules } = this.#options.secure;
    if (keys === undefined || (this.#servedCertificate === undefined && !chainDependsOnPeerKind(keys.identity)))
      return {};
    const contextFor = (peerKind: TlsPeerKind) =>
      createSecureContext(tlsServerOptions(undefined, keys.identity, rules, peerKind));
    const [nodes, clients] = [contextFor('nodes'), contextFor('clients')];
    return {
      SNICallback: (name, done) =>
        done(
          null,
          isClusterServerName(name) ? (name.toLowerCase() === CLUSTER_SERVER_NAME ? nodes : clients) : undefined,
        ),
    };
  }
}

function ignore(): void {}

function destroySocket(this: Socket): void {
  this.destroy();
}
