/** The package oidc-provider. It rotates refresh tokens, and reports groups only in UserInfo. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import Provider from 'oidc-provider';
import { CLIENT, type IdentityProvider, SIGNING_KEYS, serveHttps, TOKEN_SECONDS } from './provider.js';

const MODELS = ['AccessToken', 'DeviceCode', 'Grant', 'IdToken', 'Interaction', 'RefreshToken', 'Session'];

export interface NodeProvider extends IdentityProvider {
  readonly refreshTokens: readonly string[];
  /** Calls `listener` with the code that a person must confirm, whenever a device flow starts. */
  onDeviceCode(listener: (userCode: string) => unknown): void;
}

export async function startNodeProvider(issuer: string, redirects: readonly string[]): Promise<NodeProvider> {
  const people = new Map<string, readonly string[]>();
  const refreshTokens: string[] = [];
  const grant_types = ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'];
  const provider = new Provider(issuer, {
    clients: [{ client_id: CLIENT.id, client_secret: CLIENT.secret, redirect_uris: redirects, grant_types }],
    claims: { profile: ['preferred_username'], groups: ['groups'] },
    cookies: { keys: ['test'] },
    features: { deviceFlow: { enabled: true }, devInteractions: { enabled: false } },
    jwks: { keys: [SIGNING_KEYS.privateKey.export({ format: 'jwk' })] },
    rotateRefreshToken: true,
    ttl: Object.fromEntries(MODELS.map((model) => [model, TOKEN_SECONDS])),
    findAccount: (_: unknown, sub: string) =>
      people.get(sub) && { accountId: sub, claims: () => ({ sub, preferred_username: sub, groups: people.get(sub) }) },
  });
  // An opaque token is its own id.
  provider.on('refresh_token.saved', ({ jti }) => refreshTokens.push(jti));
  const interact = async (request: IncomingMessage, response: ServerResponse) => {
    const accountId = new URL(request.url ?? '', issuer).searchParams.get('login');
    if (accountId === null)
      return void response.setHeader('Content-Type', 'text/html').end('<form><input name="login"></form>');
    const grant = new provider.Grant({ accountId, clientId: CLIENT.id });
    grant.addOIDCScope('openid profile groups offline_access');
    return provider.interactionFinished(request, response, {
      login: { accountId },
      consent: { grantId: await grant.save() },
    });
  };
  const serve = provider.callback();
  return {
    issuer,
    refreshTokens,
    stop: await serveHttps(issuer, (request, response) =>
      request.url?.startsWith('/interaction/') ? void interact(request, response) : serve(request, response),
    ),
    onDeviceCode: (listener) => provider.on('device_authorization.success', (_, { user_code }) => listener(user_code)),
    setPerson: (name, groups) => people.set(name, groups),
    deletePerson: (name) => people.delete(name),
    async signIn(page, name) {
      await page.locator('[name=login]').fill(name);
      await page.keyboard.press('Enter');
    },
    async confirm(client, url, name) {
      const [, xsrf = ''] = /name="xsrf" value="([^"]+)"/.exec(await (await client.get(url)).text()) ?? [];
      const user_code = new URL(url).searchParams.get('user_code') ?? '';
      const form = await client.post(`${issuer}/device`, { form: { xsrf, user_code, confirm: 'yes' } });
      await client.get(`${form.url()}?login=${name}`, { failOnStatusCode: true });
    },
  };
}
