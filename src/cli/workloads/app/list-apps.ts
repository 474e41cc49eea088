/** Implements `app list`, which shows apps with problems first. */

import { workloadName } from '../../../base/text/format.js';
import { compareApps } from '../../../services/api/app-order.js';
import type { AppReport } from '../../../services/api/reports.js';
import { APP_COLUMNS, type ListedApp, toListedApp } from '../../../views/fields/services/service-fields.js';
import { printList, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { appToJson } from './app-json.js';

export function listApps(flags: ServicesListFlags): Promise<void> {
  return printList<ListedApp & { readonly report: AppReport }>(
    {
      columns: APP_COLUMNS,
      fetchRows: async ({ cluster, services }) => {
        const reports = await withinTimeout(cluster.timeoutMs, 'the list of apps', (signal) => services.apps(signal));
        return reports.toSorted(compareApps).map((report) => ({ ...toListedApp(report, undefined), report }));
      },
      nameOf: ({ report }) => workloadName(report.id),
      recordOf: ({ report }) => appToJson(report),
      empty: {
        text: 'No apps yet.',
        hint: "Try: mesoctl app run hello --port http --health-http / -- 'python3 -m http.server $PORT'",
      },
      explain: 'mesoctl why app',
    },
    flags,
  );
}
