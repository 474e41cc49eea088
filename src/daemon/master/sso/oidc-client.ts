/**
 * The requests to an OpenID Connect provider. Import this module only dynamically, because it loads `openid-client`. A
 * rejection has the code `unauthenticated` if the grant is refused or does not match the sign-in, `conflict` if the
 * provider has no device flow, and `unavailable` otherwise.
 */
import * as oidc from 'openid-client';
import { type Rejection, reject } from '../../../base/rejection.js';
import { fetchUrl } from '../../../net/outbound.js';
import type { SsoProvider } from '../../../wire/gen/mesoctl-sso.js';
import type { CodeFlowChecks, CodeFlowStart, DeviceFlowStart, DevicePending } from '../../../wire/sso-protocol.js';

const TIMEOUT_SECONDS = 10;
const TRANSPORT = { [oidc.customFetch]: fetchUrl, timeout: TIMEOUT_SECONDS };
const OPTIONAL_SCOPES = ['profile', 'email', 'groups', 'offline_access'];
const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code';
/** The polling interval if the provider names none (RFC 8628, section 3.2). */
const DEFAULT_POLL_SECONDS = 5;
/** The errors that end a grant. Dex sends `invalid_request` for a revoked refresh token or an unknown device code. */
const REFUSALS: ReadonlySet<string> = new Set([
  ...['invalid_grant', 'invalid_request', 'access_denied', 'expired_token'],
  // These are Entra ID's names for a denied and an unknown device code.
  ...['authorization_declined', 'bad_verification_code'],
]);
/** Entra ID's error AADSTS700025: the grant is that of a public client, so its requests must carry no secret. */
const ENTRA_PUBLIC_CLIENT_ERROR = 700_025;
/** Masters keep nothing between steps, so the device code that a command holds begins with the PKCE verifier. */
const CODE_WITH_VERIFIER = /^pkce:([\w-]+):(.+)$/s;
const MAX_GROUPS = 1_000;
const MAX_MESSAGE_CHARS = 300;

export type Grant = oidc.TokenEndpointResponse & oidc.TokenEndpointResponseHelpers;

export interface Person {
  readonly subject: string;
  /** Candidates for the account's name, best first. */
  readonly names: readonly string[];
  readonly groups: readonly string[];
  /** True if the provider only refers to the groups, as Entra ID does for more than 200. */
  readonly areGroupsOmitted?: boolean;
}

export class OidcClient {
  private constructor(
    readonly provider: SsoProvider,
    private readonly config: oidc.Configuration,
  ) {}

  /** Reads the discovery document. `secret` is empty for a public client. */
  static discover(provider: SsoProvider, secret: string): Promise<OidcClient | Rejection> {
    const authenticate: oidc.ClientAuth = (server, ...request) => {
      // Prefer client_secret_post, because providers disagree about the escaping of Basic credentials.
      const canPost = server.token_endpoint_auth_methods_supported?.includes('client_secret_post') === true;
      const withSecret = canPost ? oidc.ClientSecretPost : oidc.ClientSecretBasic;
      return (secret === '' ? oidc.None() : withSecret(secret))(server, ...request);
    };
    return oidc.discovery(new URL(provider.issuer), provider.client_id, undefined, authenticate, TRANSPORT).then(
      (config) => new OidcClient(provider, config),
      (error) => reject('unavailable', `Cannot read the discovery document of ${provider.issuer}: ${describe(error)}`),
    );
  }

  async startCodeFlow(redirect: string): Promise<CodeFlowStart> {
    const [state, nonce, verifier] = [oidc.randomState(), oidc.randomNonce(), oidc.randomPKCECodeVerifier()];
    // Entra ID needs no prompt=consent, and answers it with "Need admin approval" where only admins may consent.
    const isEntra = this.config.serverMetadata().cloud_instance_name !== undefined;
    const url = oidc.buildAuthorizationUrl(this.config, {
      redirect_uri: redirect,
      scope: this.#scopes.join(' '),
      state,
      nonce,
      ...(await challengeOf(verifier)),
      // Without prompt=consent, a provider ignores offline_access (OpenID Connect Core, section 11).
      ...(this.#scopes.includes('offline_access') && !isEntra && { prompt: 'consent' }),
    });
    return { url: url.href, checks: { redirect, state, nonce, verifier } };
  }

  /** Exchanges the authorization code for tokens. `query` is the query string of the provider's redirect. */
  async finishCodeFlow(query: string, checks: CodeFlowChecks): Promise<Grant | Rejection> {
    const url = new URL(checks.redirect);
    url.search = query;
    if (url.searchParams.get('state') !== checks.state)
      return reject('unauthenticated', 'Cannot sign in: the state belongs to another sign-in. Sign in again');
    const expected = { expectedState: checks.state, expectedNonce: checks.nonce, pkceCodeVerifier: checks.verifier };
    return oidc.authorizationCodeGrant(this.config, url, expected).catch((error) => this.#failure('sign in', error));
  }

  async startDeviceFlow(): Promise<DeviceFlowStart | Rejection> {
    if (this.config.serverMetadata().device_authorization_endpoint === undefined)
      return reject('conflict', `${this.provider.issuer} does not offer the device flow. Enable it at the provider`);
    // Keycloak can require PKCE here too. Other providers ignore unknown parameters (RFC 8628, section 3.1).
    const verifier = oidc.randomPKCECodeVerifier();
    const parameters = { scope: this.#scopes.join(' '), ...(await challengeOf(verifier)) };
    return oidc.initiateDeviceAuthorization(this.config, parameters).then(
      (started) => ({
        device_code: `pkce:${verifier}:${started.device_code}`,
        user_code: started.user_code,
        url: started.verification_uri_complete ?? started.verification_uri,
        expires_in: started.expires_in,
        interval: started.interval ?? DEFAULT_POLL_SECONDS,
      }),
      (error) => this.#failure('start the device flow', error),
    );
  }

  pollDeviceFlow(deviceCode: string): Promise<Grant | DevicePending['pending'] | Rejection> {
    const [, code_verifier, device_code = deviceCode] = CODE_WITH_VERIFIER.exec(deviceCode) ?? [];
    const parameters = { device_code, ...(code_verifier !== undefined && { code_verifier }) };
    return this.#requestGrant((config) => oidc.genericGrantRequest(config, DEVICE_GRANT, parameters)).catch((error) => {
      const code = error instanceof oidc.ResponseBodyError ? error.error : undefined;
      return code === 'authorization_pending' || code === 'slow_down' ? code : this.#failure('sign in', error);
    });
  }

  refresh(refreshToken: string): Promise<Grant | Rejection> {
    return this.#requestGrant((config) => oidc.refreshTokenGrant(config, refreshToken)).catch((error) =>
      this.#failure('refresh a login', error),
    );
  }

