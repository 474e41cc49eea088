/** The state that the steps of one master's startup share. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { deferred } from '../../../base/system/deferred.js';
import type { Logger } from '../../../base/system/logger.js';
import { Router } from '../../../http/router.js';
import type { UpgradeRoute } from '../../../http/server.js';
import type { Address } from '../../../net/address.js';
import { SandboxFiles } from '../../../runtime/sandbox/files.js';
import type { Approver } from '../../../security/rules/approver.js';
import { createApprover } from '../../../security/rules/create-approver.js';
import type { OperatorTls } from '../../auth/nodes/operator-tls.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { SecurityMode } from '../../config/security-modes.js';
import type { ShutdownCoordinator } from '../../lifecycle/lifecycle.js';
import type { LinkRelay } from '../../link/relay/link-relay.js';
import { buildApproverOptions } from '../auth/approver-options.js';
import type { MasterAuthenticator } from '../auth/master-authenticator.js';
import { VisibilityFilterCache } from '../auth/visibility-filters.js';
import type { TunnelUpgradeRoute } from '../http/auth/tunnels.js';
import type { MasterStartOptions } from '../master-handle.js';
import type { RegistryLeadership } from '../registry/registry.js';
import { ResponseCache } from '../state-cache/response-cache.js';
import type { Whitelist } from '../whitelist.js';
import type { Announcer } from '../zookeeper/announcer.js';

/** The configuration, and the results of the checks that run before anything is opened. */
interface StartContext {
  readonly config: MasterConfig;
  readonly logger: Logger;
  readonly lifecycle: ShutdownCoordinator;
  readonly options: MasterStartOptions;
  readonly masterAuthenticator: MasterAuthenticator;
  readonly security: SecurityMode;
  readonly tls: OperatorTls;
  readonly hasServices: boolean;
  readonly relays: boolean;
}

export class MasterComponents {
  readonly context: StartContext;
  readonly startedAt = systemClock.now();
  readonly router = new Router(['master']);
  readonly upgrades = new Map<string, UpgradeRoute>();
  readonly files = new SandboxFiles();
  readonly approver: Approver;
  readonly responseCache = new ResponseCache();
  readonly visibilityFilters: VisibilityFilterCache;
  readonly ended = deferred<void>();
  /** Resolves when this master first leads or follows a leader. */
  readonly led = deferred<void>();
  isLeading = false;
  /** Set while a single master bootstraps its cluster. Agents wait for it, because a rejection would make them back off. */
  bootstrapping: Promise<void> | undefined;
  // The next four are set during startup, after the callbacks that use them have been created.
  tunnels: TunnelUpgradeRoute | undefined;
  announcer: Announcer | undefined;
  relay: LinkRelay | undefined;
  leaderElsewhere: () => Address | undefined = () => undefined;
  whitelist: Whitelist;

  constructor(context: StartContext, whitelist: Whitelist) {
    this.context = context;
    this.approver = createApprover(buildApproverOptions(context.config, context.security));
    this.visibilityFilters = new VisibilityFilterCache(this.approver, this.responseCache);
    this.whitelist = whitelist;
    // Avoid an unhandled rejection if the caller never awaits `ended`.
    this.ended.promise.catch(() => undefined);
  }

  onLeadership(leadership: RegistryLeadership): void {
    const { logger } = this.context;
    this.isLeading = leadership.kind === 'leading';
    if (!this.isLeading) this.tunnels?.close();
    switch (leadership.kind) {
      case 'leading':
        logger.info({ term: leadership.term, clusterId: leadership.clusterId }, 'this master is the leader');
        this.led.resolve();
        return;
      case 'following':
        logger.info({ term: leadership.term, leader: leadership.leader.pid }, 'following another master');
        this.led.resolve();
        return;
      case 'recovering':
        logger.info({ term: leadership.term }, 'elected leader; recovering the registry');
        return;
      case 'none':
        logger.info({}, 'no leader is elected');
    }
  }

  onFatal(error: unknown): void {
    const { logger, lifecycle } = this.context;
    logger.error({ error: getErrorMessage(error), stack: stackOf(error) }, 'fatal error; shutting down the master');
    this.ended.reject(error as Error);
    void lifecycle.stop('fatal error');
  }
}

/** Returns the stack trace only for internal errors, where it is useful. */
function stackOf(error: unknown): string | undefined {
  const isOurs = !(error instanceof MesoError) || error.code === 'INTERNAL';
  return isOurs && error instanceof Error ? error.stack : undefined;
}
