/** What the identity providers of the tests have in common. They run in the test's own network namespace. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:https';
import type { APIRequestContext, Page } from 'playwright-core';
import { identityOf, newAuthority } from '../../harness/identities.js';

export const PROVIDER_CA = newAuthority();
export const CLIENT = { id: 'mesoctl', secret: 'client-secret_of.the+tests' } as const;
export const SIGNING_KEYS = generateKeyPairSync('rsa', { modulusLength: 2048 });
/** The tests move only the cluster's clock, so the providers' tokens must outlast those moves. */
export const TOKEN_SECONDS = 2 * 86_400;

export interface IdentityProvider {
  readonly issuer: string;
  /** Creates or changes a person. */
  setPerson(name: string, groups: readonly string[]): unknown;
  deletePerson(name: string): unknown;
  /** Signs in on a page that is on its way to the provider. */
  signIn(page: Page, name: string): Promise<void>;
  /** Confirms the device code in `url`. */
  confirm(client: APIRequestContext, url: string, name: string): Promise<void>;
  stop(): unknown;
}

export function certificateFor(origin: string): { readonly cert: string; readonly key: string } {
  const { certificate, key } = identityOf(PROVIDER_CA, 'agent', { names: [new URL(origin).hostname] });
  return { cert: certificate, key };
}

/** Returns a function that stops the server. */
export async function serveHttps(origin: string, listener: RequestListener): Promise<() => void> {
  const { hostname, port } = new URL(origin);
  const server = createServer(certificateFor(origin), listener).listen(Number(port || 443), hostname);
  await once(server, 'listening');
  return () => server.close().closeAllConnections();
}
