/**
 * Tickets are five-minute JWTs in which a master asserts a caller's identity to one agent or to the masters. Each
 * embeds the signing master's certificate, so verification needs only the cluster CA, and access tokens never reach
 * agents.
 *
 * Invariants: only ES256 is accepted, regardless of the header. Tickets signed with an agent's certificate are
 * rejected.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { decodeProtectedHeader, errors, jwtVerify, SignJWT } from 'jose';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { ACCESS_LEVELS, type AccessLevel, type Caller } from '../caller.js';
import { verifyNode } from '../certificates/verify-node.js';
import type { NodeIdentity } from '../identity.js';

export const TICKET_LIFE_MS = 5 * 60_000;
/** Maximum length of an encoded ticket. It has room for the roles of a member of 200 teams. */
export const MAX_TICKET_BYTES = 16_384;
/** The JWT audience of tickets that are valid at the masters. */
export const MASTERS_AUDIENCE = 'masters';

const ALGORITHM = 'ES256';

export interface Ticket {
  readonly ticket: string;
  readonly expiresAtMs: number;
}

export interface TicketVerifyOptions {
  /** The required JWT audience: an AgentID or `MASTERS_AUDIENCE`. */
  readonly audience: string;
  readonly nowMs: number;
  /** The cluster's trusted CA certificates, in PEM. */
  readonly authorities: readonly string[];
  /** Ids of revoked masters. */
  readonly revoked?: ReadonlySet<string> | undefined;
}

/** Whether a token looks like a ticket, by the algorithm in its header. Does not verify it. */
export function isTicket(text: string): boolean {
  try {
    return text.length <= MAX_TICKET_BYTES && decodeProtectedHeader(text).alg === ALGORITHM;
  } catch {
    return false;
  }
}

export async function issueTicket(
  caller: Caller,
  {
    audience,
    identity,
    nowMs,
  }: {
    readonly audience: string;
    readonly identity: Pick<NodeIdentity, 'certificate' | 'key'>;
    readonly nowMs: number;
  },
): Promise<Ticket> {
  const expiresAt = Math.floor((nowMs + TICKET_LIFE_MS) / 1000);
  const { credential, isRoot: root, level, roles, runAs: run_as, viewRoles: view_roles } = caller;
  const token = new SignJWT({ credential, level, roles, root, run_as, view_roles })
    .setProtectedHeader({ alg: ALGORITHM, x5c: [derOf(identity.certificate)] })
    .setAudience(audience)
    .setExpirationTime(expiresAt);
  if (caller.principal !== undefined) token.setSubject(caller.principal);
  return { ticket: await token.sign(signingKeyOf(identity.key)), expiresAtMs: expiresAt * 1000 };
}

/** Verifies a ticket and returns its caller, or an `unauthenticated` rejection with the reason. */
export async function verifyTicket(text: string, options: TicketVerifyOptions): Promise<Caller | Rejection> {
  if (text.length > MAX_TICKET_BYTES) return unauthenticated('too long');
  let signerRejection: Rejection | undefined;
  try {
    const { payload } = await jwtVerify(
      text,
      ({ x5c }) => {
        const { certificate, publicKey } = signerOf(x5c?.[0] ?? '');
        const node = verifyNode(certificate, options);
        if (isRejection(node)) signerRejection = unauthenticated(node.message);
        else if (node.role !== 'master') signerRejection = unauthenticated('not signed by a master');
        else if (options.revoked?.has(node.id) === true)
          signerRejection = unauthenticated(`the signing master ${node.id} is revoked`);
        if (signerRejection !== undefined) throw new errors.JWTInvalid(signerRejection.message);
        return publicKey;
      },
      {
        algorithms: [ALGORITHM],
        audience: options.audience,
        currentDate: new Date(options.nowMs),
        requiredClaims: ['exp'],
      },
    );
    return callerOf(payload);
  } catch (error) {
    return signerRejection ?? unauthenticated(explain(error, options.nowMs));
  }
}

/** Returns when a verified ticket or its signer's certificate expires, whichever is first, in Unix ms. */
export function ticketValidUntilMs(text: string, { expiresAtMs = 0 }: Caller): number {
  const { certificate } = signerOf(decodeProtectedHeader(text).x5c?.[0] ?? '');
  return Math.min(expiresAtMs, Date.parse(certificate.validTo));
}

function callerOf(claims: Readonly<Record<string, unknown>>): Caller {
  const { credential, exp, level, roles, root, run_as: runAs, sub, view_roles: viewRoles } = claims;
  return {
    proof: 'ticket',
    principal: textOf(sub),
    // Reject an unknown level instead of treating the caller as having none, which could grant more.
    level: level === undefined ? undefined : known(level),
    roles: namesOf(roles),
    runAs: namesOf(runAs),
    viewRoles: namesOf(viewRoles),
    credential: textOf(credential),
    isRoot: root === true ? true : undefined,
    expiresAtMs: Number(exp) * 1000,
  };
}

function known(level: unknown): AccessLevel {
  const found = ACCESS_LEVELS.find((each) => each === level);
  if (found === undefined) throw new errors.JWTInvalid('unknown access level, possibly from a newer version');
  return found;
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

function namesOf(value: unknown): readonly string[] | undefined {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : undefined;
}

function explain(error: unknown, nowMs: number): string {
  if (error instanceof errors.JWTExpired) {
    const at = new Date((error.payload.exp ?? 0) * 1000).toISOString();
    return `expired at ${at} (current time: ${new Date(nowMs).toISOString()})`;
  }
  if (error instanceof errors.JWTClaimValidationFailed && error.claim === 'aud')
    return 'issued for a different audience';
  if (error instanceof errors.JWSSignatureVerificationFailed) return 'signature verification failed';
  return error instanceof errors.JWTInvalid ? error.message : 'malformed token';
}

function unauthenticated(why: string): Rejection {
  return reject('unauthenticated', `Invalid ticket: ${why}`);
}

/** Caches of this node's key and the masters' certificates. Parsing a key costs several times more than using it. */
let ownKey: { readonly pem: string; readonly key: KeyObject } | undefined;
const signers = new Map<string, { readonly certificate: X509Certificate; readonly publicKey: KeyObject }>();
const MAX_SIGNERS = 16;

function signingKeyOf(pem: string): KeyObject {
  if (ownKey?.pem !== pem) ownKey = { pem, key: createPrivateKey(pem) };
  return ownKey.key;
}

/** Returns the parsed certificate, with caching. The caller still verifies it every time. */
function signerOf(der: string): { readonly certificate: X509Certificate; readonly publicKey: KeyObject } {
  const known = signers.get(der);
  if (known !== undefined) return known;
  const certificate = new X509Certificate(Buffer.from(der, 'base64'));
  const signer = { certificate, publicKey: certificate.publicKey };
  if (signers.size >= MAX_SIGNERS) signers.clear();
  signers.set(der, signer);
  return signer;
}

/** Converts a PEM certificate to base64 DER, as `x5c` requires. */
function derOf(certificate: string): string {
  return new X509Certificate(certificate).raw.toString('base64');
}
