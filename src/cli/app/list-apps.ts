/** Implements `app list`, which shows apps with problems first. */

import { appDisplayName } from '../../views/fields/services/app-name.js';
import { withinTimeout } from '../cluster/session.js';
import { printList, type ServicesListFlags } from '../services/print-list.js';
import { APP_COLUMNS, type AppRow, appRows, appToJson } from './app-json.js';

export function listApps(flags: ServicesListFlags): Promise<void> {
  return printList<AppRow>(
    {
      columns: APP_COLUMNS,
      fetchRows: async ({ cluster, services }) =>
        appRows(await withinTimeout(cluster.timeoutMs, 'the list of apps', (signal) => services.apps(signal))),
      nameOf: ({ report }) => appDisplayName(report.id),
      recordOf: ({ report }) => appToJson(report),
      empty: { text: 'No apps yet.', hint: "Try: mesoctl app run hello --port http -- 'python3 -m http.server $PORT'" },
      explain: 'mesoctl why app',
    },
    flags,
  );
}
