/** Stops and starts the apps and projects that use a volume, with the requests of their own buttons. */
import { workloadName } from '../../../../base/text/format.js';
import { sh } from '../../../../base/text/shell-word.js';
import type { ProjectChange } from '../../../fields/services/service-rows.js';
import type { VolumeUser } from '../../backups-protocol.js';
import { sendRequest } from '../../live/hooks.js';
import { masterConnection } from '../../live/page-connection.js';

const READ_TIMEOUT_MS = 30_000;

export function namesOf(users: readonly VolumeUser[]): string {
  return users.map((user) => (user.kind === 'project' ? user.name : workloadName(user.id))).join(', ');
}

export function startCommandOf(user: VolumeUser): string {
  return user.kind === 'project'
    ? sh`mesoctl project start ${user.name}`
    : sh`mesoctl app scale ${workloadName(user.id)} ${String(user.instances)}`;
}

export async function changeUsers(users: readonly VolumeUser[], action: 'stop' | 'start'): Promise<void> {
  for (const user of users) {
    if (user.kind === 'app') {
      const instances = action === 'stop' ? 0 : user.instances;
      await sendRequest({ ask: 'changeApp', app: user.id, change: { action: 'scale', instances, force: false } });
    } else {
      // A project that is already in the wanted state does not offer the change.
      const change = (await readProjectChanges(user.name)).find((one) => one.action === action);
      if (change !== undefined) await sendRequest({ ask: 'changeProject', project: user.name, change });
    }
  }
}

/** Returns the changes that apply to the project's latest release. */
function readProjectChanges(project: string): Promise<readonly ProjectChange[]> {
  return new Promise((resolve, reject) => {
    const finish = () => {
      clearTimeout(timer);
      const { error, found } = subscription.value ?? {};
      subscription.close();
      if (found != null) resolve(found.row.changes);
      else reject(new Error(`Cannot read the project ${project}: ${error || 'it was not found in time'}.`));
    };
    const timer = setTimeout(finish, READ_TIMEOUT_MS);
    const subscription = masterConnection.open({ part: 'project', project }, () => {
      if (subscription.value?.found != null) finish();
    });
  });
}
