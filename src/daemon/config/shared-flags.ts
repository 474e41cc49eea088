/** Flags that masters and agents share, and the rules that both tables need. */

import { type FlagKind, flagWithDefault, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';
import { isRejection, type Rejection } from '../../base/rejection.js';
import type { LogLevel } from '../../base/system/logger.js';
import { defaultWorkDir } from '../../base/system/work-dir.js';
import { isIpAddress } from '../../net/ip.js';
import { validateRole } from '../../wire/validation/roles.js';
import * as daemonKinds from './flag-kinds.js';
import { SECURITY_MODES } from './security-modes.js';
import { TLS_FLAGS } from './tls-flags.js';

const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error', 'silent'];

/** The token is redacted, because it is sufficient to join the cluster. */
const joinToken: FlagKind<string> = {
  ...kinds.text,
  label: 'TOKEN',
  allowed: 'a join token, mcj_...',
  redact: () => 'mcj_...',
};

/** Returns the network, security, storage and logging flags for one daemon. */
export function sharedFlags(daemon: 'master' | 'agent', defaultPort: number) {
  return {
    ip: flagWithDefault(
      {
        name: 'ip',
        summary:
          daemon === 'master'
            ? 'address to listen on; an externally reachable cluster is secured unless --insecure is set'
            : 'address to listen on; a non-loopback address requires a secured cluster or --insecure',
        kind: daemonKinds.ip,
        group: 'network',
        environment: ['LIBPROCESS_IP'],
      },
      '127.0.0.1',
    ),
    ipWaitMs: optionalFlag({
      name: 'ip-wait',
      summary:
        'time to wait for the host to get the --ip address, such as at boot; on timeout, exit with 1 instead of 2',
      kind: kinds.duration(),
      group: 'network',
    }),
    port: flagWithDefault(
      {
        name: 'port',
        summary: 'port to listen on; 0 selects a free port',
        kind: kinds.port,
        group: 'network',
        environment: ['LIBPROCESS_PORT'],
      },
      String(defaultPort),
    ),
    insecure: flagWithDefault(
      {
        name: 'insecure',
        summary: 'allow listening on an externally reachable address without authentication',
        kind: kinds.boolean,
        group: 'security',
      },
      'false',
    ),
    /** If unset, `chooseSecurityMode` derives the mode from the address and the work directory. */
    security: optionalFlag({
      name: 'security',
      summary: 'authentication mode: off, required, or optional while migrating between the two',
      kind: kinds.oneOf(SECURITY_MODES),
      group: 'security',
    }),
    token: optionalFlag({
      name: 'token',
      summary: `token for joining this ${daemon} to a secured cluster; ignored once joined`,
      kind: joinToken,
      group: 'security',
      environment: ['MESOCTL_JOIN_TOKEN'],
    }),
    tokenFile: optionalFlag({
      name: 'token-file',
      summary: 'file with the join token',
      kind: kinds.path,
      group: 'security',
    }),
    hostname: optionalFlag({
      name: 'hostname',
      summary: `hostname that this ${daemon} advertises (default: its address)`,
      kind: { ...kinds.text, warningFor: hostnameWarning },
      group: 'network',
    }),
    allowedHosts: optionalFlag({
      name: 'allowed-hosts',
      summary: 'additional hostnames to accept in requests, such as that of a reverse proxy',
      kind: kinds.list('NAME,...', () => undefined),
      group: 'network',
    }),
    advertiseIp: optionalFlag({
      name: 'advertise-ip',
      summary: 'address advertised to clients and other nodes (default: --ip)',
      kind: daemonKinds.ip,
      group: 'network',
      environment: ['LIBPROCESS_ADVERTISE_IP'],
    }),
    advertisePort: optionalFlag({
      name: 'advertise-port',
      summary: 'port advertised to clients and other nodes (default: --port)',
      kind: kinds.advertisedPort,
      group: 'network',
      environment: ['LIBPROCESS_ADVERTISE_PORT'],
    }),
    readyFile: optionalFlag({
      name: 'ready-file',
      summary: 'write the address and id as JSON to this file when ready',
      kind: kinds.path,
      group: 'storage',
    }),
    workDir: flagWithDefault(
      {
        name: 'work-dir',
        summary: 'directory for state that persists across restarts; without root, the default is below ~/.local/state',
        kind: kinds.path,
        group: 'storage',
      },
      (context) => defaultWorkDir(daemon, context),
    ),
    diskWarning: optionalFlag({
      name: 'disk-warning',
      summary: 'used fraction of the disk above which a problem is listed; 1 turns it off (default: 0.85)',
      kind: kinds.fraction({ min: 0, max: 1 }),
      group: 'storage',
    }),
    ...TLS_FLAGS,
    domain: optionalFlag({
      name: 'domain',
      summary: 'fault domain (region and zone)',
      kind: daemonKinds.domain,
      group: 'cluster',
    }),
    logLevel: flagWithDefault(
      {
        name: 'logging-level',
        summary: 'minimum severity of logged messages',
        kind: kinds.oneOf(LOG_LEVELS, { warning: 'warn' }),
        group: 'other',
        aliases: ['log-level'],
      },
      'info',
    ),
    auditLog: optionalFlag({
      name: 'audit-log',
      summary:
        'audit log file for changes, executions and denied requests, or "none" (default: audit.log in --work-dir of a secured cluster)',
      kind: kinds.path,
      group: 'security',
    }),
    externalLogFile: optionalFlag({
      name: 'external-log-file',
      summary: `externally managed log file of this ${daemon}; served to clients as /${daemon === 'agent' ? 'slave' : daemon}/log`,
      kind: kinds.path,
      group: 'other',
    }),
  };
}

export function validateRoleNames(roles: readonly string[]): Rejection | undefined {
  return roles.map(validateRole).find(isRejection);
}

function hostnameWarning(hostname: string): string | undefined {
  return isIpAddress(hostname) || !/[^\p{L}\p{N}._-]/u.test(hostname)
    ? undefined
    : 'not a valid hostname: omit any port, scheme or spaces';
}
