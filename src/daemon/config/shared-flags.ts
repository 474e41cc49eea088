/** Flags that masters and agents share, and the rules that both tables need. */
import { isRejection, type Rejection } from '../../base/rejection.js';
import type { LogLevel } from '../../base/system/logger.js';
import { validateRole } from '../../wire/validation/roles.js';
import { SECURITY_MODES, type SecurityMode } from '../security/security-mode.js';
import { doubtAboutHostname } from './doubts.js';
import { type FlagKind, flag, optionalFlag } from './flag.js';
import * as kinds from './flag-kinds.js';
import { TLS_FLAGS } from './tls-flags.js';
import { defaultWorkDir } from './work-dir.js';

const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'silent'];

/** The token is redacted, because it is sufficient to join the cluster. */
const joinToken: FlagKind<string> = {
  ...kinds.text,
  label: 'TOKEN',
  allowed: 'a join token, mcj_...',
  show: () => 'mcj_...',
};

/** Returns the network, security, storage and logging flags for one daemon. */
export function sharedFlags(daemon: 'master' | 'agent', defaultPort: number) {
  return {
    ip: flag<string>(
      {
        name: 'ip',
        summary:
          daemon === 'master'
            ? 'address to listen on; a cluster that others reach is secured unless --insecure says otherwise'
            : 'address to listen on; any but loopback needs a secured cluster, or --insecure',
        kind: kinds.ip,
        group: 'network',
        environment: ['LIBPROCESS_IP'],
      },
      '127.0.0.1',
    ),
    ipWaitMs: optionalFlag<number>({
      name: 'ip-wait',
      summary: 'how long to wait for the machine to get that address, as at boot; then it ends with 1, not 2',
      kind: kinds.duration(),
      group: 'network',
    }),
    port: flag<number>(
      {
        name: 'port',
        summary: 'port to listen on; 0 takes any free one',
        kind: kinds.port,
        group: 'network',
        environment: ['LIBPROCESS_PORT'],
      },
      String(defaultPort),
    ),
    insecure: flag<boolean>(
      {
        name: 'insecure',
        summary: 'allow an address that others can reach, without authentication',
        kind: kinds.boolean,
        group: 'security',
      },
      'false',
    ),
    security: optionalFlag<SecurityMode>({
      name: 'security',
      summary:
        'whether others must say who they are: off, required, or optional while a cluster changes from one to the other',
      kind: kinds.oneOf(SECURITY_MODES),
      group: 'security',
    }),
    token: optionalFlag<string>({
      name: 'token',
      summary: `join token: makes this ${daemon} a part of a secured cluster, once; later it does nothing`,
      kind: joinToken,
      group: 'security',
      environment: ['MESOCTL_JOIN_TOKEN'],
    }),
    tokenFile: optionalFlag<string>({
      name: 'token-file',
      summary: 'file with the join token',
      kind: kinds.path,
      group: 'security',
    }),
    hostname: optionalFlag<string>({
      name: 'hostname',
      summary: `name that this ${daemon} announces (default: its address)`,
      kind: { ...kinds.text, doubt: doubtAboutHostname },
      group: 'network',
    }),
    allowedHosts: optionalFlag<readonly string[]>({
      name: 'allowed-hosts',
      summary: 'other names that requests may be sent to, as that of a proxy in front',
      kind: kinds.list('NAME,...', () => undefined),
      group: 'network',
    }),
    advertiseIp: optionalFlag<string>({
      name: 'advertise-ip',
      summary: 'address that others use to reach it (default: --ip)',
      kind: kinds.ip,
      group: 'network',
      environment: ['LIBPROCESS_ADVERTISE_IP'],
    }),
    advertisePort: optionalFlag<number>({
      name: 'advertise-port',
      summary: 'port that others use to reach it (default: --port)',
      kind: kinds.advertisedPort,
      group: 'network',
      environment: ['LIBPROCESS_ADVERTISE_PORT'],
    }),
    readyFile: optionalFlag<string>({
      name: 'ready-file',
      summary: 'write address and id as JSON to this file once it can be used',
      kind: kinds.path,
      group: 'storage',
    }),
    workDir: flag<string>(
      {
        name: 'work-dir',
        summary: 'directory of everything that must survive a restart',
        kind: kinds.path,
        group: 'storage',
      },
      (context) => defaultWorkDir(daemon, context),
    ),
    ...TLS_FLAGS,
    domain: optionalFlag({
      name: 'domain',
      summary: 'fault domain (region and zone)',
      kind: kinds.domain,
      group: 'cluster',
    }),
    logLevel: flag<LogLevel>(
      {
        name: 'logging-level',
        summary: 'least severe messages that are logged',
        kind: kinds.oneOf(LOG_LEVELS, { warning: 'warn' }),
        group: 'other',
        aliases: ['log-level'],
      },
      'info',
    ),
    auditLog: optionalFlag<string>({
      name: 'audit-log',
      summary:
        'file that says who changed, ran or was refused what, or "none" (default: audit.log in --work-dir of a secured cluster)',
      kind: kinds.path,
      group: 'security',
    }),
    externalLogFile: optionalFlag<string>({
      name: 'external-log-file',
      summary: `file that something else writes the log of this ${daemon} to; clients read it as /${daemon === 'agent' ? 'slave' : daemon}/log`,
      kind: kinds.path,
      group: 'other',
    }),
  };
}

export function checkRoles(roles: readonly string[]): Rejection | undefined {
  return roles.map(validateRole).find(isRejection);
}
