/** Converts error responses of a registry to errors. Callers prefix the messages with the image name. */
import type { IncomingMessage } from 'node:http';
import { retryAfterMsOf } from '../../../net/outbound.js';
import { ImageFailure, ImageRefusal } from '../image-source.js';
import { type Credentials, hasPasswordOrToken } from './docker-config.js';
import { type RequestLimits, readResponseBody } from './transport.js';

const MAX_RESPONSE_BYTES = 64 << 10;
const MAX_REASON_CHARS = 200;
/** HTTP statuses to retry. 499 is specific to nginx, and 520 to 524 to Cloudflare. */
const RETRYABLE_STATUSES: readonly number[] = [408, 429, 499, 500, 502, 503, 504, 520, 521, 522, 523, 524];

export class RetryableStatus extends Error {
  /** The delay that Retry-After asks for, or 0. */
  readonly retryAfterMs: number;
  readonly isRateLimit: boolean;

  constructor(message: string, response: IncomingMessage) {
    super(message);
    this.retryAfterMs = retryAfterMsOf(response);
    this.isRateLimit = response.statusCode === 429;
  }
}

export function isRetryable({ statusCode = 0 }: IncomingMessage): boolean {
  return RETRYABLE_STATUSES.includes(statusCode);
}

/** A registry and the credentials that are used for it. */
export interface RegistryIdentity {
  /** The registry's `host` or `host:port`. */
  readonly name: string;
  readonly credentials: Credentials;
}

/** Consumes an error response. Returns an ImageFailure, or another error if a retry may succeed. */
export async function readRegistryErrorResponse(
  response: IncomingMessage,
  identity: RegistryIdentity,
  limits: RequestLimits,
): Promise<Error> {
  const { statusCode: status = 0 } = response;
  const output = await readReason(response, limits);
  const { credentials, name } = identity;
  if (status === 404) return new ImageFailure(`has a blob that was not found (404) in ${name}`);
  if (isRetryable(response)) return new RetryableStatus(`the server returned ${status}${output}`, response);
  if (status !== 401 && status !== 403)
    return new ImageFailure(`cannot be pulled: ${name} returned ${status}${output}`);
  const reason = hasPasswordOrToken(credentials) ? output : ': the repository is private or does not exist';
  return new ImageRefusal(`refused by ${name} (${status})${reason}`, credentialsAdvice(identity));
}

/** Returns advice for an authentication failure. */
export function credentialsAdvice({ credentials, name }: RegistryIdentity): string {
  if (credentials.helperError !== undefined) return `fix the credential helper for ${name}: ${credentials.helperError}`;
  if (hasPasswordOrToken(credentials)) return `check the credentials for ${name} and their permissions`;
  const { helper } = credentials;
  return helper === undefined
    ? `provide credentials for ${name}: with the task's image, or with --docker-config on the agent`
    : `add an "auth" entry for ${name} to the Docker configuration: docker-credential-${helper} runs only for the agent's own --docker-config, with --docker-credential-helpers`;
}

/** Returns the registry's error message prefixed with `: `, or the empty string. */
async function readReason(response: IncomingMessage, limits: RequestLimits): Promise<string> {
  try {
    const body = JSON.parse((await readResponseBody(response, MAX_RESPONSE_BYTES, limits)).toString('utf8')) as {
      readonly errors?: readonly { readonly message?: unknown }[];
    };
    const message = body.errors?.[0]?.message;
    if (typeof message !== 'string' || message === '') return '';
    return `: ${message.replaceAll(/\p{C}+/gu, ' ').slice(0, MAX_REASON_CHARS)}`;
  } catch {
    return '';
  }
}
