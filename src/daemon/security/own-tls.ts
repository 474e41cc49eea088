/**
 * TLS with certificates of the operator's own, from the flags --ssl-x. In a secured cluster they are for browsers and other tools, while nodes go
 * on to know each other by those of the cluster; in an open one they are all there is, as in Mesos.
 */
import { readdirSync, statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { MesoError, messageOf } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import type { Address } from '../../net/address.js';
import { dialAsServer } from '../../net/dial.js';
import type { KeyRing } from '../../net/key-ring.js';
import type { SecurePort } from '../../net/secure-port.js';
import { type OwnCertificate, serverOptions, type TlsRules, whyUnusable } from '../../net/tls-context.js';
import { certificatesIn } from '../../security/certificates/pem.js';
import { readGiven } from '../config/given-file.js';
import type { TlsConfig } from '../config/tls-flags.js';
import { readShown, watchShown } from './shown-files.js';

export interface OwnTls {
  /** The last that a port was told of. */
  readonly shown: OwnCertificate | undefined;
  readonly onShown: SecurePort['onShown'];
  readonly rules: TlsRules;
  readonly takesPlain: boolean;
  /** Old drivers that we dial need a certificate of `authorities`. */
  readonly verifiesDrivers: boolean;
  /** Who signs certificates of masters where there is no secured cluster; undefined: whom this machine trusts. */
  readonly authorities: readonly string[] | undefined;
}

/** Throws BAD_INPUT with the flag that is wrong. */
export function readOwnTls(config: TlsConfig, logger: Logger): OwnTls {
  const { tlsCertFile, tlsEnabled, tlsKeyFile, tlsRequiresClientCert, tlsSupportsDowngrade } = config;
  if ((tlsCertFile === undefined) !== (tlsKeyFile === undefined) || (tlsEnabled === true && tlsCertFile === undefined))
    throw new MesoError('BAD_INPUT', '--ssl-cert-file and --ssl-key-file belong together', {
      suggestions: ['give both, or neither: a secured cluster makes certificates itself'],
    });
  const authorities = readAuthorities(config);
  const rules: TlsRules = {
    ...versionsOf(config),
    ciphers: config.tlsCiphers,
    curves: config.tlsCurves,
    clientAuthorities: authorities,
    requiresClientCertificate: tlsRequiresClientCert,
  };
  const files =
    tlsCertFile !== undefined && tlsKeyFile !== undefined && tlsEnabled !== false
      ? { certificate: tlsCertFile, key: tlsKeyFile }
      : undefined;
  const shown = files && readShown(files);
  const problem = whyUnusable(shown, rules);
  if (problem !== undefined) throw new MesoError('BAD_INPUT', `the flags --ssl-... do not work together: ${problem}`);
  const watch = files && shown && watchShown(files, shown, { logger });
  const tls = {
    shown,
    onShown:
      watch &&
      ((listener: (next: OwnCertificate) => void) =>
        watch((next) => {
          tls.shown = next;
          listener(next);
        })),
    rules,
    takesPlain: tlsSupportsDowngrade === true,
    verifiesDrivers: config.tlsVerifiesServerCert === true || tlsRequiresClientCert === true,
    authorities,
  };
  return tls;
}

/** undefined: plain HTTP. `cluster`: of a secured one. */
export function securePortOf(
  { onShown, rules, shown, takesPlain }: OwnTls,
  cluster?: { readonly keys: KeyRing; readonly mode: 'optional' | 'required' },
): SecurePort | undefined {
  if (cluster === undefined && shown === undefined) return undefined;
  const plain = takesPlain || cluster?.mode === 'optional' ? 'taken' : 'refused';
  return { keys: cluster?.keys, shown, onShown, plain, rules };
}

/** A master's services process and web UI connect to its port without a certificate, and use TLS only in a secured cluster. */
export function warnAboutOwnClients({ rules, shown, takesPlain }: OwnTls, isSecured: boolean, logger: Logger): void {
  const isRefused = isSecured ? rules.requiresClientCertificate === true : shown !== undefined && !takesPlain;
  if (!isRefused) return;
  const remedy = isSecured ? 'remove --ssl-require-client-cert' : 'add --ssl-support-downgrade, or secure the cluster';
  logger.warn({ remedy }, "the TLS flags refuse this master's own clients: its web UI, apps and jobs will not work");
}

/** For old drivers that came with TLS. They are shown what they saw then: they may demand a certificate. */
export function dialerOfDrivers(tls: OwnTls, keys: KeyRing | undefined): (address: Address) => Socket {
  return (address) => dialAsServer(address, serverOptions(tls.shown, keys?.identity, tls.rules), tls.verifiesDrivers);
}

function versionsOf(config: TlsConfig): Pick<TlsRules, 'minVersion' | 'maxVersion'> {
  const { tlsEnablesSslV3, tlsEnablesV10, tlsEnablesV11, tlsEnablesV12 = true, tlsEnablesV13 = true } = config;
  if (tlsEnablesSslV3 === true || tlsEnablesV10 === true || tlsEnablesV11 === true)
    throw new MesoError('BAD_INPUT', 'versions of TLS before 1.2 are not spoken: they can be broken', {
      suggestions: ['leave out --ssl-enable-ssl-v3, --ssl-enable-tls-v1-0 and --ssl-enable-tls-v1-1'],
    });
  if (!tlsEnablesV12 && !tlsEnablesV13)
    throw new MesoError(
      'BAD_INPUT',
      '--ssl-enable-tls-v1-2 and --ssl-enable-tls-v1-3 are false: one of them is needed',
    );
  return {
    minVersion: tlsEnablesV12 ? undefined : 'TLSv1.3',
    maxVersion: tlsEnablesV13 ? undefined : 'TLSv1.2',
  };
}

/** Of the file and of all files of the directory, which may have others. */
function readAuthorities({ tlsCaDir, tlsCaFile }: TlsConfig): readonly string[] | undefined {
  const ofFile = tlsCaFile === undefined ? [] : certificatesIn(readGiven('--ssl-ca-file', tlsCaFile));
  const found = [...ofFile, ...(tlsCaDir === undefined ? [] : readDirectory(tlsCaDir))];
  if (found.length > 0) return [...new Set(found)];
  if (tlsCaFile === undefined && tlsCaDir === undefined) return undefined;
  throw new MesoError('BAD_INPUT', `there is no certificate in PEM in ${tlsCaFile ?? tlsCaDir}`);
}

function readDirectory(path: string): readonly string[] {
  try {
    return readdirSync(path)
      .map((name) => join(path, name))
      .filter((file) => statSync(file).isFile())
      .flatMap((file) => certificatesIn(readTextFileSync(file)));
  } catch (error) {
    throw new MesoError('BAD_INPUT', `--ssl-ca-dir ${path}: cannot be read: ${messageOf(error)}`, { cause: error });
  }
}
