/** Fetches what the scheduler uses to complete a definition, so that a command can predict an app's role and user. */

import { withinTimeout } from '../../client/within-timeout.js';
import type { ReadAppOptions } from '../../services/api/definition-formats.js';
import { segmentsOf } from '../../services/api/definitions.js';
import type { DeploySession } from './session.js';

export interface AppDefaults {
  readonly defaults: NonNullable<ReadAppOptions['defaults']>;
  /** Whether the app's top-level group enforces its name as the role. */
  readonly enforcesRole: (id: string) => boolean;
}

export function fetchAppDefaults(ids: readonly string[], { cluster, services }: DeploySession): Promise<AppDefaults> {
  return withinTimeout(cluster.timeoutMs, 'the defaults of your account', async (signal) => {
    const defaults = await services.accountDefaults(signal);
    const groups = ids.some((id) => segmentsOf(id).length > 1) ? await services.groups(signal) : [];
    const enforcing = new Set(groups.filter(({ enforceRole }) => enforceRole).map(({ id }) => id));
    return { defaults, enforcesRole: (id) => enforcing.has(`/${segmentsOf(id)[0]}`) };
  });
}
