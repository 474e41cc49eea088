/** Which failures of a refresh sign a person out, and which providers are asked for consent. */
import { expect, it, vi } from 'vitest';
import { OidcClient } from '../../../src/daemon/master/sso/oidc-client.js';
import { fetchUrl } from '../../../src/runtime/fetcher/url-fetch.js';

vi.mock('../../../src/runtime/fetcher/url-fetch.js', () => ({ fetchUrl: vi.fn() }));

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
