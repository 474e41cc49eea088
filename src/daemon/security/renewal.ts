/** When a node needs another certificate. The same rule for masters, who sign their own, and agents, who ask for theirs. Pure. */
import { X509Certificate } from 'node:crypto';
import { isIpAddress } from '../../net/ip.js';
import type { NodeIdentity } from '../../security/identity.js';

/** How often a node looks whether it is time; every machine at another moment. */
export const LOOK_INTERVAL_MS = 3_600_000;

/** Returns whether the certificate is valid for each of these host names and IP addresses. */
export function hasAllNames(certificate: string, names: readonly string[]): boolean {
  const read = new X509Certificate(certificate);
  return names.every((name) => (isIpAddress(name) ? read.checkIP(name) : read.checkHost(name)) !== undefined);
}

/**
 * A third of its life is left, or less: months, in which a cluster may be down. Or it is not of the newest authority: older ones end.
 */
export function isRenewalDue(
  { authorities, certificate }: Pick<NodeIdentity, 'authorities' | 'certificate'>,
  nowMs: number,
): boolean {
  const read = new X509Certificate(certificate);
  const [fromMs, untilMs] = [Date.parse(read.validFrom), Date.parse(read.validTo)];
  // Of a time to come: whoever signed it had a wrong clock then, and others do not believe it yet.
  if (nowMs < fromMs || untilMs - nowMs <= (untilMs - fromMs) / 3) return true;
  const [newest] = authorities;
  return newest !== undefined && !read.checkIssued(new X509Certificate(newest));
}
