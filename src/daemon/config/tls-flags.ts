/**
 * Flags of both daemons for TLS with operator-provided certificates. Each LIBPROCESS_SSL_X variable of Mesos is also
 * available as --ssl-x. Some have no effect and are accepted so that Mesos configurations still start.
 */
import { type FlagKind, type FlagValues, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';

function tls<T extends NonNullable<unknown>>(
  name: string,
  kind: FlagKind<T>,
  summary: string,
  olderNames: readonly string[] = [],
) {
  const names = [name, ...olderNames];
  return optionalFlag({
    name: `ssl-${name}`,
    summary,
    kind,
    group: summary === NO_EFFECT_SUMMARY || summary === OBSOLETE_PROTOCOL_SUMMARY ? 'no-effect' : 'tls',
    aliases: olderNames.map((older) => `ssl-${older}`),
    environment: names.map((one) => `LIBPROCESS_SSL_${one.replaceAll('-', '_').toUpperCase()}`),
  });
}

const NO_EFFECT_SUMMARY = 'has no effect: connections to other nodes are always verified';
const OBSOLETE_PROTOCOL_SUMMARY = 'accepted if false; clients that support no newer protocol version are rejected';

export const TLS_FLAGS = {
  tlsEnabled: tls('enabled', kinds.boolean, 'serve HTTPS with --ssl-cert-file; secured clusters always serve HTTPS'),
  tlsCertFile: tls(
    'cert-file',
    kinds.path,
    'PEM certificate, including intermediates, to present to browsers and other tools',
  ),
  tlsKeyFile: tls('key-file', kinds.path, 'PEM private key for --ssl-cert-file'),
  tlsCaFile: tls(
    'ca-file',
    kinds.path,
    'PEM CA certificates for verifying clients, and masters outside a secured cluster',
  ),
  tlsCaDir: tls('ca-dir', kinds.path, 'directory of PEM CA certificates'),
  tlsSupportsDowngrade: tls('support-downgrade', kinds.boolean, 'also accept plaintext requests on the same port'),
  tlsRequiresClientCert: tls(
    'require-client-cert',
    kinds.boolean,
    'require a certificate from every client, including browsers',
    ['require-cert'],
  ),
  tlsCiphers: tls('ciphers', kinds.text, 'colon-separated OpenSSL cipher names'),
  tlsCurves: tls('ecdh-curves', kinds.text, 'colon-separated curves in order of preference, or auto'),
  tlsEnablesSslV3: tls('enable-ssl-v3', kinds.boolean, OBSOLETE_PROTOCOL_SUMMARY),
  tlsEnablesV10: tls('enable-tls-v1-0', kinds.boolean, OBSOLETE_PROTOCOL_SUMMARY),
  tlsEnablesV11: tls('enable-tls-v1-1', kinds.boolean, OBSOLETE_PROTOCOL_SUMMARY),
  tlsEnablesV12: tls('enable-tls-v1-2', kinds.boolean, 'allow clients to use TLS 1.2 (default: true)'),
  tlsEnablesV13: tls('enable-tls-v1-3', kinds.boolean, 'allow clients to use TLS 1.3 (default: true)'),
  tlsVerifiesServerCert: tls(
    'verify-server-cert',
    kinds.boolean,
    'verify outgoing connections to v0 drivers against --ssl-ca-file; other nodes are always verified',
    ['verify-cert'],
  ),
  tlsVerificationDepth: tls('verification-depth', kinds.integer({ min: 0 }), NO_EFFECT_SUMMARY),
  tlsVerifiesIpAddress: tls('verify-ipadd', kinds.boolean, NO_EFFECT_SUMMARY),
  tlsHostnameScheme: tls('hostname-validation-scheme', kinds.oneOf(['legacy', 'openssl']), NO_EFFECT_SUMMARY),
};

export type TlsConfig = FlagValues<typeof TLS_FLAGS>;

/**
 * Maps the legacy SSL_X variables to LIBPROCESS_SSL_X, but only if SSL_ENABLED is set. Many machines set OpenSSL's
 * unrelated SSL_CERT_FILE, which names a CA bundle.
 */
export function withLegacyTlsVariables(env: Readonly<Record<string, string | undefined>>) {
  if (env.SSL_ENABLED === undefined) return env;
  const older = Object.entries(env).filter(([name]) => name.startsWith('SSL_'));
  return { ...Object.fromEntries(older.map(([name, value]) => [`LIBPROCESS_${name}`, value])), ...env };
}
