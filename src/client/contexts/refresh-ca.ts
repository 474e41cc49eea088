/**
 * Keeps the CA file of a login current during CA rotation. A new, cross-signed CA is saved as soon as a master presents
 * it. Retired CAs are removed within a day.
 */
import { readFileSync } from 'node:fs';
import { stat, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Address } from '../../net/address.js';
import { isCaListOutdated } from '../../net/trust.js';
import { extractCertificates } from '../../security/certificates/pem.js';
import { accessForRole } from '../access.js';
import { readBody, sendRequest } from '../http-request.js';
import { configPath, type ResolvedCluster } from './choose-cluster.js';
import { rewriteFile } from './rewrite-file.js';

const PATH = '/api/mesoctl/v1/ca';
const REFRESH_INTERVAL_MS = 24 * 3_600_000;
const TIMEOUT_MS = 1_500;
const MAX_BYTES = 256 * 1024;

/** Refreshes the saved CAs after a command has finished. Never rejects: the next command retries. */
export async function refreshSavedCas(
  { access, context }: ResolvedCluster,
  master: Address | undefined,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  // Only rewrite a CA file that `login` created.
  if (context === undefined || context.ca !== `${context.name}.pem` || master === undefined) return;
  const path = join(dirname(configPath(env)), context.ca);
  try {
    const { mtimeMs, uid } = await stat(path);
    const known = access?.authorities ?? [];
    // Windows has no uids.
    const isOurs = uid === (process.getuid?.() ?? uid);
    if (!isOurs || (!isCaListOutdated(known) && Date.now() - mtimeMs < REFRESH_INTERVAL_MS)) return;
    const authorities = await fetchVerifiedCas(access?.relay?.gatewayInUse(master)?.address ?? master, known);
    if (authorities.length > 0 && authorities.join('') !== known.join(''))
      await rewriteFile(path, () => {
        // A login may have replaced the file since this command read it.
        const current = readFileSync(path, 'latin1');
        return extractCertificates(current).join('') === known.join('') ? authorities.join('') : current;
      });
    else await utimes(path, new Date(), new Date());
  } catch {
    // Keep the saved CAs. A master that they do not verify fails the TLS handshake.
  }
}

/** Fetches all CA certificates of a cluster. Rejects if `authorities` do not verify the master. */
export async function fetchVerifiedCas(address: Address, authorities: readonly string[]): Promise<readonly string[]> {
  const response = await sendRequest({
    access: accessForRole('master', { authorities }),
    address,
    path: PATH,
    headers: {},
    connectTimeoutMs: TIMEOUT_MS,
    responseTimeoutMs: TIMEOUT_MS,
  });
  const body = await readBody(response, { maxBytes: MAX_BYTES, timeoutMs: TIMEOUT_MS });
  return response.status === 200 ? extractCertificates(body.toString('latin1')) : [];
}
