/** Implements `app run`: creates an app from a command, waits until it is ready and prints its addresses. */

import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { type ReadAppOptions, readApp } from '../../services/api/definition-formats.js';
import {
  type AppSpec,
  absoluteId,
  isSpecErrors,
  secretReferencesOf,
  validateAppId,
} from '../../services/api/definitions.js';
import { fileEncodingWarnings } from '../../services/api/messages/describe-files.js';
import type { AppReport } from '../../services/api/reports.js';
import { appDisplayName } from '../../views/fields/services/app-name.js';
import { fetchAppDefaults } from '../../views/operations/app-defaults.js';
import { requireUsableSecrets } from '../../views/operations/require-secrets.js';
import { withinTimeout } from '../cluster/session.js';
import { formatRouteWarnings } from '../route/route-messages.js';
import type { ServicesSessionFlags } from '../services/services-session.js';
import { appToJson } from './app-json.js';
import { type AppDefinitionInput, buildAppDefinition } from './app-request.js';
import { type ChangeSession, withChangeSession } from './change-session.js';
import { waitForChanges } from './rollout/wait-for-changes.js';

export interface AppRunFlags extends ServicesSessionFlags {
  readonly detach: boolean;
  readonly json: boolean;
}

/** Runs `app run` and returns the exit status. */
export async function runApp(name: string, input: AppDefinitionInput, flags: AppRunFlags): Promise<number> {
  const id = absoluteId(name);
  const invalid = validateAppId(id);
  if (invalid !== undefined) throw new MesoError('BAD_INPUT', `"${name}": ${invalid}`);
  const app = buildAppDefinition(id, input, process.env);
  const requested = validateApp(app);
  const hasSecrets = secretReferencesOf(requested).length > 0;
  return withChangeSession(flags, async (change) => {
    if (hasSecrets) {
      const { defaults, enforcesRole } = await fetchAppDefaults([id], change.session);
      const spec = validateApp(app, { defaults, enforceRole: enforcesRole(id) });
      await requireUsableSecrets([{ spec }], change.session.cluster);
    }
    for (const warning of fileEncodingWarnings(undefined, requested))
      change.session.console.printMessage(`${name}: warning: ${warning}`);
    return run(id, app, change, flags);
  });
}

function validateApp(app: object, options: Pick<ReadAppOptions, 'defaults' | 'enforceRole'> = {}): AppSpec {
  const spec = readApp(app, { ...options, isPartial: false });
  if (isSpecErrors(spec))
    throw new MesoError(
      'BAD_INPUT',
      spec.details.map(({ errors, path }) => `${path.slice(1)}: ${errors.join('; ')}`).join('\n'),
    );
  return spec;
}

async function run(id: string, app: object, change: ChangeSession, flags: AppRunFlags): Promise<number> {
  const { session, timeoutMs } = change;
  const { console, services } = session;
  const name = appDisplayName(id);
  await withinTimeout(timeoutMs, 'the response', (signal) => services.createApp(app, signal)).catch((error) =>
    rejectExisting(error, name),
  );
  if (flags.detach) {
    console.printMessage(`${name}: accepted. See: ${sh`mesoctl app show ${name}`}`);
    return 0;
  }
  return waitForChanges(change, [{ name }], {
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

function rejectExisting(error: unknown, name: string): never {
  if (!(error instanceof MesoError) || error.code !== 'REFUSED' || !error.message.includes('already exists'))
    throw error;
  throw new MesoError('REFUSED', `app "${name}" already exists`, {
    cause: error,
    suggestions: [sh`mesoctl app show ${name}`, sh`mesoctl app set ${name} -- COMMAND`],
  });
}

/** Lists the app's served routes. Without any, lists its addresses, as URLs if its first port is named http or https. */
function addressLines({ addresses, routes = [], spec }: AppReport): string {
  const urls = routes.flatMap((route) => route.urls);
  if (urls.length > 0) return `${urls.join('\n')}\n`;
  const [port] = spec.container?.portMappings ?? spec.portDefinitions;
  const scheme = port?.name === 'http' || port?.name === 'https' ? `${port.name}://` : '';
  return addresses.map((address) => `${scheme}${address}\n`).join('');
}
