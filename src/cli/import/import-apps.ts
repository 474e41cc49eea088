/**
 * Implements `app import`: copies definitions from Marathon, Metronome or Chronos. Existing definitions are changed only with
 * --force, and never deleted.
 */

import { MesoError } from '../../base/error.js';
import { formatCountWithNoun } from '../../base/text/format.js';
import { hasFiles } from '../../services/api/definitions.js';
import { appDisplayName } from '../../views/fields/services/app-name.js';
import type { SourceDocument } from '../../views/operations/parse-definitions.js';
import { submitDocuments } from '../../views/operations/submit-documents.js';
import { replaceControlChars } from '../../views/text/width.js';
import { parseTimeoutFlag } from '../args/client-flags.js';
import { withinTimeout } from '../cluster/session.js';
import { type ServicesSession, type ServicesSessionFlags, withServicesSession } from '../services/services-session.js';
import { extractDefinitions, type Json } from './extract-definitions.js';
import {
  documentOf,
  type ImportItem,
  isToBeImported,
  orderJobs,
  planImport,
  splitIntoDeployments,
} from './import-plan.js';
import { withMarathonLbRoutes } from './marathon-lb.js';
import { readMarathonSource } from './marathon-source.js';

export interface ImportFlags extends ServicesSessionFlags {
  readonly 'dry-run': boolean;
  readonly force: boolean;
  readonly json: boolean;
  readonly 'password-file'?: string | undefined;
}

/** Exit status when some definitions are not imported. */
const INCOMPLETE = 6;

/** Imports the definitions and returns the exit status. */
export async function importApps(from: string, flags: ImportFlags): Promise<number> {
  const timeoutMs = parseTimeoutFlag(flags.timeout);
  const { documents, name, warnings } = await withinTimeout(timeoutMs, 'the definitions', (signal) =>
    readMarathonSource(from, { passwordFile: flags['password-file'], signal }),
  );
  const found = documents.flatMap((document) => extractDefinitions(document, name));
  if (found.length === 0) throw new MesoError('NOT_FOUND', [`${name} has no apps and no jobs`, ...warnings].join('. '));
  return withServicesSession(flags, async (session) => {
    const { console, services } = session;
    for (const warning of warnings) console.printMessage(warning);
    const present = await withinTimeout(timeoutMs, 'the existing definitions', async (signal) => ({
      ...(await readExisting(session, new Set(found.map(({ id }) => id)), signal)),
      groups: await services.groups(signal),
      defaultUser: await services.defaultUser(signal),
      defaults: await services.accountDefaults(signal),
      nowMs: session.nowMs(),
    }));
    const plain = orderJobs(
      found.map((one) => planImport(one, present)),
      present.jobs,
      flags.force,
    );
    const routed = withMarathonLbRoutes(plain, present.apps, flags.force);
    const withNewRoutes = routed.filter(({ json }, i) => json !== plain[i]?.json);
    const items = (await acceptsRoutes(withNewRoutes, session, flags)) ? routed : plain;
    const due = items.filter((item) => isToBeImported(item, flags.force));
    if (!flags.json) await console.print(items.map((item) => `${lineOf(item, flags)}\n`).join(''));
    await send(due, session, { force: flags.force, isDryRun: flags['dry-run'], timeoutMs });
    if (flags.json) await console.print(`${JSON.stringify(items.map((item) => recordOf(item, due)))}\n`);
    console.printMessage(sumOf(items, due, flags));
    const defaultUser = present.defaults.user ?? present.defaultUser;
    // By default, Marathon runs tasks as the user that started Marathon.
    if (defaultUser !== 'root' && due.some(runsAsDefaultUser))
      console.printMessage(describeDefaultUser(defaultUser, due.filter(runsAsDefaultUser)));
    return items.some((item) => item.fate !== 'same' && !due.includes(item)) ? INCOMPLETE : 0;
  });
}

/**
 * Checks converted routes in a dry run. The cluster may refuse them for a reason that the caller cannot see, such as an app of another role or an
 * older master. That must not prevent the import.
 */
async function acceptsRoutes(
  apps: readonly ImportItem[],
  { cluster, console, services }: ServicesSession,
  { force }: ImportFlags,
): Promise<boolean> {
  if (apps.length === 0) return true;
  // Their dependencies may not be imported yet.
  const documents = apps.map((app) => ({ ...documentOf(app), dependencies: [] }));
  try {
    await withinTimeout(cluster.timeoutMs, 'the response', (signal) =>
      services.native.plan({ documents, force, allow_missing_secrets: true, skip_images: true }, signal),
    );
    return true;
  } catch (error) {
    if (!(error instanceof MesoError) || !['BAD_INPUT', 'REFUSED'].includes(error.code)) throw error;
    console.printMessage(`warning: the labels of marathon-lb are not converted to routes: ${error.message}`);
    return false;
  }
}

