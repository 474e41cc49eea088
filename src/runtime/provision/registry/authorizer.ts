/**
 * Manages the Authorization header for one repository on one host. No header is sent until the host rejects an
 * anonymous request.
 */
import type { IncomingMessage } from 'node:http';
import { ImageFailure, ImageRefusal } from '../image-source.js';
import { type Challenge, parseChallenges } from './challenge.js';
import { type Credentials, hasPasswordOrToken } from './docker-config.js';
import type { RegistryEndpoint } from './endpoints.js';
import { credentialsAdvice } from './registry-error.js';
import { basicAuthHeader, requestToken } from './token-request.js';
import { drainResponse, type RegistryTransport, type RequestLimits, resolveUrlWithoutDowngrade } from './transport.js';

export class Authorizer {
  #header: string | undefined;
  #hasIssuedToken = false;
  #identityToken: string | undefined;
  #renewal: Promise<boolean> | undefined;

  /** `endpoint.repository` is empty for a server that is not a registry, such as blob storage. */
  constructor(
    private readonly endpoint: RegistryEndpoint,
    readonly credentials: Credentials,
    private readonly transport: RegistryTransport,
  ) {
    this.#identityToken = credentials.identityToken;
  }

  get name(): string {
    return this.endpoint.name;
  }

  get header(): string | undefined {
    return this.#header;
  }

  /** Whether `header` comes from a token server, as opposed to the Docker configuration. */
  get hasIssuedToken(): boolean {
    return this.#hasIssuedToken;
  }

  /** Whether other credentials than `sent` could change the response. Some registries hide private images behind 403 or 404. */
  isRejection({ headers, statusCode }: IncomingMessage, sent: string | undefined): boolean {
    if (headers['www-authenticate'] !== undefined && (statusCode === 401 || statusCode === 403)) return true;
    if (this.endpoint.repository === '') return false;
    if (statusCode === 401) return true;
    return sent === undefined && (statusCode === 403 || (statusCode === 404 && hasPasswordOrToken(this.credentials)));
  }

  /** Replaces the header `rejected`. Concurrent callers share one renewal. Resolves to false if there is nothing new to send. */
  renew(rejected: string | undefined, challenge: string, limits: RequestLimits): Promise<boolean> {
    if (this.#header !== rejected) return Promise.resolve(true);
    this.#renewal ??= this.#nextHeader(parseChallenges(challenge), limits)
      .then((next = rejected) => {
        this.#header = next;
        return next !== rejected;
      })
      .finally(() => {
        this.#renewal = undefined;
      });
    return this.#renewal;
  }

  async #nextHeader(challenges: readonly Challenge[], limits: RequestLimits): Promise<string | undefined> {
    const { basic, registryToken } = this.credentials;
    const isFirst = this.#header === undefined;
    if (isFirst && registryToken !== undefined) return `Bearer ${registryToken}`;
    const canUseBasic = isFirst && basic !== undefined && challenges.some(({ scheme }) => scheme === 'basic');
    const bearer = findBearer(challenges) ?? (canUseBasic ? undefined : findBearer(await this.#ping(limits)));
    return bearer === undefined ? basic && basicAuthHeader(basic) : `Bearer ${await this.#fetchToken(bearer, limits)}`;
  }

  /** Requests the authentication challenge from /v2/. Docker does the same, so some registries send it only there. */
  async #ping(limits: RequestLimits): Promise<readonly Challenge[]> {
    const response = await this.transport.send(new URL('/v2/', this.endpoint.origin), { headers: {} }, limits);
    await drainResponse(response, limits);
    return parseChallenges(response.headers['www-authenticate'] ?? '');
  }

  async #fetchToken({ parameters }: Challenge, limits: RequestLimits): Promise<string> {
    const { name, origin, repository } = this.endpoint;
    const realm = resolveUrlWithoutDowngrade(parameters.realm ?? '', new URL(origin));
    if (realm === undefined)
      throw new ImageFailure(`cannot be pulled: ${name} advertises an insecure or invalid token URL`);
    // The challenge's scopes come first, because some servers read only one.
    const scopes = new Set([...(parameters.scope ?? '').split(' '), repository && `repository:${repository}:pull`]);
    const { refreshToken, status, token } = await requestToken({
      realm,
      service: parameters.service,
      scopes: [...scopes].filter((scope) => scope !== ''),
      credentials: { ...this.credentials, identityToken: this.#identityToken },
      transport: this.transport,
      limits,
    });
    if (token === undefined)
      throw new ImageRefusal(
        `refused by ${name}: the token service returned no token (${status})`,
        credentialsAdvice(this),
      );
    this.#identityToken &&= refreshToken ?? this.#identityToken;
    this.#hasIssuedToken = true;
    return token;
  }
}

function findBearer(challenges: readonly Challenge[]): Challenge | undefined {
  return challenges.find(({ parameters, scheme }) => scheme === 'bearer' && Boolean(parameters.realm));
}
