/**
 * Loads the host's CA certificates, or Node's if the host has none. Loading is lazy, because it takes longer than many
 * downloads.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { builtInCertificates, type ExternalTlsOptions } from './dial.js';

/** CA bundle paths of common Linux distributions. */
const BUNDLES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt', '/etc/ssl/ca-bundle.pem'];

let cached: { readonly key: string; readonly tls: ExternalTlsOptions } | undefined;

/** Returns the same object while the environment is unchanged, so that its TLS context is built once. */
export function trustedCertificates(): ExternalTlsOptions {
  const { NODE_EXTRA_CA_CERTS: extra, SSL_CERT_DIR: directories = '', SSL_CERT_FILE: named } = process.env;
  const key = JSON.stringify([named, extra, directories]);
  if (cached?.key !== key) cached = { key, tls: { ca: readAll(named, extra, directories) } };
  return cached.tls;
}

function readAll(
  named: string | undefined,
  extra: string | undefined,
  directories: string,
): readonly string[] | undefined {
  const [bundle] = (named ? [named] : BUNDLES).flatMap(textOf);
  const paths = [...(extra ? [extra] : []), ...directories.split(':').flatMap(listDirectory)];
  // A directory usually repeats the bundle, under two names for each certificate.
  const others = [...new Set(paths.flatMap(textOf))].filter((text) => bundle?.includes(text) !== true);
  if (bundle !== undefined) return [bundle, ...others];
  return others.length === 0 ? undefined : [...builtInCertificates(), ...others];
}

/** Returns the sorted paths in a directory, or none if it cannot be read. */
export function listDirectory(directory: string): readonly string[] {
  try {
    return readdirSync(directory)
      .sort()
      .map((name) => join(directory, name));
  } catch {
    return [];
  }
}

function textOf(path: string): readonly string[] {
  try {
    return statSync(path).isFile() ? [readFileSync(path, 'utf8')] : [];
  } catch {
    return [];
  }
}
