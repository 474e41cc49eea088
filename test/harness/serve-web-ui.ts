/** Serves the web UI outside a master process. */
import pino from 'pino';
import { systemClock } from '../../src/base/system/clock.js';
import { MasterAuthenticator } from '../../src/daemon/master/auth/master-authenticator.js';
import { addSignInRoutes, sendSecret } from '../../src/daemon/master/http/auth/sign-in.js';
import { addWebUi } from '../../src/daemon/master/views/web-ui.js';
import { PUBLIC_ACCESS } from '../../src/http/auth/access.js';
import { createHostGuard } from '../../src/http/auth/host-guard.js';
import { Router } from '../../src/http/router.js';
import { HttpServer, type UpgradeRoute } from '../../src/http/server.js';
import { SSO_PATH } from '../../src/wire/sso-protocol.js';

export interface WebServer {
  readonly port: number;
  close(): Promise<void>;
}

export interface WebServerOptions {
  readonly port?: number;
  /** A file in the format of --credentials. If set, clients must authenticate against it. */
  readonly credentials?: string;
}

/** Serves the web UI for the local master at `masterPort`. */
export async function serveWebUi(masterPort: number, options: WebServerOptions = {}): Promise<WebServer> {
  const { credentials, port = 0 } = options;
  const router = new Router([]);
  const upgrades = new Map<string, UpgradeRoute>();
  const logger = pino({ level: 'warn' });
  const settings = { master: { host: '127.0.0.1', port: masterPort }, servedBy: 'm1:5050', version: '0.1.0' };
  const config = { credentials, authenticatesOperators: credentials !== undefined };
  const doorman = new MasterAuthenticator({ config, security: 'off', clock: systemClock, logger });
  const ui = addWebUi({ router, upgrades }, { settings, logger });
  addSignInRoutes(router, doorman);
  router.add(SSO_PATH, { methods: ['GET'], access: PUBLIC_ACCESS, handle: (to) => sendSecret(to, { redirects: [] }) });
  const { authenticator } = doorman;
  const server = new HttpServer({ router, hostGuard: createHostGuard([]), logger, upgrades, authenticator });
  const at = await server.listen({ ip: '127.0.0.1', port });
  return {
    port: at.port,
    async close() {
      await ui.close();
      await server.close(100);
    },
  };
}
