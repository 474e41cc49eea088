/** The permission check for requests that may change this master's records without sending a change to the scheduler. */
import { MesoError } from '../../../base/error.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { isBoundTo } from '../../../security/rules/shares.js';
import type { BackupScope } from '../../operations/volumes/backup-scope.js';
import type { WebVolumeCatalog } from './web-catalog.js';

/** Throws unless the user operates the scope's role. Following a backup that has already started takes only reads. */
export async function requireOperatorOf(
  { name, role = '*' }: BackupScope,
  { cluster }: WebVolumeCatalog,
): Promise<void> {
  const { whoami } = await withinTimeout(cluster.timeoutMs, 'the master', (signal) =>
    cluster.client.callExtension({ type: 'WHOAMI' }, { signal }),
  );
  const { deploy, level, principal, roles = [] } = whoami ?? {};
  if ((level === 'VIEW' && deploy !== true) || level === 'FRAMEWORK' || (roles.length > 0 && !isBoundTo(roles, role)))
    throw new MesoError(
      'NOT_ALLOWED',
      `Permission denied for ${principal}: backing up ${name} requires level deploy or operate in role ${role}`,
    );
}