/** Lists the apps and jobs. Lists omit file contents, so a definition with files is fetched separately if its id is in `ids`. */
async function readExisting({ services }: ServicesSession, ids: ReadonlySet<string>, signal: AbortSignal) {
  const apps = [];
  for (const app of await services.apps(signal))
    apps.push(ids.has(app.id) && hasFiles(app.spec) ? await services.app(app.id, signal) : app);
  const jobs = [];
  for (const job of await services.jobs(signal))
    jobs.push(ids.has(job.spec.id) && hasFiles(job.spec.run) ? await services.job(job.spec.id, signal) : job);
  return { apps: apps.filter((app) => app !== undefined), jobs: jobs.filter((job) => job !== undefined) };
}

/**
 * Submits groups first, because apps wait for their groups' dependencies. No app is submitted before the apps
 * that it depends on.
 */
async function send(
  due: readonly ImportItem[],
  { services }: ServicesSession,
  { force, isDryRun, timeoutMs }: { readonly force: boolean; readonly isDryRun: boolean; readonly timeoutMs: number },
): Promise<void> {
  const call = (request: (signal: AbortSignal) => Promise<unknown>) =>
    withinTimeout(timeoutMs, 'the response', request);
  const of = (kind: ImportItem['kind']) => due.filter((item) => item.kind === kind);
  for (const { id, json } of of('group'))
    await call((signal) =>
      isDryRun ? services.checkGroup(id, json, force, signal) : services.putGroup(id, json, force, signal),
    );
  const apps = [...of('app'), ...of('pod')];
  const groups = await withinTimeout(timeoutMs, 'the groups', (signal) => services.groups(signal));
  const batches = [...splitIntoDeployments(apps, groups), of('job').map(documentOf)].filter(({ length }) => length > 0);
  const submit = (method: 'apply' | 'plan', batch: readonly Json[]) =>
    submitDocuments(batch.map(namedDocument), (documents) =>
      withinTimeout(timeoutMs, 'the response', (signal) =>
        services.native[method]({ documents, force, allow_missing_secrets: true }, signal).then(() => ({})),
      ),
    );
  // With several batches, validates all of them in one plan first, so that a rejection cannot leave a partial import.
  if (batches.length > (isDryRun ? 0 : 1)) await submit('plan', batches.flat());
  if (!isDryRun) for (const batch of batches) await submit('apply', batch);
}

function namedDocument(value: Json): SourceDocument {
  return { value, locate: (at, message) => [value.id, at.join('.'), message].filter(Boolean).join(': ') };
}

function runsAsDefaultUser({ json, kind, usesImageUser }: ImportItem): boolean {
  const { user } = (kind === 'job' ? json.run : json) as { readonly user?: unknown };
  return kind !== 'group' && !usesImageUser && typeof user !== 'string';
}

/** `app set` changes neither pods nor jobs, so their user must be set in the source. */
function describeDefaultUser(defaultUser: string, items: readonly ImportItem[]): string {
  const has = (kind: ImportItem['kind']) => items.some((item) => item.kind === kind);
  const reimport = 'to root in the source, and import it again with --force.';
  const sentences = [
    `Unless they have Docker semantics, definitions without a user run as ${defaultUser} here, but may have run as root in the old cluster.`,
    has('job') && `For a job, set "run.user" ("runAsUser" in Chronos) ${reimport}`,
    has('pod') && `For a pod, set "user" ${reimport}`,
    has('app') && 'Try: mesoctl app set APP --user root',
  ];
  return sentences.filter(Boolean).join(' ');
}

function lineOf({ fate, id, kind, notes, text }: ImportItem, { force }: ImportFlags): string {
  const what =
    fate === 'impossible'
      ? `cannot run here: ${text}`
      : fate === 'differs' && !force
        ? `differs, skipped: ${text}`
        : text;
  return replaceControlChars([`${kind} ${kind === 'job' ? id : appDisplayName(id)}: ${what}`, ...notes].join(' | '));
}

function recordOf({ fate, id, kind, notes, text }: ImportItem, due: readonly ImportItem[]): object {
  return { kind, id, fate, is_taken: due.some((item) => item.kind === kind && item.id === id), text, notes };
}

function sumOf(
  items: readonly ImportItem[],
  due: readonly ImportItem[],
  { 'dry-run': isDry, force }: ImportFlags,
): string {
  const count = (fate: ImportItem['fate']) => items.filter((item) => item.fate === fate).length;
  const parts = [`${formatCountWithNoun(due.length, 'definition')} ${isDry ? 'would be imported' : 'imported'}`];
  if (count('same') > 0) parts.push(`${count('same')} unchanged`);
  if (count('differs') > 0 && !force) parts.push(`${count('differs')} conflicting (--force overwrites them)`);
  if (count('impossible') > 0) parts.push(`${count('impossible')} cannot run here`);
  const lists = [
    ...(due.some(({ kind }) => kind !== 'job') ? ['mesoctl app list'] : []),
    ...(due.some(({ kind }) => kind === 'job') ? ['mesoctl job list'] : []),
  ];
  const next =
    isDry || due.length === 0
      ? ''
      : ` See: ${lists.join('. For jobs: ')}. The old scheduler is still running its copies: stop them there.`;
  return `${parts.join(', ')}.${next}`;
}
