/** Implements `app run`: creates an app from a command, waits until it is ready and prints its addresses. */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { checkDocuments } from '../../../services/api/documents.js';
import type { AppReport } from '../../../services/api/reports.js';
import { withConflictAdvice } from '../../../services/api/services-error.js';
import type { SourceDocument } from '../../../services/formats/parse-definitions.js';
import { absoluteId, validateAppId } from '../../../services/spec/app-id.js';
import { declaredPortsOf } from '../../../services/spec/app-traits.js';
import { type ChangeSession, withChangeSession } from '../../shared/sessions/change-session.js';
import type { ServicesSession, ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { waitForChanges } from '../../shared/waiting/wait-for-changes.js';
import { resolveMachineNames } from '../launch/request/machine-names.js';
import { formatRouteWarnings } from '../route/route-messages.js';
import { appToJson } from './app-json.js';
import { type AppDefinitionInput, buildAppDocument } from './app-request.js';
import { type AppliedChange, applyDocuments, documentOfFlags, printChanges, printWarnings } from './apply-documents.js';

export interface AppRunFlags extends ServicesSessionFlags {
  readonly detach: boolean;
  readonly json: boolean;
}

/** Runs `app run` and returns the exit status. */
export async function runApp(name: string, input: AppDefinitionInput, flags: AppRunFlags): Promise<number> {
  const id = absoluteId(name);
  const invalid = validateAppId(id);
  if (invalid !== undefined) throw new MesoError('BAD_INPUT', `"${name}": ${invalid}`);
  const build = (where = input.where) =>
    documentOfFlags(buildAppDocument(workloadName(id), { ...input, where }, process.env));
  const app = build();
  const errors = checkDocuments([app.value]).map(({ message, path }) => app.locate(path.slice(1), message));
  if (errors.length > 0) throw new MesoError('BAD_INPUT', errors.join('\n'));
  return withChangeSession(flags, async (change) => {
    const where = await resolveMachineNames(input.where, change.session.cluster.client);
    return run(id, build(where), change, flags);
  });
}

async function create(name: string, app: SourceDocument, session: ServicesSession): Promise<readonly AppliedChange[]> {
  const response = await applyDocuments([app], { if_version: null }, session).catch((error) => {
    throw withConflictAdvice(error, 'exists', [sh`mesoctl app show ${name}`, sh`mesoctl app set ${name} -- COMMAND`]);
  });
  printWarnings(response, session);
  printChanges(response.changes, session, { showsSummary: false });
  return response.changes;
}

async function run(id: string, app: SourceDocument, change: ChangeSession, flags: AppRunFlags): Promise<number> {
  const { console } = change.session;
  const name = workloadName(id);
  const created = await create(name, app, change.session);
  if (flags.detach) {
    console.printMessage(`${name}: accepted. See: ${sh`mesoctl app show ${name}`}`);
    return 0;
  }
  return waitForChanges(change, created, {
    onSettled({ report, span }) {
      const { instances = [] } = report;
      const hosts = [...new Set(instances.flatMap(({ place }) => place?.host ?? []))];
      const where = hosts.length === 1 ? hosts[0] : `${hosts.length} agents`;
      if (hosts.length === 0 && report.spec.allAgents === true) console.printMessage(`${name} has no instances yet.`);
      else if (hosts.length === 0)
        console.printMessage(sh`${name} has no instances. Start one: mesoctl app scale ${name} 1`);
      else console.printMessage(`${name} is running on ${where} (${span}). Logs: ${sh`mesoctl app logs -f ${name}`}`);
      for (const warning of formatRouteWarnings(report.routes ?? [])) console.printMessage(`${name}: ${warning}`);
      return console.print(flags.json ? `${JSON.stringify(appToJson(report))}\n` : addressLines(report));
    },
  });
}

/** Lists the app's served routes. Without any, lists its addresses, as URLs if its first port is named http or https. */
function addressLines({ addresses, routes = [], spec }: AppReport): string {
  const urls = routes.flatMap((route) => route.urls);
  if (urls.length > 0) return `${urls.join('\n')}\n`;
  const [port] = declaredPortsOf(spec);
  const scheme = port?.name === 'http' || port?.name === 'https' ? `${port.name}://` : '';
  return addresses.map((address) => `${scheme}${address}\n`).join('');
}
