/**
 * Computes the trusted certificate authorities (CAs) from the registry's records. Pure, except for decrypting sealed
 * keys.
 *
 * A rotation adds a new CA, which signs agent certificates from then on. Masters keep presenting certificates of the
 * old CA, so nodes that were offline still trust them. Finishing the rotation retires the old CA. A node that was
 * offline for less than one rotation can therefore always reconnect.
 */
import { X509Certificate } from 'node:crypto';
import { getOrInsert } from '../../../base/get-or-insert.js';
import type { CertificateAuthority } from '../../../security/certificates/certificate.js';
import { MAX_CROSS_SIGNED_CHAIN } from '../../../security/certificates/cross-signing.js';
import { unsealKey } from '../../../security/certificates/seal.js';
import { fingerprintOf } from '../../../security/certificates/verify-node.js';
import type { AuthorityRecord } from '../../../wire/gen/mesoctl-security.js';

export interface CaChain {
  /** Trusted CA certificates, newest first. */
  readonly authorities: readonly string[];
  /** The CA that signs the masters' node certificates. */
  readonly masterCa: CertificateAuthority;
  /** The CA that signs new agent certificates. Differs from `masterCa` only during a rotation. */
  readonly agentCa: CertificateAuthority;
  /** The CA that signs the certificates presented to clients: the newest CA, if its predecessor has cross-signed it. */
  readonly clientCa: CertificateAuthority;
  /** Cross-signed CA certificates, newest first. */
  readonly vouchers: readonly string[];
}

export function fingerprintOfPem(certificate: string): string {
  return fingerprintOf(new X509Certificate(certificate));
}

const fingerprints = new WeakMap<CertificateAuthority, string>();

/** Returns the CA's fingerprint. It is cached because there are few CAs and every agent registration needs one. */
export function caFingerprint(authority: CertificateAuthority): string {
  return getOrInsert(fingerprints, authority, () => fingerprintOfPem(authority.certificate));
}

/**
 * Returns the certificates of retired CAs, newest first, as far back as each has cross-signed its successor. Clients
 * may still identify this cluster by them.
 */
export function retiredCaCertificates(records: ReadonlyMap<string, AuthorityRecord>): readonly string[] {
  const former: string[] = [];
  let next = [...records.values()].sort((a, b) => b.created_at - a.created_at)[0];
  while (next?.voucher !== undefined && former.length < MAX_CROSS_SIGNED_CHAIN) {
    next = records.get(next.sealed_by ?? '');
    if (next?.retired === true) former.push(next.certificate);
  }
  return former;
}

/**
 * Builds the CA chain starting from `own`, a CA whose private key this master holds. Returns undefined if the keys of
 * the active CAs cannot be derived from it: the records come from the cluster that this one was restored from, or this
 * master was offline while its CA was retired.
 */
export function resolveCaChain(
  records: ReadonlyMap<string, AuthorityRecord>,
  own: CertificateAuthority,
): CaChain | undefined {
  const keys = new Map([[fingerprintOfPem(own.certificate), own.key]]);
  const inOrder = [...records].sort(([, a], [, b]) => a.created_at - b.created_at);
  for (const [fingerprint, { sealed_by: by, sealed_key: sealed }] of inOrder) {
    const under = by === undefined ? undefined : keys.get(by);
    const key = under && sealed && unsealKey(sealed, under);
    if (key !== undefined) keys.set(fingerprint, key);
  }
  const live = inOrder.filter(([, { retired }]) => retired !== true).reverse();
  const known = live.flatMap(([fingerprint, { certificate }]) => {
    const key = keys.get(fingerprint);
    return key === undefined ? [] : [{ certificate, key }];
  });
  const [agentCa] = known;
  const masterCa = known.at(-1);
  if (agentCa === undefined || masterCa === undefined || known.length < live.length) return undefined;
  const newest = live[0]?.[1];
  return {
    authorities: live.map(([, { certificate }]) => certificate),
    masterCa,
    agentCa,
    clientCa: newest?.voucher === undefined ? masterCa : agentCa,
    vouchers: inOrder.flatMap(([, { voucher }]) => voucher ?? []).reverse(),
  };
}
