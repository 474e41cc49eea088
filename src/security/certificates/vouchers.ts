/**
 * Builds and verifies chains of cross-signed certificates (`vouch`), which lead from an old trusted CA to a newer one.
 * Only clients use them. Nodes do not, so a retired CA cannot authenticate a node.
 */
import { X509Certificate } from 'node:crypto';

/** Maximum chain length, enough for half a year of monthly rotations. */
export const MOST_VOUCHERS = 7;

/**
 * Selects from `vouchers` (newest first) the unbroken chain from the CA of `certificate` to older CAs. It stops at any
 * that expires before `certificate`, because some clients reject a server whose chain has an expired member.
 */
export function vouchersFor(certificate: string, vouchers: readonly string[], most = MOST_VOUCHERS): readonly string[] {
  const way: string[] = [];
  let last = new X509Certificate(certificate);
  const untilMs = Date.parse(last.validTo);
  for (const pem of vouchers) {
    const next = new X509Certificate(pem);
    if (way.length === most || Date.parse(next.validTo) < untilMs) break;
    if (isIssuedBy(last, next)) {
      way.push(pem);
      last = next;
    }
  }
  return way;
}

/** Whether the presented chain `shown` leads from `certificate` to one of the trusted CAs. */
export function isVouchedFor(
  certificate: X509Certificate,
  shown: readonly X509Certificate[],
  { authorities, nowMs }: { readonly authorities: readonly X509Certificate[]; readonly nowMs: number },
): boolean {
  let last = certificate;
  for (const next of shown.slice(0, MOST_VOUCHERS)) {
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
