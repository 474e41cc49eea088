/** What TLS is told of keys, authorities, versions and ciphers, for both ends. Nobody else names any of them. */
import { constants, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContextOptions, type SecureVersion } from 'node:tls';
import { messageOf } from '../base/error.js';
import { MOST_VOUCHERS, vouchersFor } from '../security/certificates/vouchers.js';
import type { NodeIdentity } from '../security/identity.js';

/** Texts are PEM. */
export interface OwnCertificate {
  /** With those between it and its authority. */
  readonly certificate: string;
  readonly key: string;
}

/** What an operator may set; the defaults are what current clients speak. */
export interface TlsRules {
  readonly minVersion?: SecureVersion | undefined;
  readonly maxVersion?: SecureVersion | undefined;
  /** As OpenSSL writes them, joined by colons. */
  readonly ciphers?: string | undefined;
  readonly curves?: string | undefined;
  /** Of clients that are no nodes; PEM. */
  readonly clientAuthorities?: readonly string[] | undefined;
  /** Every client, browsers included. */
  readonly requiresClientCertificate?: boolean | undefined;
}

const CIPHERS = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
].join(':');

/** OpenSSL 3.0 prepares all that it knows for each connection, which takes longer than the rest of a handshake. */
const CURVES = 'X25519:P-256:P-384';

const DEFAULTS = { minVersion: 'TLSv1.2', ciphers: CIPHERS, ecdhCurve: CURVES } as const;

/** Who is shown the identity of a server: nodes, clients that know the cluster as we do, or whoever else comes. */
export type Audience = 'nodes' | 'clients' | 'others';

/**
 * More than one is too many for GnuTLS (3.7): it looks for an authority that it believes at the end of what is shown only, and would refuse those who know the
 * newest one.
 */
const VOUCHERS: Readonly<Record<Audience, number>> = { nodes: 0, clients: MOST_VOUCHERS, others: 1 };

/** Of a server that shows `own`, or else its identity in the cluster. */
export function serverOptions(
  own: OwnCertificate | undefined,
  identity: NodeIdentity | undefined,
  rules: TlsRules = {},
  audience: Audience = 'others',
): SecureContextOptions {
  const authorities = [...(identity?.authorities ?? []), ...(rules.clientAuthorities ?? [])];
  return {
    ...DEFAULTS,
    ...(own === undefined ? identity && identityOptions(identity, audience) : { cert: own.certificate, key: own.key }),
    ...(authorities.length > 0 && { ca: authorities }),
    ...(rules.minVersion !== undefined && { minVersion: rules.minVersion }),
    ...(rules.maxVersion !== undefined && { maxVersion: rules.maxVersion }),
    ...(rules.ciphers !== undefined && { ciphers: rules.ciphers }),
    ...(rules.curves !== undefined && { ecdhCurve: rules.curves }),
    // Without tickets no session is resumed: of a resumed one Node says that its client was verified, whether it was or not.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** What is wrong with what an operator has set; undefined: nothing. */
export function whyUnusable(own: OwnCertificate | undefined, rules: TlsRules): string | undefined {
  try {
    // Without `ca`, Node would parse its bundled root certificates, which costs each daemon 50 ms at its start.
    createSecureContext({ ca: [], ...serverOptions(own, undefined, rules) });
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Of a client that shows its identity, if it has one, and believes `authorities`; undefined: those that Node knows. */
export function clientOptions(
  identity: NodeIdentity | undefined,
  authorities: readonly string[] | undefined,
): SecureContextOptions {
  return {
    ...DEFAULTS,
    ...(identity && identityOptions(identity, 'nodes')),
    ...(authorities !== undefined && { ca: [...authorities] }),
  };
}

function identityOptions(identity: NodeIdentity, audience: Audience): SecureContextOptions {
  const { authorities, certificate, key, ofNewest = certificate, vouchers = [] } = identity;
  const shown = audience === 'nodes' ? certificate : ofNewest;
  const way = vouchersFor(shown, vouchers, VOUCHERS[audience]);
  if (way.length > 0) return { cert: joined([shown, ...way]), key };
  // With its authority: whoever joins knows that one by its digest only, and has to see it.
  const own = new X509Certificate(shown);
  const issuer = authorities.find((pem) => own.checkIssued(new X509Certificate(pem)));
  return { cert: joined(issuer === undefined ? [shown] : [shown, issuer]), key };
}

function joined(certificates: readonly string[]): string {
  return certificates.map((pem) => `${pem.trimEnd()}\n`).join('');
}

/** Whether not everybody is shown the same of it. */
export function differsByAudience({ ofNewest, vouchers = [] }: NodeIdentity): boolean {
  return ofNewest !== undefined || vouchers.length > 0;
}
