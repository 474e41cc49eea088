/** Opens a backup repository with the restic of this machine. */
import { readFile } from 'node:fs/promises';
import { MesoError } from '../../../base/error.js';
import { describeSystemError } from '../../../runtime/util/system-error.js';
import { Restic } from '../../../runtime/volumes/backup/restic.js';
import { readResticSettings } from '../../../runtime/volumes/backup/restic-settings.js';
import { parseSecretReference, type SecretReference } from '../../../security/secrets/secret-rules.js';
import { callSecretsApi } from '../../../views/operations/secrets.js';
import { type BackupScope, noBackupKeyError } from '../../../views/operations/volumes/backup-scope.js';
import type { Console } from '../../shared/output/console.js';
import type { CliVolumeCatalog } from './volume-catalog.js';

export async function openWithFile(path: string, console: Console): Promise<Restic> {
  const text = await readFile(path, 'utf8').catch((error: unknown) => {
    throw new MesoError('BAD_INPUT', `cannot read ${path}: ${describeSystemError(error)}`);
  });
  return new Restic(readResticSettings(text), { log: console.printMessage });
}

/**
 * Opens the restic repository that the backup secret describes. Another account may have written the secret, so
 * settings that use this machine's files, programs or credentials are rejected.
 */
export async function openWithSecret(scope: BackupScope, { cluster }: CliVolumeCatalog): Promise<Restic> {
  if (scope.secret === undefined) throw noBackupKeyError(scope, ', or name a repository with --env-file');
  const reference = parseSecretReference(scope.secret) as SecretReference;
  const { value } = await callSecretsApi(cluster, (options) => cluster.client.readSecret(reference, options));
  const restriction =
    "A secret cannot use this machine's files, programs or credentials: pass the settings with --env-file";
  const settings = readResticSettings(Buffer.from(value).toString(), restriction);
  return new Restic(settings, { log: cluster.console.printMessage });
}
