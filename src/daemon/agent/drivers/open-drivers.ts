/** Creates the components that serve v0 driver executors as soon as the agent listens. */
import type { Logger } from '../../../base/system/logger.js';
import { createHostGuard } from '../../../http/auth/host-guard.js';
import type { AgentConfig } from '../../config/agent-config.js';
import { LibprocessTransport } from '../../libprocess/transport.js';
import { allowedHostHeaderNames } from '../../lifecycle/own-address.js';
import type { AgentAccessControl } from '../auth/open-access.js';
import type { AgentView } from '../core/model/view.js';
import { DriverListener } from './driver-listener.js';
import { LibprocessNameSigner } from './process-names.js';

export interface ExecutorDriverServer {
  readonly transport: LibprocessTransport;
  readonly listener: DriverListener;
  readonly names: LibprocessNameSigner;
  /**
   * Closes driver connections. Call it before closing the server, which would wait for them. Executors keep running.
   */
  close(): void;
}

export interface ExecutorDriverServerOptions {
  readonly config: AgentConfig;
  readonly logger: Logger;
  readonly access: AgentAccessControl;
  /** Returns undefined while the agent recovers. */
  findView(): AgentView | undefined;
}

/** Returns undefined if v0 drivers are disabled. */
export function openExecutorDriverServer({
  access,
  config,
  findView,
  logger,
}: ExecutorDriverServerOptions): ExecutorDriverServer | undefined {
  if (config.v0Drivers === false) return undefined;
  const transport = new LibprocessTransport({
    logger,
    hostGuard: createHostGuard(allowedHostHeaderNames(config)),
    allowsAnyAddress: false,
    addressHint: 'make the executor listen on an address of its own container; check LIBPROCESS_IP in its environment',
  });
  const { driverKey, refusesPlain = false } = access;
  const allowsRemotePlaintext = driverKey === undefined && !refusesPlain;
  const listener = new DriverListener({ transport, logger, findView, allowsRemotePlaintext });
  const close = () => {
    listener.close();
    transport.close();
  };
  return { transport, listener, names: new LibprocessNameSigner(driverKey), close };
}
