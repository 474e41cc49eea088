/** Decides when a master or agent must renew its certificate. Pure. */
import { X509Certificate } from 'node:crypto';
import { isIpAddress } from '../../../net/ip.js';
import type { NodeIdentity } from '../../../security/identity.js';

/** How often an agent checks whether renewal is due. The checks of different nodes are not synchronized. */
export const RENEWAL_CHECK_INTERVAL_MS = 3_600_000;

/** Returns whether the certificate is valid for each of these host names and IP addresses. */
export function certificateCoversAllNames(certificate: string, names: readonly string[]): boolean {
  const read = new X509Certificate(certificate);
  return names.every((name) => (isIpAddress(name) ? read.checkIP(name) : read.checkHost(name)) !== undefined);
}

/**
 * Whether to renew a certificate: when at most a third of its lifetime remains, which tolerates months of downtime, or
 * when the newest CA did not issue it.
 */
export function isRenewalDue(
  { authorities, certificate }: Pick<NodeIdentity, 'authorities' | 'certificate'>,
  nowMs: number,
): boolean {
  const read = new X509Certificate(certificate);
  const [fromMs, untilMs] = [Date.parse(read.validFrom), Date.parse(read.validTo)];
  // A certificate that is not yet valid was signed with a wrong clock, and peers reject it.
  if (nowMs < fromMs || untilMs - nowMs <= (untilMs - fromMs) / 3) return true;
  const [newest] = authorities;
  return newest !== undefined && !read.checkIssued(new X509Certificate(newest));
}
