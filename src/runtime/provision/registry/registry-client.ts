/** Requests for one repository of one registry or mirror, with redirects and authentication. Retries are in failover.ts. */

import type { IncomingMessage } from 'node:http';
import { ImageFailure } from '../image-source.js';
import { Authorizer } from './authorizer.js';
import type { Credentials } from './docker-config.js';
import { isLoopback, type RegistryEndpoint, registryNameFromUrl } from './endpoints.js';
import type { MasterAccess } from './master-transport.js';
import { RetryableStatus, readRegistryErrorResponse } from './registry-error.js';
import {
  CertificateFailure,
  drainResponse,
  errorCodeOf,
  followRedirects,
  RegistryTransport,
  type RequestLimits,
  readResponseBody,
  resolveUrlWithoutDowngrade,
} from './transport.js';

/** Maximum authorization renewals per request: a configured credential, a token, and a token with a wider scope. */
const MAX_RENEWALS = 3;
const REPOSITORY_PATH = /^\/v2\/([\w./-]+)\/(?:manifests|blobs|tags)\/[^/]+$/;
/** Matches presigned S3 URLs. S3 rejects a request that has both a signature and an Authorization header. */
const PRESIGNED_QUERY = /[?&](X-Amz-Signature|AWSAccessKeyId)=/;

type Headers = Readonly<Record<string, string>>;

interface RegistryClientOptions {
  readonly certsDir: string | undefined;
  readonly masters?: MasterAccess | undefined;
  credentialsFor(endpoint: RegistryEndpoint): Credentials | undefined;
}

export class RegistryClient {
  readonly #transport: RegistryTransport;
  /** Authorizers, keyed by origin and repository. */
  readonly #authorizers = new Map<string, Authorizer>();
  #endpoint: RegistryEndpoint;
  #hasResponded = false;

  constructor(
    endpoint: RegistryEndpoint,
    private readonly options: RegistryClientOptions,
  ) {
    this.#endpoint = endpoint;
    this.#transport = new RegistryTransport(endpoint.name, options.certsDir, options.masters);
  }

  get name(): string {
    return this.#endpoint.name;
  }

  get hasResponded(): boolean {
    return this.#hasResponded;
  }

  /** Whether an absolute URL from this registry may be passed to `open`. */
  allows(url: string): boolean {
    return URL.canParse(url) && resolveUrlWithoutDowngrade(url, new URL(this.#endpoint.origin)) !== undefined;
  }

  /** Returns the whole body, or undefined for 404. Throws as `open` does. */
  async read(path: string, accept: string, maxBytes: number, limits: RequestLimits): Promise<Buffer | undefined> {
    const response = await this.open(path, { accept }, [200, 404], limits);
    if (response.statusCode === 200) return readResponseBody(response, maxBytes, limits);
    await drainResponse(response, limits);
    return undefined;
  }

  /** Returns the digest that a HEAD request reports. After an error status it returns undefined, since only a GET has the reason. */
  async readDigest(path: string, accept: string, limits: RequestLimits): Promise<string | undefined> {
    try {
      const response = await this.open(path, { accept }, [200], limits, 'HEAD');
      await drainResponse(response, limits);
      return response.headers['docker-content-digest']?.toString();
    } catch (error) {
      if (error instanceof ImageFailure || error instanceof RetryableStatus) return undefined;
      throw error;
    }
  }

  /**
   * Returns a response with one of `statuses`. `path` is relative to the repository, or an absolute URL. Throws ImageFailure if a retry
   * cannot help, and another error otherwise.
   */
  async open(
    path: string,
    headers: Headers,
    statuses: readonly number[],
    limits: RequestLimits,
    method?: 'HEAD',
  ): Promise<IncomingMessage> {
    const isFirst = !this.#hasResponded;
    let url = new URL(path, `${this.#endpoint.origin}/v2/${this.#endpoint.repository}/`);
    let status: number | undefined;
    const send = (next: URL) => {
      url = next;
      return this.#sendAuthorized(next, headers, limits, method);
    };
    try {
      const response = await followRedirects(url, send, limits);
      status = response.statusCode ?? 0;
      if (statuses.includes(status)) return response;
      throw await readRegistryErrorResponse(response, this.#authorizerFor(url), limits);
    } catch (error) {
      // A TLS server responds to plain HTTP with 400 or by closing the connection.
      const mayRequireTls = isFirst && (status === 400 || errorCodeOf(error) === 'ECONNRESET');
      if (mayRequireTls && (await this.#switchToTls(limits))) return this.open(path, headers, statuses, limits, method);
      throw error;
    }
  }

  /**
   * Switches a loopback registry to TLS if it supports it, and returns whether it did. Such a registry defaults to
   * plain HTTP, as in Mesos, but Docker also allows TLS.
   */
  async #switchToTls(limits: RequestLimits): Promise<boolean> {
    const { hostname, protocol } = new URL(this.#endpoint.origin);
    if (protocol !== 'http:' || !isLoopback(hostname)) return false;
    const url = new URL(`https://${this.name}/v2/`);
    try {
      await drainResponse(await this.#transport.send(url, { headers: {} }, limits), limits);
    } catch (error) {
      if (error instanceof CertificateFailure) throw error;
      return false;
    }
    this.#endpoint = { ...this.#endpoint, origin: url.origin };
    return true;
  }

  async #sendAuthorized(url: URL, headers: Headers, limits: RequestLimits, method?: 'HEAD'): Promise<IncomingMessage> {
    if (PRESIGNED_QUERY.test(url.search)) return this.#transport.send(url, { headers, method }, limits);
    const authorizer = this.#authorizerFor(url);
    let answeredChallenge: string | undefined;
    for (let renewals = 0; ; renewals++) {
      const authorization = authorizer.header;
      const response = await this.#transport.send(
        url,
        { headers: { ...headers, ...(authorization && { authorization }) }, method },
        limits,
      );
      this.#hasResponded = true;
      const challenge = response.headers['www-authenticate'] ?? '';
      const isFinal = renewals === MAX_RENEWALS || challenge === answeredChallenge;
      if (isFinal || !authorizer.isRejection(response, authorization)) return response;
      const isRenewed = await authorizer.renew(authorization, challenge, limits).catch((error: unknown) => {
        response.destroy();
        throw error;
      });
      if (!isRenewed) return response;
      if (authorizer.hasIssuedToken) answeredChallenge = challenge;
      await drainResponse(response, limits);
    }
  }

  /**
   * Returns the authorizer for `url`. A different origin gets only its own configured credentials, and only on registry
   * API paths.
   */
  #authorizerFor(url: URL): Authorizer {
    const endpoint =
      url.origin === this.#endpoint.origin
        ? this.#endpoint
        : {
            origin: url.origin,
            name: registryNameFromUrl(url),
            repository: REPOSITORY_PATH.exec(url.pathname)?.[1] ?? '',
          };
    const key = `${endpoint.origin}/${endpoint.repository}`;
    const known = this.#authorizers.get(key);
    if (known !== undefined) return known;
    const credentials = endpoint.repository === '' ? undefined : this.options.credentialsFor(endpoint);
    const authorizer = new Authorizer(endpoint, credentials ?? {}, this.#transport);
    this.#authorizers.set(key, authorizer);
    return authorizer;
  }
}
