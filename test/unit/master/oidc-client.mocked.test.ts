/** Which failures of a refresh sign a person out, and which providers are asked for consent. */
import { createHash } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { type Grant, OidcClient } from '../../../src/daemon/master/sso/oidc-client.js';
import { fetchUrl } from '../../../src/net/outbound.js';
import type { DeviceFlowStart } from '../../../src/wire/sso-protocol.js';

vi.mock('../../../src/net/outbound.js', () => ({ fetchUrl: vi.fn() }));

const issuer = 'https://id.invalid';

it.each([
  ['{"error":"invalid_grant"}', 'application/json', 'unauthenticated'],
  [null, '', 'unauthenticated'],
  ['<h1>Bad Request</h1>', 'text/html', 'unavailable'],
  ['{"message":"Bad Request"}', 'application/json', 'unavailable'],
])('a 400 with the body %s and the type %j is %s', async (body, type, code) => {
  vi.mocked(fetchUrl)
    .mockResolvedValueOnce(Response.json({ issuer, token_endpoint: `${issuer}/token` }))
    .mockResolvedValueOnce(new Response(body, { status: 400, headers: { 'content-type': type } }));
  const client = (await OidcClient.discover({ issuer, client_id: 'c' }, '')) as OidcClient;
  expect(await client.refresh('r')).toMatchObject({ code });
});

it.each([
  [{}, 'consent'],
  [{ cloud_instance_name: 'microsoftonline.com' }, null],
])('a provider with the metadata %j gets the prompt %s', async (metadata, prompt) => {
  vi.mocked(fetchUrl).mockResolvedValueOnce(Response.json({ issuer, authorization_endpoint: issuer, ...metadata }));
  const client = (await OidcClient.discover({ issuer, client_id: 'c' }, '')) as OidcClient;
  const { url } = await client.startCodeFlow('https://m1/ui');
  expect(new URL(url).searchParams.get('prompt')).toBe(prompt);
});

/** Returns a client whose provider sends `body` in every response after the discovery. */
async function clientOf({ body = {}, metadata = {}, provider = {}, secret = '', status = 200 }) {
  const endpoints = ['authorization', 'device_authorization', 'token', 'userinfo'].map((name) => [
    `${name}_endpoint`,
    issuer,
  ]);
  vi.mocked(fetchUrl)
    .mockReset()
    .mockResolvedValueOnce(Response.json({ issuer, ...Object.fromEntries(endpoints), ...metadata }))
    .mockImplementation(async () => Response.json(body, { status }));
  return (await OidcClient.discover({ issuer, client_id: 'c', ...provider }, secret)) as OidcClient;
}

const grantOf = (claims?: object) => ({ access_token: 'a', claims: () => claims }) as Grant;

it.each([
  [{ email: 'a@b.test', email_verified: true }, {}, { names: ['ann', 'a@b.test', '7'] }],
  [{ email: 'a@b.test', email_verified: 'false' }, {}, { names: ['ann', '7'] }],
  [{ email: 'a@b.test' }, { name_claim: 'email' }, { names: [] }],
  [{ preferred_username: undefined }, {}, { names: ['info', '7'], groups: ['dev'] }],
  [{ groups: undefined }, {}, { names: ['ann', '7'], groups: ['info'] }],
  [{ groups: 'ops' }, {}, { groups: ['ops'] }],
  [{ teams: ['ops', 5] }, { groups_claim: 'teams' }, { groups: ['ops'] }],
])('an ID token with %j and the settings %j identify %j', async (more, provider, person) => {
  const client = await clientOf({ provider, body: { sub: '7', preferred_username: 'info', groups: ['info'] } });
  const claims = JSON.parse(JSON.stringify({ sub: '7', preferred_username: 'ann', groups: ['dev'], ...more }));
  expect(await client.identify(grantOf(claims))).toMatchObject({ subject: '7', ...person });
});

it.each([
  [undefined, undefined, {}, { code: 'unauthenticated' }],
  ['7', undefined, {}, { groups: ['info'] }],
  ['7', { sub: '8' }, {}, { code: 'unauthenticated' }],
  ['7', { sub: '7' }, { status: 500 }, { code: 'unavailable' }],
  ['7', { sub: '7', groups: ['dev'] }, { status: 500 }, { groups: ['dev'] }],
  ['7', { sub: '7' }, { metadata: { userinfo_endpoint: undefined } }, { groups: [] }],
])('the known subject %s with the ID token %j and UserInfo %j yields %j', async (known, claims, more, expected) => {
  const client = await clientOf({ body: { sub: '7', groups: ['info'] }, ...more });
  expect(await client.identify(grantOf(claims), known)).toMatchObject(expected);
});

it.each([
  [[], undefined, 'openid profile email groups offline_access', 'consent'],
  [[], ['email', 'phone'], 'openid email', null],
  [['roles', 'openid'], ['email'], 'openid roles', null],
])('the scopes %j, where %j are advertised, request "%s"', async (scopes, scopes_supported, scope, prompt) => {
  const client = await clientOf({ provider: { scopes }, metadata: { scopes_supported } });
  const { searchParams } = new URL((await client.startCodeFlow('https://m1/ui')).url);
  expect([searchParams.get('scope'), searchParams.get('prompt')]).toEqual([scope, prompt]);
});

it.each([
  ['s', ['client_secret_post'], true, false],
  ['s', undefined, false, true],
  ['', ['client_secret_post'], false, false],
])('the secret %j, where %j is advertised, is in the body: %s, in a header: %s', async (secret, methods, ...sent) => {
  await (await clientOf({ secret, metadata: { token_endpoint_auth_methods_supported: methods } })).refresh('r');
  const { body, headers } = vi.mocked(fetchUrl).mock.calls[1]?.[1] ?? expect.unreachable();
  expect([String(body).includes('client_secret'), new Headers(headers).has('authorization')]).toEqual(sent);
});

