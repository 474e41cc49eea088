/** The file in which Traefik stores its ACME account and certificates. Traefik reads it only when it starts. */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { writeDurably } from '../../base/system/durable-file.js';
import type { Logger } from '../../base/system/logger.js';
import type { CertificateValidity, LoadedCertificate } from './certificate-directory.js';
import { ACME_RESOLVER, coverageOf } from './traefik-config.js';

interface StoredCertificate {
  readonly domain: { readonly main: string; readonly sans?: string[] };
  /** The PEM chain in base64. */
  readonly certificate: string;
}

type AcmeStorage = Record<string, { Certificates?: StoredCertificate[] | null }>;

/** With a single file, the certificates of a staging server would stay in use after the switch to production. */
export function acmeStoragePath(workDir: string, directoryUrl: string): string {
  return join(workDir, `acme-${new URL(directoryUrl).hostname}.json`);
}

/** Rejects if the file is damaged, or if Traefik is just rewriting it. */
export async function readAcmeCertificates(file: string): Promise<readonly CertificateValidity[]> {
  if (!existsSync(file)) return [];
  const storage: AcmeStorage = JSON.parse((await readFile(file, 'utf8')) || '{}');
  return (storage[ACME_RESOLVER]?.Certificates ?? []).map(({ certificate, domain: { main, sans = [] } }) => {
    const { validFrom, validTo } = new X509Certificate(Buffer.from(certificate, 'base64'));
    return { hosts: [main, ...sans], issuedMs: Date.parse(validFrom), expiresMs: Date.parse(validTo) };
  });
}

/**
 * Repairs the file while Traefik is stopped. Traefik runs without ACME if other users can read the file, or if a crash
 * has truncated it. Also removes the certificates that `certificates` replace, because Traefik would keep serving them.
 * An expired certificate replaces none.
 */
export async function repairAcmeStorage(
  file: string,
  certificates: readonly LoadedCertificate[],
  nowMs: number,
  logger: Pick<Logger, 'warn'>,
): Promise<void> {
  if (!existsSync(file)) return;
  await chmod(file, 0o600);
  const text = await readFile(file, 'utf8');
  let storage: AcmeStorage;
  try {
    // The file is empty until the first order.
    storage = JSON.parse(text || '{}');
  } catch {
    const movedTo = `${file}.damaged`;
    await rename(file, movedTo);
    logger.warn({ file, movedTo }, 'the ACME storage is damaged; Traefik orders its certificates again');
    return;
  }
  const isCovered = coverageOf(certificates.filter(({ expiresMs }) => expiresMs > nowMs));
  const resolver = storage[ACME_RESOLVER];
  const stored = resolver?.Certificates ?? [];
  const needed = stored.filter(({ domain: { main, sans = [] } }) => ![main, ...sans].every(isCovered));
  if (needed.length === stored.length) return;
  await writeDurably(file, JSON.stringify({ ...storage, [ACME_RESOLVER]: { ...resolver, Certificates: needed } }));
  logger.warn({ file, count: stored.length - needed.length }, 'removed the ACME certificates that --cert-dir replaces');
}