  /**
   * Reads a user's claims from the ID token, falling back to the UserInfo endpoint. When refreshing a login, pass the
   * user's subject as `known`; the grant then needs no ID token.
   */
  async identify(grant: Grant, known?: string): Promise<Person | Rejection> {
    const { groups_claim: groupsClaim = 'groups', issuer, name_claim: nameClaim } = this.provider;
    const idToken = grant.claims();
    const subject = known ?? idToken?.sub;
    if (subject === undefined || (idToken !== undefined && idToken.sub !== subject))
      return reject('unauthenticated', `${issuer} returned no ID token for this person. Allow the scope openid there`);
    const wanted = known === undefined ? [groupsClaim, nameClaim ?? 'preferred_username'] : [groupsClaim];
    let claims: Readonly<Record<string, unknown>> = { ...idToken };
    if (wanted.some((name) => claims[name] === undefined) && this.config.serverMetadata().userinfo_endpoint)
      try {
        claims = { ...(await oidc.fetchUserInfo(this.config, grant.access_token, subject)), ...idToken };
      } catch (error) {
        return this.#failure('read UserInfo', error);
      }
    const names = (nameClaim === undefined ? ['preferred_username', 'email', 'sub'] : [nameClaim])
      .filter((name) => name !== 'email' || claims.email_verified === true)
      .map((name) => claims[name]);
    const groups = stringsOf(claims[groupsClaim]).slice(0, MAX_GROUPS);
    const areGroupsOmitted = groups.length === 0 && Object.hasOwn(claims._claim_names ?? {}, groupsClaim);
    return { subject, names: stringsOf(names), groups, areGroupsOmitted };
  }

  /** Repeats a request without the secret if Entra ID asks for that, as it does for device logins. */
  async #requestGrant(request: (config: oidc.Configuration) => Promise<Grant>): Promise<Grant> {
    try {
      return await request(this.config);
    } catch (error) {
      const codes = error instanceof oidc.ResponseBodyError ? error.cause.error_codes : undefined;
      if (!Array.isArray(codes) || !codes.includes(ENTRA_PUBLIC_CLIENT_ERROR)) throw error;
      const asPublic = new oidc.Configuration(this.config.serverMetadata(), this.provider.client_id);
      return request(Object.assign(asPublic, TRANSPORT));
    }
  }

  get #scopes(): readonly string[] {
    const { scopes = [] } = this.provider;
    const supported = this.config.serverMetadata().scopes_supported ?? OPTIONAL_SCOPES;
    const wanted = scopes.length > 0 ? scopes : OPTIONAL_SCOPES.filter((scope) => supported.includes(scope));
    return [...new Set(['openid', ...wanted])];
  }

  #failure(operation: string, error: unknown): Rejection {
    const code = isRefusal(error) ? 'unauthenticated' : 'unavailable';
    return reject(code, `Cannot ${operation} at ${this.provider.issuer}: ${describe(error)}`);
  }
}

async function challengeOf(verifier: string) {
  return { code_challenge: await oidc.calculatePKCECodeChallenge(verifier), code_challenge_method: 'S256' };
}

function isRefusal(error: unknown): boolean {
  if (error instanceof oidc.ResponseBodyError) return REFUSALS.has(error.error) || error.status === 403;
  if (!(error instanceof oidc.ClientError)) return error instanceof oidc.AuthorizationResponseError;
  // Treat a 400 without a body as a refusal: the Glewlwyd provider sends that instead of invalid_grant for a revoked
  // refresh token. A 400 from a proxy has a body, so it does not match.
  const isBareRefusal = error.cause instanceof Response && error.cause.status === 400 && error.cause.body === null;
  return isBareRefusal || error.code === 'OAUTH_JWT_CLAIM_COMPARISON_FAILED';
}

/** Describes an error by its message and code only, because its other properties can contain tokens. */
function describe(error: unknown): string {
  if (error instanceof oidc.ResponseBodyError || error instanceof oidc.AuthorizationResponseError)
    return [error.error, error.error_description].filter(Boolean).join(': ').slice(0, MAX_MESSAGE_CHARS);
  if (!(error instanceof Error)) return 'unknown error';
  const { cause } = error;
  if (cause instanceof Response) return `unexpected response with status ${cause.status}`;
  // Skip a SyntaxError, whose message quotes the response and could leak a token.
  return cause instanceof Error && !(cause instanceof SyntaxError) ? describe(cause) : error.message || error.name;
}

function stringsOf(claim: unknown): string[] {
  return [claim].flat().filter((value) => typeof value === 'string');
}
