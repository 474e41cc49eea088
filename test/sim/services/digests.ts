/**
 * Appends each seed's digest of launches to the file MESOCTL_DIGESTS, if that is set. Two commits that write the same
 * file have made the same decisions.
 */
import { appendFileSync } from 'node:fs';

export function recordDigest(model: string, seed: number, digest: number | undefined): void {
  const file = process.env.MESOCTL_DIGESTS;
  if (file !== undefined) appendFileSync(file, `${model} ${seed} ${digest?.toString(16) ?? 'failed'}\n`);
}
