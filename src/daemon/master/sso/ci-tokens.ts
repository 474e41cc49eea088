/**
 * Verifies the identity tokens of CI jobs against a team's rules. Import this module only dynamically, because it loads
 * `jose`.
 */
import {
  createRemoteJWKSet,
  customFetch,
  decodeJwt,
  errors,
  type JWTPayload,
  type JWTVerifyGetKey,
  jwtVerify,
} from 'jose';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import { getOrInsert } from '../../../base/get-or-insert.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { fetchUrl } from '../../../net/outbound.js';
import { quotedExcerpt } from '../../../wire/decode-error.js';
import type { CiRule } from '../../../wire/gen/mesoctl-teams.js';

const ISSUER_URLS: ReadonlyMap<string, string> = new Map([
  ['github', 'https://token.actions.githubusercontent.com'],
  ['gitlab', 'https://gitlab.com'],
]);
const CLOCK_TOLERANCE_SECONDS = 60;
/** The maximum age of an identity token. It limits how long the id of an exchanged token must be stored. */
const MAX_AGE_SECONDS = 86_400;
/** How long a failure to fetch an issuer's keys is cached, so that anonymous clients cannot cause a flood of requests. */
const RETRY_MS = 5_000;
const KEY_FETCH_ERRORS: ReadonlySet<string> = new Set(['ERR_JOSE_GENERIC', 'ERR_JWKS_INVALID', 'ERR_JWKS_TIMEOUT']);

export interface CiJob {
  readonly rule: CiRule;
  /** The token's issuer and `jti`. */
  readonly id: string;
  /** Unix seconds from which `verify` refuses the token. */
  readonly expiresAt: number;
  readonly repository: string | undefined;
  readonly run: string | undefined;
}

export class CiTokenVerifier {
  readonly #keys = new Map<string, Promise<JWTVerifyGetKey>>();
  readonly #failures = new Map<string, { readonly rejection: Rejection; readonly untilMs: number }>();

  constructor(
    private readonly clock: Clock,
    private readonly fetch = fetchUrl,
  ) {}

  /**
   * Verifies a token and returns its CI job. Contacts only an issuer that one of `rules` names. No rejection reveals
   * the values that a rule expects.
   */
  async verify(token: string, rules: readonly CiRule[], audience: string): Promise<CiJob | Rejection> {
    const issuer = unverifiedIssuer(token);
    if (issuer === undefined) return refuse('it is not a JSON Web Token with an issuer');
    const candidates = rules.filter((rule) => (ISSUER_URLS.get(rule.issuer) ?? rule.issuer) === issuer);
    if (candidates.length === 0)
      return refuse(`the team does not exist, or has no ci rule for the issuer ${quotedExcerpt(issuer)}`);
    const failure = this.#failures.get(issuer);
    if (failure !== undefined && this.clock.now().monotonicMs < failure.untilMs) return failure.rejection;
    let fetchError: unknown;
    const findKey: JWTVerifyGetKey = (header, input) =>
      this.#keysOf(issuer)
        .then((find) => find(header, input))
        .catch((error: unknown) => {
          if (!(error instanceof errors.JOSEError) || KEY_FETCH_ERRORS.has(error.code)) fetchError = error;
          throw error;
        });
    try {
      const { payload } = await jwtVerify(token, findKey, {
        issuer,
        audience,
        requiredClaims: ['exp', 'jti'],
        maxTokenAge: MAX_AGE_SECONDS,
        clockTolerance: CLOCK_TOLERANCE_SECONDS,
        currentDate: new Date(this.clock.now().unixMs),
      });
      return matchRules(payload, candidates);
    } catch (error) {
      if (fetchError !== undefined) return this.#recordFailure(issuer, fetchError);
      const isAudience = error instanceof errors.JWTClaimValidationFailed && error.claim === 'aud';
      return refuse(isAudience ? `its audience must be ${audience}` : getErrorMessage(error));
    }
  }

  #keysOf(issuer: string): Promise<JWTVerifyGetKey> {
    return getOrInsert(this.#keys, issuer, () => this.#discoverKeys(issuer));
  }

  #recordFailure(issuer: string, error: unknown): Rejection {
    const rejection = reject('unavailable', `Cannot fetch the keys of ${issuer}: ${getErrorMessage(error)}`);
    this.#keys.delete(issuer);
    this.#failures.set(issuer, { rejection, untilMs: this.clock.now().monotonicMs + RETRY_MS });
    return rejection;
  }

  async #discoverKeys(issuer: string): Promise<JWTVerifyGetKey> {
    const response = await this.fetch(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
    if (!response.ok) throw new Error(`its discovery document has status ${response.status}`);
    const document = (await response.json()) as { readonly issuer?: string; readonly jwks_uri?: string };
    if (document.issuer !== issuer || !document.jwks_uri?.startsWith('https://'))
      throw new Error('its discovery document names another issuer, or no jwks_uri with https');
    return createRemoteJWKSet(new URL(document.jwks_uri), { [customFetch]: this.fetch });
  }
}

function unverifiedIssuer(token: string): string | undefined {
  try {
    return claimText(decodeJwt(token).iss);
  } catch {
    return undefined;
  }
}

function matchRules(claims: JWTPayload, rules: readonly CiRule[]): CiJob | Rejection {
  const differences = rules.map((rule) =>
    Object.entries(rule.claims ?? {}).flatMap(([name, value]) => (claimText(claims[name]) === value ? [] : [name])),
  );
  const rule = rules[differences.findIndex((names) => names.length === 0)];
  if (rule === undefined) {
    const [nearest = []] = differences.sort((a, b) => a.length - b.length);
    const values = nearest.map((name) => `${name} ${quotedExcerpt(claimText(claims[name]) ?? '')}`);
    return refuse(`no ci rule of the team allows ${values.join(' and ')}`);
  }
  const { exp = 0, iat = 0, iss, jti } = claims;
  return {
    rule,
    id: JSON.stringify([iss, jti]),
    expiresAt: Math.min(exp, iat + MAX_AGE_SECONDS + 1) + CLOCK_TOLERANCE_SECONDS,
    // `repository` and `run_id` are GitHub's claims; `project_path` and `pipeline_id` are GitLab's equivalents.
    repository: claimText(claims.repository ?? claims.project_path ?? claims.sub),
    run: claimText(claims.run_id ?? claims.pipeline_id),
  };
}

/** Converts a scalar claim to a string for comparison with rules. Some, such as GitLab's `runner_id`, are numbers. */
function claimText(value: unknown): string | undefined {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' ? `${value}` : undefined;
}

function refuse(cause: string): Rejection {
  return reject('unauthenticated', `Cannot accept the identity token: ${cause}`);
}
