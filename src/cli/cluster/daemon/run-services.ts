/**
 * Implements `mesoctl services start`: runs the app and job scheduler standalone, instead of as a master's subprocess.
 */

import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { currentUserName } from '../../../base/system/account.js';
import { randomUuid } from '../../../base/system/random.js';
import { formatDuration } from '../../../base/text/duration.js';
import type { ClusterFlags } from '../../../client/contexts/choose-cluster.js';
import { resolveDirectAccess } from '../../../client/contexts/resolve-cluster.js';
import { MIN_LAUNCH_TIMEOUT_MS } from '../../../daemon/config/services-flags.js';
import { runDaemon } from '../../../daemon/lifecycle/run-daemon.js';
import { externalIp, isWildcard } from '../../../net/ip.js';
import { startServices } from '../../../services/main.js';
import { createServicesDeps } from '../../../services/parts.js';
import { validateScopeSubnet } from '../../../wire/scopes.js';
import { parseDurationFlag } from '../../shared/args/client-flags.js';
import { type ListenFlags, parseListenEndpoint } from '../../shared/args/listen-address.js';
import { createDaemonLogger } from './terminal-logger.js';

export interface ServicesFlags extends ClusterFlags, ListenFlags {
  readonly user?: string | undefined;
  readonly 'dns-port'?: number | undefined;
  readonly 'task-launch-timeout': string;
  readonly 'stability-period': string;
  readonly 'scope-subnet': string;
  readonly 'max-service-port'?: number;
  readonly 'csi-plugin-config-dir'?: string | undefined;
  readonly debug: boolean;
}

const NOBODY = 'nobody';

/** Runs the scheduler until a signal or a fatal error. */
export async function runServices(flags: ServicesFlags): Promise<void> {
  const { ip, port } = parseListenEndpoint(flags, 'passwords and tokens would cross the network in plaintext');
  const launchTimeoutMs = parseDurationFlag('--task-launch-timeout', flags['task-launch-timeout']);
  if (launchTimeoutMs < MIN_LAUNCH_TIMEOUT_MS)
    throw invalidFlagError('--task-launch-timeout', `must be at least ${formatDuration(MIN_LAUNCH_TIMEOUT_MS)}`);
  const invalidSubnet = validateScopeSubnet(flags['scope-subnet']);
  if (invalidSubnet !== undefined) throw invalidFlagError('--scope-subnet', invalidSubnet.message);
  const { access, masters } = await resolveDirectAccess(flags, process.env);
  const dnsPort = flags['dns-port'];
  const options = {
    masters,
    access,
    ip,
    port,
    isPortWanted: true,
    dns: dnsPort === undefined ? undefined : { port: dnsPort, waitsForPort: false },
    hostname: isWildcard(ip) ? externalIp() : ip,
    ownNames: [],
    isSecure: false,
    user: flags.user ?? (process.geteuid?.() === 0 ? NOBODY : currentUserName()),
    // A random lease holder ID distinguishes several schedulers on one machine.
    holder: randomUuid(),
    delayMs: 0,
    launchTimeoutMs,
    stabilityPeriodMs: parseDurationFlag('--stability-period', flags['stability-period']),
    maxServicePort: flags['max-service-port'],
    scopeSubnet: flags['scope-subnet'],
    csiPluginConfigDir: flags['csi-plugin-config-dir'],
    logger: createDaemonLogger('mesoctl-services', flags.debug ? 'debug' : 'info'),
  };
  await runDaemon(async (signal) => {
    const services = await startServices({ ...options, ...createServicesDeps(options) });
    if (signal.aborted) void services.stop();
    else signal.addEventListener('abort', () => void services.stop(), { once: true });
    return services;
  });
}
