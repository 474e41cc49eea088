/** Reads Docker's `certs.d`. In the directory of a host, `*.crt` are CAs, and `NAME.cert` with `NAME.key` is a client certificate. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { builtInCertificates, type ExternalTlsOptions } from '../../../net/dial.js';
import { listDirectory, trustedCertificates } from '../../../net/trusted-certificates.js';
import { describeSystemError } from '../../util/system-error.js';
import { ImageFailure } from '../image-source.js';

/** Returns the machine's CAs plus those of all `hosts`, and the first client certificate. Throws ImageFailure. */
export function readRegistryTls(certsDir: string | undefined, hosts: readonly string[]): ExternalTlsOptions {
  const system = trustedCertificates();
  const paths =
    certsDir === undefined ? [] : [...new Set(hosts)].flatMap((host) => listDirectory(join(certsDir, host)));
  if (paths.length === 0) return system;
  const ca = paths.filter((path) => path.endsWith('.crt')).flatMap((path) => readPem(path) ?? []);
  const certPath = paths.find((path) => path.endsWith('.cert'));
  const [cert, key] = certPath === undefined ? [] : [certPath, certPath.replace(/\.cert$/, '.key')].map(readPem);
  return { ca: [...(system.ca ?? builtInCertificates()), ...ca], client: cert && key ? { cert, key } : undefined };
}

/**
 * Reads a PEM file. Returns undefined if access is denied, because a rootless agent may share the directory with a
 * Docker daemon.
 */
function readPem(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return undefined;
    throw new ImageFailure(`cannot be pulled: failed to read ${path}: ${describeSystemError(error)}`, undefined, error);
  }
}
