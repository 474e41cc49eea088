/**
 * Reloads the operator-provided certificate and key every minute, so that a renewal needs no restart.
 *
 * Invariant: a mismatched pair, as when only one file has been rewritten, is ignored.
 */
import { messageOf } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import type { SecurePort } from '../../net/secure-port.js';
import { type OwnCertificate, whyUnusable } from '../../net/tls-context.js';
import { readGiven } from '../config/given-file.js';

export interface ShownFiles {
  readonly certificate: string;
  readonly key: string;
}

const LOOK_INTERVAL_MS = 60_000;

/** Reads the certificate and key. Throws BAD_INPUT if either is unreadable. */
export function readShown({ certificate, key }: ShownFiles): OwnCertificate {
  return { certificate: readGiven('--ssl-cert-file', certificate), key: readGiven('--ssl-key-file', key) };
}

/** Returns a function that subscribes to changes of the files. `shown` is their initial content. */
export function watchShown(
  files: ShownFiles,
  shown: OwnCertificate,
  { everyMs = LOOK_INTERVAL_MS, logger }: { readonly everyMs?: number; readonly logger: Logger },
): NonNullable<SecurePort['onShown']> {
  return (listener) => {
    let last = shown;
    let told = '';
    const look = () => {
      const next = readShown(files);
      if (next.certificate === last.certificate && next.key === last.key) return;
      const problem = whyUnusable(next, {});
      if (problem !== undefined) throw new Error(problem);
      last = next;
      told = '';
      listener(next);
      logger.info({ file: files.certificate }, 'this port shows a new certificate');
    };
    const timer = setInterval(() => {
      try {
        look();
      } catch (error) {
        const detail = messageOf(error);
        if (detail !== told) logger.warn({ error: detail }, 'the new certificate cannot be used: the old one stays');
        told = detail;
      }
    }, everyMs).unref();
    return () => clearInterval(timer);
  };
}
