/**
 * Builds and verifies chains of cross-signed certificates (`crossSign`), which lead from an old trusted CA to a newer one.
 * Only clients use them. Nodes do not, so a retired CA cannot authenticate a node.
 */
import { X509Certificate } from 'node:crypto';

/** Maximum chain length, enough for half a year of monthly rotations. */
export const MAX_CROSS_SIGNED_CHAIN = 7;

/**
 * Selects from `crossSigned` (newest first) the unbroken chain from the CA of `certificate` to older CAs. It stops at any
 * that expires before `certificate`, because some clients reject a server whose chain has an expired member.
 */
export function crossSignedChainFor(
  certificate: string,
  crossSigned: readonly string[],
  maxLength = MAX_CROSS_SIGNED_CHAIN,
): readonly string[] {
  const chain: string[] = [];
  let last = new X509Certificate(certificate);
  const untilMs = Date.parse(last.validTo);
  for (const pem of crossSigned) {
    const next = new X509Certificate(pem);
    if (chain.length === maxLength || Date.parse(next.validTo) < untilMs) break;
    if (isIssuedBy(last, next)) {
      chain.push(pem);
      last = next;
    }
  }
  return chain;
}

/** Whether the presented chain `presented` leads from `certificate` to one of the trusted CAs. */
export function verifyCrossSignedChain(
  certificate: X509Certificate,
  presented: readonly X509Certificate[],
  { authorities, nowMs }: { readonly authorities: readonly X509Certificate[]; readonly nowMs: number },
): boolean {
  let last = certificate;
  for (const next of presented.slice(0, MAX_CROSS_SIGNED_CHAIN)) {
    const isValid = Date.parse(next.validFrom) <= nowMs && nowMs <= Date.parse(next.validTo);
    if (!next.ca || !isValid || !isIssuedBy(last, next)) return false;
    if (authorities.some((authority) => isIssuedBy(next, authority))) return true;
    last = next;
  }
  return false;
}

export function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}
