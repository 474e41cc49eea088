/**
 * Whether a certificate makes its bearer a node of this cluster. Whoever connects or listens asks this of every connection, by the certificate
 * itself: what TLS libraries say of a resumed session says nothing about certificates.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { type Rejection, reject } from '../../base/rejection.js';
import type { NodeName } from '../identity.js';
import { isIssuedBy, isVouchedFor } from './vouchers.js';

export interface VerifyOptions {
  /** PEM, one certificate each. */
  readonly authorities: readonly string[];
  readonly nowMs: number;
  /** Of a client: what the server has shown after its certificate, by which older authorities may vouch for the one that has signed it. */
  readonly vouchers?: readonly X509Certificate[] | undefined;
  /** A node whose certificate has expired, or was made by a clock that was ahead, may still ask for a new one. */
  readonly atAnyTime?: boolean;
}

/** The first name of a certificate; only its authority could have put it there. */
const URI = /^URI:mesoctl:\/\/(master|agent)\/([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})(?:, |$)/;

export function verifyNode(certificate: X509Certificate, options: VerifyOptions): NodeName | Rejection {
  const { atAnyTime = false, nowMs, vouchers = [] } = options;
  const authorities = options.authorities.map(authorityOf);
  if (!isOfOne(certificate, authorities) && !isVouchedFor(certificate, vouchers, { authorities, nowMs })) {
    return reject('unauthenticated', 'The certificate is of another authority than those of this cluster');
  }
  const name = nameIn(certificate);
  if (name === undefined) return reject('unauthenticated', 'The certificate names no node of a cluster');
  const { id, role } = name;
  const here = new Date(nowMs).toISOString();
  if (nowMs < Date.parse(certificate.validFrom) && !atAnyTime) {
    return reject(
      'unauthenticated',
      `The certificate of ${role} ${id} is valid from ${isoOf(certificate.validFrom)}, and the clock here says ${here}: one of the two is wrong`,
    );
  }
  if (nowMs > Date.parse(certificate.validTo) && !atAnyTime) {
    return reject(
      'unauthenticated',
      `The certificate of ${role} ${id} was valid until ${isoOf(certificate.validTo)}, and the clock here says ${here}`,
    );
  }
  return name;
}

/** Whom a certificate names, whoever signed it: nothing to believe. */
export function nameIn(certificate: X509Certificate): NodeName | undefined {
  const [, role, id] = URI.exec(certificate.subjectAltName ?? '') ?? [];
  return id === undefined ? undefined : { role: role === 'master' ? 'master' : 'agent', id };
}

/** SHA-256, in hexadecimal without colons. */
export function fingerprintOf(certificate: X509Certificate): string {
  return certificate.fingerprint256.replaceAll(':', '').toLowerCase();
}

/** The same of an authority, PEM. */
export function fingerprintOfAuthority(authority: string): string {
  return fingerprintOf(authorityOf(authority));
}

/** Whether `key` is that of `certificate`; false as well for what is neither. */
export function isKeyOf(key: string, certificate: string): boolean {
  try {
    return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

/** Whether one of them has signed it itself. */
export function isOf(certificate: X509Certificate, authorities: readonly string[]): boolean {
  return isOfOne(certificate, authorities.map(authorityOf));
}

function isOfOne(certificate: X509Certificate, authorities: readonly X509Certificate[]): boolean {
  return authorities.some((authority) => isIssuedBy(certificate, authority));
}

function isoOf(date: string): string {
  return new Date(date).toISOString();
}

/** A cluster has one or two, and thousands of nodes. */
const KEPT = 16;
const read = new Map<string, X509Certificate>();

function authorityOf(pem: string): X509Certificate {
  const known = read.get(pem);
  if (known !== undefined) return known;
  const authority = new X509Certificate(pem);
  if (read.size >= KEPT) read.clear();
  read.set(pem, authority);
  return authority;
}