it.each([
  ['authorization_pending', 400, 'authorization_pending'],
  ['slow_down', 400, 'slow_down'],
  ['access_denied', 400, 'unauthenticated'],
  ['authorization_declined', 400, 'unauthenticated'],
  ['expired_token', 400, 'unauthenticated'],
  ['other', 403, 'unauthenticated'],
  ['other', 400, 'unavailable'],
])('the error %s with status %i in the device flow is %s', async (error, status, code) => {
  const result = await (await clientOf({ body: { error }, status })).pollDeviceFlow('d');
  expect(result).toEqual(
    code === error ? code : expect.objectContaining({ code, message: expect.stringContaining(error) }),
  );
});

it.each([
  [400, 'unauthenticated'],
  [500, 'unavailable'],
])("Dex's invalid_request with status %i makes a refresh %s", async (status, code) => {
  const client = await clientOf({ body: { error: 'invalid_request' }, status });
  expect(await client.refresh('r')).toMatchObject({ code });
});

it('an empty 502 does not sign a person out', async () => {
  const client = await clientOf({});
  vi.mocked(fetchUrl).mockResolvedValueOnce(new Response(null, { status: 502 }));
  expect(await client.refresh('r')).toMatchObject({ code: 'unavailable', message: expect.stringContaining('502') });
});

it.each([
  ['state=other&code=c', 'another sign-in'],
  ['state=s&error=access_denied&error_description=disabled', 'access_denied: disabled'],
])('the redirect with %s is refused', async (query, text) => {
  const checks = { redirect: 'https://m1/ui', state: 's', nonce: 'n', verifier: 'v' };
  expect(await (await clientOf({})).finishCodeFlow(query, checks)).toMatchObject({
    code: 'unauthenticated',
    message: expect.stringContaining(text),
  });
});

it('does not quote a malformed response, which may contain a token', async () => {
  const client = await clientOf({});
  vi.mocked(fetchUrl).mockResolvedValueOnce(
    new Response('s3cret', { headers: { 'content-type': 'application/json' } }),
  );
  const result = JSON.stringify(await client.refresh('r'));
  expect(result).toContain('JSON');
  expect(result).not.toContain('s3cret');
});

it.each([
  [{}, {}, { url: issuer, interval: 5 }],
  [{ verification_uri_complete: `${issuer}/u`, interval: 9 }, {}, { url: `${issuer}/u`, interval: 9 }],
  [{}, { device_authorization_endpoint: undefined }, { code: 'conflict' }],
])('a device flow with the response %j and the metadata %o starts with %j', async (fields, metadata, expected) => {
  const body = { device_code: 'd', user_code: 'u', verification_uri: issuer, expires_in: 60, ...fields };
  expect(await (await clientOf({ body, metadata })).startDeviceFlow()).toMatchObject(expected);
});

function sentForms(): Record<string, string>[] {
  const requests = vi.mocked(fetchUrl).mock.calls.slice(1);
  return requests.map(([, request]) => Object.fromEntries(new URLSearchParams(String(request?.body))));
}

// Keycloak's rule: https://github.com/keycloak/keycloak/issues/9710
it('another master proves the PKCE challenge of a device flow', async () => {
  const body = { device_code: 'a:b', user_code: 'u', verification_uri: issuer, expires_in: 60 };
  const started = (await (await clientOf({ body })).startDeviceFlow()) as DeviceFlowStart;
  const [start] = sentForms();
  await (await clientOf({})).pollDeviceFlow(started.device_code);
  const { code_verifier = '', device_code } = sentForms()[0] ?? {};
  const code_challenge = createHash('sha256').update(code_verifier).digest('base64url');
  expect(start).toMatchObject({ code_challenge, code_challenge_method: 'S256' });
  expect(device_code).toBe('a:b');
});

it('polls without a verifier for a device flow that an earlier master started', async () => {
  await (await clientOf({})).pollDeviceFlow('a:b');
  expect(sentForms().map((form) => [form.device_code, form.code_verifier])).toEqual([['a:b', undefined]]);
});

// Entra ID's responses: https://github.com/canonical/authd/issues/1881. AADSTS7000215 is a wrong secret.
it.each([
  [700_025, ['s', undefined], { access_token: 'new' }],
  [7_000_215, ['s'], { code: 'unavailable' }],
])("after Entra ID's error %i, a refresh has sent the secrets %j", async (errorCode, secrets, result) => {
  const metadata = { token_endpoint_auth_methods_supported: ['client_secret_post'] };
  const client = await clientOf({ secret: 's', metadata, body: { access_token: 'new', token_type: 'Bearer' } });
  const refusal = { error: 'invalid_client', error_codes: [errorCode] };
  vi.mocked(fetchUrl).mockResolvedValueOnce(Response.json(refusal, { status: 401 }));
  expect(await client.refresh('r')).toMatchObject(result);
  expect(sentForms().map((form) => form.client_secret)).toEqual(secrets);
});

// Distributed claims: OpenID Connect Core, section 5.6.2.
it.each([
  [{ groups: 'src1' }, true],
  [{ roles: 'src1' }, false],
])('with the distributed claims %j, the groups are omitted: %s', async (_claim_names, areGroupsOmitted) => {
  const client = await clientOf({ body: { sub: '7' } });
  expect(await client.identify(grantOf({ sub: '7', _claim_names }))).toMatchObject({ groups: [], areGroupsOmitted });
});
