/**
 * Fetches the CA certificates of a cluster that this machine does not trust yet. The connection is unverified, so no
 * secret is sent over it, and the caller must check the result by its SHA-256 fingerprint.
 */

import { X509Certificate } from 'node:crypto';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { sendHttpOverSocket } from '../../../client/contexts/socket-request.js';
import { describeSocketError } from '../../../client/http-request.js';
import { type Address, formatAddress } from '../../../net/address.js';
import { dial, startUnverifiedTls } from '../../../net/dial.js';
import { isPlaintextServerError } from '../../../net/trust.js';
import { extractCertificates } from '../../../security/certificates/pem.js';

const PATH = '/api/mesoctl/v1/ca';
const TIMEOUT_MS = 5_000;

/**
 * Returns the CA certificates as PEM, newest first. `former` includes retired CAs that still have a trust path to the
 * newest. Throws REFUSED if the master is unsecured, and NO_MASTER if it does not respond.
 */
export async function fetchUnverifiedCas(address: Address, { former = false } = {}): Promise<readonly string[]> {
  const name = formatAddress(address);
  const plain = dial(address);
  const request = {
    method: 'GET',
    path: former ? `${PATH}?former` : PATH,
    host: name,
    address,
    timeoutMs: TIMEOUT_MS,
  } as const;
  const response = sendHttpOverSocket(startUnverifiedTls(plain), request).finally(() => plain.destroy());
  const { status, text } = await response.catch((error: NodeJS.ErrnoException) => {
    if (isPlaintextServerError(error))
      throw new MesoError('REFUSED', `${name} is not secured and requires no login`, {
        suggestions: [sh`mesoctl context add NAME --master ${name}`, sh`mesoctl --master ${name} task list`],
      });
    throw new MesoError('NO_MASTER', `${name}: ${describeSocketError(error)}`, {
      cause: error,
      suggestions: ['mesoctl context test'],
    });
  });
  const authorities = status === 200 ? extractCertificates(text) : [];
  if (authorities.length > 0) return authorities;
  throw new MesoError('PROTOCOL', `${name} accepts TLS but is not a master of a secured cluster`);
}

/** Returns the SHA-256 fingerprint in OpenSSL format (`9F:2B:...`). Throws BAD_INPUT for an invalid certificate. */
export function computeCertFingerprint(certificate: string): string {
  try {
    return new X509Certificate(certificate).fingerprint256;
  } catch (error) {
    throw new MesoError('BAD_INPUT', `cannot parse the CA certificate: ${getErrorMessage(error)}`);
  }
}
