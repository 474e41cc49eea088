/**
 * Flags of both daemons for TLS with operator-provided certificates. Each LIBPROCESS_SSL_X variable of Mesos is also
 * available as --ssl-x. Some have no effect and are accepted so that Mesos configurations still start.
 */
import { type FlagKind, optionalFlag } from './flag.js';
import * as kinds from './flag-kinds.js';

function tls<T>(name: string, kind: FlagKind<T>, summary: string, olderNames: readonly string[] = []) {
  const names = [name, ...olderNames];
  return optionalFlag<T>({
    name: `ssl-${name}`,
    summary,
    kind: kind as FlagKind<NonNullable<T>>,
    group: 'security',
    aliases: olderNames.map((older) => `ssl-${older}`),
    environment: names.map((one) => `LIBPROCESS_SSL_${one.replaceAll('-', '_').toUpperCase()}`),
  });
}

const NOTHING = 'changes nothing: connections to other nodes are always verified';
const TOO_OLD = 'taken if false: clients that know nothing newer than this are refused';

export const TLS_FLAGS = {
  tlsEnabled: tls('enabled', kinds.boolean, 'speak HTTPS with --ssl-cert-file; secured clusters do anyway'),
  tlsCertFile: tls(
    'cert-file',
    kinds.path,
    'certificate that browsers and other tools are shown, in PEM, with those between it and its authority',
  ),
  tlsKeyFile: tls('key-file', kinds.path, 'key of --ssl-cert-file, in PEM'),
  tlsCaFile: tls(
    'ca-file',
    kinds.path,
    'authorities that sign certificates of clients, and of masters without a secured cluster, in PEM',
  ),
  tlsCaDir: tls('ca-dir', kinds.path, 'directory of such files'),
  tlsSupportsDowngrade: tls('support-downgrade', kinds.boolean, 'take requests in clear at the same port as well'),
  tlsRequiresClientCert: tls(
    'require-client-cert',
    kinds.boolean,
    'refuse every client, browsers included, that shows no certificate',
    ['require-cert'],
  ),
  tlsCiphers: tls('ciphers', kinds.text, 'ciphers as OpenSSL names them, with colons between them'),
  tlsCurves: tls('ecdh-curves', kinds.text, 'curves in order of preference, with colons between them, or auto'),
  tlsEnablesSslV3: tls('enable-ssl-v3', kinds.boolean, TOO_OLD),
  tlsEnablesV10: tls('enable-tls-v1-0', kinds.boolean, TOO_OLD),
  tlsEnablesV11: tls('enable-tls-v1-1', kinds.boolean, TOO_OLD),
  tlsEnablesV12: tls('enable-tls-v1-2', kinds.boolean, 'whether clients may speak TLS 1.2 (default: true)'),
  tlsEnablesV13: tls('enable-tls-v1-3', kinds.boolean, 'whether clients may speak TLS 1.3 (default: true)'),
  tlsVerifiesServerCert: tls(
    'verify-server-cert',
    kinds.boolean,
    'old drivers that are dialled need a certificate of --ssl-ca-file; other nodes are always verified',
    ['verify-cert'],
  ),
  tlsVerificationDepth: tls('verification-depth', kinds.integer({ min: 0 }), NOTHING),
  tlsVerifiesIpAddress: tls('verify-ipadd', kinds.boolean, NOTHING),
  tlsHostnameScheme: tls('hostname-validation-scheme', kinds.oneOf(['legacy', 'openssl']), NOTHING),
};

/** Parsed values of the TLS flags that have an effect. */
export interface TlsConfig {
  readonly tlsEnabled?: boolean | undefined;
  readonly tlsCertFile?: string | undefined;
  readonly tlsKeyFile?: string | undefined;
  readonly tlsCaFile?: string | undefined;
  readonly tlsCaDir?: string | undefined;
  readonly tlsSupportsDowngrade?: boolean | undefined;
  readonly tlsRequiresClientCert?: boolean | undefined;
  readonly tlsVerifiesServerCert?: boolean | undefined;
  readonly tlsCiphers?: string | undefined;
  readonly tlsCurves?: string | undefined;
  readonly tlsEnablesSslV3?: boolean | undefined;
  readonly tlsEnablesV10?: boolean | undefined;
  readonly tlsEnablesV11?: boolean | undefined;
  readonly tlsEnablesV12?: boolean | undefined;
  readonly tlsEnablesV13?: boolean | undefined;
}

/**
 * Maps the legacy SSL_X variables to LIBPROCESS_SSL_X, but only if SSL_ENABLED is set. Many machines set OpenSSL's
 * unrelated SSL_CERT_FILE, which names a CA bundle.
 */
export function withOlderTlsNames(env: Readonly<Record<string, string | undefined>>) {
  if (env.SSL_ENABLED === undefined) return env;
  const older = Object.entries(env).filter(([name]) => name.startsWith('SSL_'));
  return { ...Object.fromEntries(older.map(([name, value]) => [`LIBPROCESS_${name}`, value])), ...env };
}
