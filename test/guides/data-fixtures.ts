/** What the guides about volumes, backups and recovery take for granted. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CLIENTS } from '../failover/network.js';
import { startS3Server } from '../harness/s3-server.js';
import type { Lab } from './harness/lab.js';

/** The port of the S3 server, and the sizes of files that a server has written. */
export const STORAGE_VARIES = [/10\.0\.0\.250:\d+/, /\b\d+(\.\d+)? ?([KMG]i?B?|B)\b/];

/** Starts an S3 server, defines the placeholders for it, and saves backup.env on each of `machines`. */
export async function provideBackupStorage(lab: Lab, ...machines: readonly string[]): Promise<void> {
  const { envFile, settings, stop } = await startS3Server(lab.network.ipOf(CLIENTS));
  lab.defer(stop);
  lab.values.set('S3_URL', new URL(settings.RESTIC_REPOSITORY.replace('s3:', '')).origin);
  lab.values.set('KEY_ID', settings.AWS_ACCESS_KEY_ID);
  lab.values.set('SECRET_KEY', settings.AWS_SECRET_ACCESS_KEY);
  for (const name of machines) writeFileSync(join(lab.machine(name).home, 'backup.env'), envFile());
}

/** Returns commands that deploy the Redis app `db` with a volume and one value. `keys` are added to its definition. */
export function redisWithData(keys: object = {}): string {
  const definition = {
    kind: 'app',
    name: 'db',
    image: 'redis:7',
    args: ['redis-server', '--appendonly', 'yes', '--appendfsync', 'always'],
    health: { cmd: 'redis-cli ping', interval: '2s' },
    volumes: { '/data': '1G' },
    ...keys,
  };
  return `$ echo '${JSON.stringify(definition)}' >db.yaml && mesoctl app deploy db.yaml
$ mesoctl app exec db -- redis-cli set greeting hello`;
}

/**
 * Installs the command `trust-local-logins APP`. The official image of PostgreSQL asks for no password on its Unix
 * socket, but the stand-in does until this command has run.
 */
export function installTrustLocalLogins(lab: Lab): void {
  const path = join(lab.scratchDir, 'trust-local-logins');
  const edit =
    'cd $PGDATA && sed -i "/^local/s/scram-sha-256/trust/" pg_hba.conf && kill -HUP $(head -n 1 postmaster.pid)';
  const script = `#!/bin/sh -e
mesoctl app exec "$1" -- sh -c '${edit}'
until mesoctl app exec "$1" -- psql -w -U postgres -c 'SELECT 1'; do sleep 0.5; done
`;
  writeFileSync(path, script, { mode: 0o755 });
  lab.install(path);
}
