/** Loads the certificates of `--cert-dir`. They are paired with keys by their public key, so any layout works. */
import { X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/clock.js';
import { getErrorMessage } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { publicKeyOf } from '../../security/certificates/certificate.js';
import { extractCertificates, extractPrivateKey } from '../../security/certificates/pem.js';
import { PolledDirectory } from './polled-directory.js';
import type { HostCertificate } from './traefik-config.js';

export interface CertificateValidity extends Pick<HostCertificate, 'hosts'> {
  readonly issuedMs: number;
  readonly expiresMs: number;
}

export type LoadedCertificate = CertificateValidity & HostCertificate;

export class CertificateDirectory {
  certificates: readonly LoadedCertificate[] = [];
  readonly #directory: PolledDirectory;
  /**
   * The last usable certificate of each file, because a renewal replaces a certificate and its key in two steps. If it
   * was not valid yet, the file's last valid one follows.
   */
  readonly #byFile = new Map<string, readonly LoadedCertificate[]>();

  constructor(
    path: string,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {
    this.#directory = new PolledDirectory(path, /\.(pem|crt|cer|cert|key)$/i, logger);
  }

  /** Returns whether any file has changed, or another certificate has become valid. */
  async refresh(): Promise<boolean> {
    const before = this.certificates;
    if (await this.#directory.loadIfChanged((files) => this.#load(files))) return true;
    this.certificates = selectNewest(this.#byFile, this.clock.now().unixMs);
    return !isDeepStrictEqual(before, this.certificates);
  }

  #load(files: ReadonlyMap<string, string | undefined>): void {
    for (const file of this.#byFile.keys()) if (!files.has(file)) this.#byFile.delete(file);
    const nowMs = this.clock.now().unixMs;
    const keys = new Map<string, string>();
    this.#forEachFile(files, (text) => {
      const keyPem = extractPrivateKey(text);
      if (keyPem !== undefined) keys.set(publicKeyOf(keyPem), keyPem);
    });
    this.#forEachFile(files, (text, file) => {
      const certificate = parseCertificate(text, keys);
      if (certificate === undefined) return;
      const valid = this.#byFile.get(file)?.find(({ issuedMs }) => issuedMs <= nowMs);
      this.#byFile.set(file, valid && certificate.issuedMs > nowMs ? [certificate, valid] : [certificate]);
    });
    const newest = selectNewest(this.#byFile, nowMs);
    for (const { expiresMs, hosts } of newest)
      if (expiresMs < nowMs) this.logger.warn({ hosts }, 'a certificate has expired; renew or delete it');
    this.certificates = newest;
    this.logger.info({ certificates: newest.length }, 'loaded --cert-dir');
  }

  #forEachFile(files: ReadonlyMap<string, string | undefined>, parse: (text: string, file: string) => void): void {
    for (const [file, text] of files) {
      try {
        if (text !== undefined) parse(text, file);
      } catch (error) {
        this.logger.warn({ file, error: getErrorMessage(error) }, 'ignoring an unusable file in --cert-dir');
      }
    }
  }
}

/** Returns undefined for a file with only a key or CA certificates, and throws for an unusable one. */
function parseCertificate(text: string, keys: ReadonlyMap<string, string>): LoadedCertificate | undefined {
  const chain = extractCertificates(text);
  const [leaf] = chain.map((pem) => new X509Certificate(pem));
  if (leaf === undefined) {
    if (extractPrivateKey(text) !== undefined) return undefined;
    throw new Error('it contains neither a PEM certificate nor an unencrypted PEM key');
  }
  const names = (leaf.subjectAltName ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([\w.*-]+)(?=,|$)/g);
  const hosts = [...names].map(([, name = '']) => name.toLowerCase());
  if (hosts.length === 0 && leaf.ca) return undefined;
  if (hosts.length === 0) throw new Error('the certificate has no subject alternative name');
  const keyPem = keys.get(publicKeyOf(leaf.toString()));
  if (keyPem === undefined) throw new Error('no key in the directory matches the certificate');
  return {
    hosts,
    chainPem: chain.join(''),
    keyPem,
    issuedMs: Date.parse(leaf.validFrom),
    expiresMs: Date.parse(leaf.validTo),
  };
}

/**
 * Omits certificates that newer ones replace. One that is not valid yet is omitted if a valid one names any of its
 * hosts, because Traefik would serve either. Of certbot's cert.pem and fullchain.pem, the longer chain is kept.
 */
function selectNewest(
  byFile: ReadonlyMap<string, readonly LoadedCertificate[]>,
  nowMs: number,
): readonly LoadedCertificate[] {
  const hasBegun = ({ issuedMs }: LoadedCertificate) => issuedMs <= nowMs;
  const all = [...byFile.values()].flatMap((own) => (own.every(hasBegun) ? own.slice(0, 1) : own));
  const served = new Set(all.flatMap((one) => (hasBegun(one) && nowMs <= one.expiresMs ? one.hosts : [])));
  const certificates = all.filter((one) => hasBegun(one) || !one.hosts.some((host) => served.has(host)));
  certificates.sort((a, b) => b.expiresMs - a.expiresMs || b.chainPem.length - a.chainPem.length);
  const covered = new Set<string>();
  return certificates.filter(({ hosts }) => {
    const isNeeded = hosts.some((host) => !covered.has(host));
    for (const host of hosts) covered.add(host);
    return isNeeded;
  });
}
