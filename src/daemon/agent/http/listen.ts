/** Assembles and starts the agent's HTTP server. */
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import { createHostGuard } from '../../../http/auth/host-guard.js';
import type { HttpLimits } from '../../../http/http-limits.js';
import { Router } from '../../../http/router.js';
import { HttpServer } from '../../../http/server.js';
import type { Endpoint } from '../../../net/address.js';
import { ALLOW_ALL_APPROVER } from '../../../security/rules/approver.js';
import { FORWARD_PROTOCOL } from '../../../wire/tunnel-protocol.js';
import { openAudit } from '../../http/audit/open-audit.js';
import type { ShutdownCoordinator } from '../../lifecycle/lifecycle.js';
import { allowedHostHeaderNames } from '../../lifecycle/own-address.js';
import type { AgentAccessControl } from '../auth/open-access.js';
import type { ExecutorDriverServer } from '../drivers/open-drivers.js';
import { AGENT_PROCESS_NAME, SIGNED_LIBPROCESS_NAME_PATTERN } from '../drivers/process-names.js';
import type { AgentHandlerContext } from './handler-context.js';
import { createForwardUpgradeRoute } from './port-forwarding.js';
import { addAgentRoutes } from './routes.js';

export interface ListenOptions {
  readonly context: AgentHandlerContext;
  readonly logger: Logger;
  /** Closes the server and the audit log at shutdown. */
  readonly lifecycle: ShutdownCoordinator;
  readonly access: AgentAccessControl;
  readonly drivers: ExecutorDriverServer | undefined;
  readonly isSecured: boolean;
  readonly ip: string;
  readonly limits: Partial<HttpLimits> | undefined;
  /** The port that the previous agent process used. */
  readonly lastPort: number | undefined;
  agentId(): string | undefined;
}

/** Time for open requests to finish at shutdown. */
const CLOSE_GRACE_MS = 1_000;

/** Starts listening. With port 0 it tries the previous port first, so that addresses cached by clients stay valid. */
export async function listenAsAgent(options: ListenOptions): Promise<Endpoint> {
  const { access, agentId, drivers, ip, isSecured, lastPort, lifecycle, logger, context } = options;
  const { config } = context;
  const router = new Router([AGENT_PROCESS_NAME], SIGNED_LIBPROCESS_NAME_PATTERN);
  addAgentRoutes(router, context);
  const audit = await openAudit({ config, logger, isSecured, clock: systemClock, member: agentId });
  if (audit !== undefined) lifecycle.defer('audit log', () => audit.close());
  const forwarding = createForwardUpgradeRoute(context, access.approver ?? ALLOW_ALL_APPROVER, audit?.auditor);
  const listenAt = async (port: number) => {
    const server = new HttpServer({
      router,
      upgrades: new Map([[FORWARD_PROTOCOL, forwarding]]),
      hostGuard: createHostGuard(allowedHostHeaderNames(config)),
      logger,
      limits: options.limits,
      auditor: audit?.auditor,
      authenticator: access.authenticator,
      approver: access.approver,
      secure: access.port,
      sniffer: drivers?.listener,
    });
    const bound = await server.listen({ ip, port });
    lifecycle.defer('http server', () => server.close(CLOSE_GRACE_MS));
    if (drivers !== undefined) lifecycle.defer('drivers', () => drivers.close());
    return bound;
  };
  return config.port === 0 && lastPort !== undefined
    ? listenAt(lastPort).catch(() => listenAt(0))
    : listenAt(config.port);
}
