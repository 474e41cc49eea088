/**
 * A mock of the token issuers of GitHub Actions and GitLab. Each path `/NAME` is an issuer. The claims follow GitHub's
 * "OpenID Connect reference" and GitLab's "ID token authentication", and the token request follows `@actions/core`.
 */
import { randomUUID } from 'node:crypto';
import { SignJWT } from 'jose';
import { SIGNING_KEYS, serveHttps } from './provider.js';

const REQUEST_TOKEN = 'token-of-the-runner';
const CLAIMS = {
  github: {
    sub: 'repo:acme/shop:ref:refs/heads/main',
    repository: 'acme/shop',
    repository_id: '4711',
    ref: 'refs/heads/main',
    event_name: 'push',
    run_id: '1001',
  },
  gitlab: {
    sub: 'project_path:acme/blog:ref_type:branch:ref:main',
    project_path: 'acme/blog',
    project_id: '20',
    ref: 'main',
    ref_path: 'refs/heads/main',
    pipeline_id: '574',
    runner_id: 1,
  },
};

export async function startCiIssuer(origin: string) {
  const requests: string[] = [];
  const sign = (system: keyof typeof CLAIMS, claims: object) => {
    const iat = Math.floor(Date.now() / 1000);
    return new SignJWT({
      ...CLAIMS[system],
      iss: `${origin}/${system}`,
      jti: randomUUID(),
      iat,
      nbf: iat - 5,
      exp: iat + 3_600,
      ...claims,
    })
      .setProtectedHeader({ alg: 'RS256', kid: 'one', typ: 'JWT' })
      .sign(SIGNING_KEYS.privateKey);
  };
  const answer = async ({ pathname, searchParams }: URL, authorization = '') => {
    requests.push(pathname);
    // The first login meets a short outage, which the command must outlast.
    if (pathname === '/keys' && requests.indexOf(pathname) === requests.length - 1) return {};
    if (pathname === '/keys') return { keys: [{ ...SIGNING_KEYS.publicKey.export({ format: 'jwk' }), kid: 'one' }] };
    if (pathname !== '/request')
      return { issuer: origin + pathname.replace('/.well-known/openid-configuration', ''), jwks_uri: `${origin}/keys` };
    const isValid = authorization === `Bearer ${REQUEST_TOKEN}` && searchParams.has('api-version');
    return isValid ? { value: await sign('github', { aud: searchParams.get('audience') }) } : {};
  };
  const stop = await serveHttps(origin, ({ headers, url = '' }, response) => {
    void answer(new URL(url, origin), headers.authorization).then((json) => response.end(JSON.stringify(json)));
  });
  /** The shell assignments that a GitHub runner makes. */
  const runnerVariables = `ACTIONS_ID_TOKEN_REQUEST_URL='${origin}/request?api-version=2.0' ACTIONS_ID_TOKEN_REQUEST_TOKEN=${REQUEST_TOKEN}`;
  return { origin, requests, runnerVariables, sign, stop };
}
