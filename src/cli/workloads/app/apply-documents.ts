/** Sends documents to the scheduler to plan or apply, prints the changes that it reports, and waits for them. */

import { sh } from '../../../base/text/shell-word.js';
import type { DeployRules } from '../../../compose/deploy-rules.js';
import type {
  ApplyRequest,
  ApplyResponse,
  ChangeResponse,
  PlanRequest,
  PlanResponse,
} from '../../../services/api/changes.js';
import type { AppReport } from '../../../services/api/reports.js';
import type { SourceDocument } from '../../../services/formats/parse-definitions.js';
import { absoluteId } from '../../../services/spec/app-id.js';
import { formatWarning } from '../../../services/spec/warnings.js';
import { describeChanges, describeFieldWarnings, type PlanLine } from '../../../views/fields/services/plan-lines.js';
import { submitDocuments } from '../../../views/operations/submit-documents.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { type ServicesSession, type ServicesSessionFlags, send } from '../../shared/sessions/services-session.js';
import { waitForChanges } from '../../shared/waiting/wait-for-changes.js';
import { formatAppUrls } from '../route/route-messages.js';
import { appToJson, type Change, changeToJson } from './app-json.js';

export interface AppDeployFlags extends ServicesSessionFlags, DeployRules {
  readonly detach: boolean;
  readonly force: boolean;
  readonly 'dry-run': boolean;
  readonly json: boolean;
}

export type AppliedChange = ApplyResponse['changes'][number];

/** Wraps a document built or edited with flags. It has no source file, so its errors and warnings cite only the key. */
export function documentOfFlags(value: SourceDocument['value']): SourceDocument {
  return { value, locate: (at, why) => formatWarning({ at, why }) };
}

export function applyOptionsOf({ force, hasEarlierRules, pull }: DeployRules & Pick<ApplyRequest, 'force' | 'pull'>) {
  return { force, pull, ...(hasEarlierRules && !pull && { skip_images: true }) };
}

export function planDocuments(
  sources: readonly SourceDocument[],
  options: Omit<PlanRequest, 'documents'>,
  session: ServicesSession,
): Promise<PlanResponse> {
  return submitDocuments(sources, (documents) =>
    send(session, (signal) => session.services.native.plan({ ...options, documents }, signal)),
  );
}

export function applyDocuments(
  sources: readonly SourceDocument[],
  options: Omit<ApplyRequest, 'documents'>,
  session: ServicesSession,
): Promise<ApplyResponse> {
  return submitDocuments(sources, (documents) =>
    send(session, (signal) => session.services.native.apply({ ...options, documents }, signal)),
  );
}

export function printPlanLines(lines: readonly PlanLine[], console: ServicesSession['console']): void {
  for (const { text } of lines) console.printMessage(text);
}

/** Prints the warnings about specific fields. The session's `onWarning` prints those without a field path. */
export function printWarnings(response: Pick<ChangeResponse, 'warnings'>, { console }: ServicesSession): void {
  printPlanLines(describeFieldWarnings(response), console);
}

export function printChanges(
  changes: readonly Change[],
  { console }: ServicesSession,
  { showsSummary = true, showsDiff = false } = {},
): void {
  printPlanLines(describeChanges(changes, { keepsIds: !console.isTerminal, showsSummary, showsDiff }), console);
}

/** Calls `apply`, waits for the apps unless `detach` is set, and returns the exit status. */
export async function applyAndWait(
  session: ServicesSession,
  { detach, hasEarlierRules = false }: Pick<AppDeployFlags, 'detach' | 'hasEarlierRules'>,
  apply: () => Promise<readonly AppliedChange[]>,
): Promise<number> {
  const interrupts = new InterruptSignalListener(1);
  const { cluster, console } = session;
  try {
    // Unchanged apps are awaited too, so that repeating an interrupted or failed command does not report success.
    const apps = (await apply()).filter(
      ({ deployment, kind }) => kind === 'app' && (!hasEarlierRules || deployment !== undefined),
    );
    const sent = apps.find(({ change }) => change !== 'none')?.deployment;
    if (detach && sent !== undefined) console.printMessage(`Accepted as deployment ${sent}. See: mesoctl app list`);
    return await waitForChanges({ session, interrupts, timeoutMs: cluster.timeoutMs }, detach ? [] : apps, {
      areIndependent: hasEarlierRules,
      onSettled({ change: { name }, isPaused, report, span }) {
        if (isPaused) return;
        const next = describeNextStep(name, report);
        const outcome = report.verdict.code === 'completed' ? 'completed' : 'ready';
        console.printMessage(`${name}: done, ${report.ready} of ${report.wanted} ${outcome} (${span}). ${next}`);
        for (const line of formatAppUrls(report)) console.printMessage(line);
      },
    });
  } finally {
    interrupts.close();
  }
}

/** With `--json`, prints each app with its change. A dry run also lists the jobs, and the apps that do not exist yet. */
export async function printRecords(changes: readonly Change[], session: ServicesSession, flags: AppDeployFlags) {
  if (!flags.json) return;
  const byId = new Map(
    changes.map((change) => [change.kind === 'app' ? absoluteId(change.name) : change.name, change]),
  );
  const apps = await send(session, (signal) => session.services.apps(signal));
  const records = apps.flatMap((app) => {
    const change = byId.get(app.id);
    byId.delete(app.id);
    return change === undefined ? [] : { ...appToJson(app), ...changeToJson(change) };
  });
  const others = flags['dry-run'] ? [...byId].map(([id, change]) => ({ id, ...changeToJson(change) })) : [];
  await session.console.print(`${JSON.stringify([...records, ...others])}\n`);
}

function describeNextStep(name: string, { spec, versions }: AppReport): string {
  if (spec.instances === 0) return `The app is stopped. Start it: ${sh`mesoctl app scale ${name} 1`}`;
  const earlier = versions.slice(versions.findIndex(({ isContinuation }) => isContinuation !== true) + 1);
  return earlier.some(({ isUnproven }) => isUnproven !== true)
    ? `Roll back: ${sh`mesoctl app rollback ${name}`}`
    : `Logs: ${sh`mesoctl app logs -f ${name}`}`;
}
