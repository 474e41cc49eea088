/**
 * What a master and its process of services say to each other, over the channel that Node makes between them. The process has no settings and no
 * credentials of its own: all of them come this way.
 */
import type { LogLevel } from '../base/system/logger.js';
import type { Address } from '../net/address.js';
import type { SecurePort } from '../net/secure-port.js';
import type { OwnCertificate } from '../net/tls-context.js';
import type { NodeIdentity } from '../security/identity.js';
import type { Shown } from './renewed-access.js';
import type { AccessRequest, AccessSettings, AccessUpdate } from './services-access-channel.js';

export interface ServicesSettings {
  /** The master itself; others are found by it. */
  readonly master: Address;
  /** Names the process among those of the cluster; the same after a restart. */
  readonly holder: string;
  readonly ip: string;
  readonly port: number;
  /** Somebody asked for the port: no other will do. */
  readonly isPortWanted: boolean;
  /** undefined: it answers no DNS. */
  readonly dnsPort?: number | undefined;
  /** By which name others reach this machine. */
  readonly hostname: string;
  /** Other names that requests may be sent to. */
  readonly ownNames: readonly string[];
  /** Of tasks that name none. */
  readonly user: string;
  /** The value of --task-launch-timeout. */
  readonly launchTimeoutMs?: number | undefined;
  /** Before it tries to schedule. */
  readonly delayMs: number;
  readonly logLevel: LogLevel;
  /** undefined: plain HTTP. */
  readonly tls?: ServicesTls | undefined;
  /** Whoever asks has to say who they are. */
  readonly isSecured: boolean;
  readonly accessControl: AccessSettings;
}

/** As the port of the master has it. */
export interface ServicesTls extends Pick<SecurePort, 'plain' | 'rules' | 'shown'> {
  readonly identity?: NodeIdentity | undefined;
}

export type ToServices =
  | AccessUpdate
  | { readonly kind: 'start'; readonly settings: ServicesSettings }
  /** Keys of the node, or the authorities, are others. */
  | { readonly kind: 'identity'; readonly identity: NodeIdentity }
  | { readonly kind: 'shown'; readonly certificate: OwnCertificate }
  | {
      readonly kind: 'ticket';
      readonly number: number;
      readonly ticket: Shown | { readonly error: string };
    }
  | { readonly kind: 'ping' }
  /** End, and say so to whoever waits. */
  | { readonly kind: 'stop' };

export type FromServices =
  | AccessRequest
  /** It listens to us. */
  | { readonly kind: 'ready' }
  | { readonly kind: 'serving'; readonly url: string }
  | { readonly kind: 'ticket'; readonly number: number }
  | { readonly kind: 'pong' }
  | {
      readonly kind: 'log';
      readonly level: Exclude<LogLevel, 'silent'>;
      readonly fields: object;
      readonly message: string;
    };
