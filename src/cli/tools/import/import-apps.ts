/**
 * Implements `app import`: copies definitions from Marathon, Metronome or Chronos. Existing definitions are changed only with
 * --force, and never deleted.
 */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import type { SourceDocument } from '../../../services/formats/parse-definitions.js';
import { hasFiles } from '../../../services/spec/secrets/file-map.js';
import { submitDocuments } from '../../../views/operations/submit-documents.js';
import { VolumeInventory } from '../../../views/operations/volumes.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { parseTimeoutFlag } from '../../shared/args/client-flags.js';
import {
  findServicesSession,
  type ServicesSession,
  type ServicesSessionFlags,
  withServicesSession,
} from '../../shared/sessions/services-session.js';
import { withinTimeout, withSession } from '../../shared/sessions/session.js';
import { describeCopySteps } from './copy-steps.js';
import { extractDefinitions, type ImportedDefinition, type Json } from './extract-definitions.js';
import {
  documentOf,
  type ExistingDefinitions,
  type ImportItem,
  isToBeImported,
  orderJobs,
  planImport,
  runsAsDefaultUser,
  selectItems,
  splitIntoDeployments,
} from './import-plan.js';
import { withMarathonLbRoutes } from './marathon-lb.js';
import { readMarathonSource } from './marathon-source.js';

export interface ImportFlags extends ServicesSessionFlags {
  readonly 'await-data'?: boolean | undefined;
  readonly 'dry-run': boolean;
  readonly force: boolean;
  readonly json: boolean;
  readonly only?: readonly string[] | undefined;
  readonly 'password-file'?: string | undefined;
  readonly user?: string | undefined;
}

/** Exit status when some definitions are not imported. */
const INCOMPLETE = 6;
const NO_SCHEDULER =
  "The built-in scheduler is not running, so the definitions are not checked against this cluster's apps, roles and permissions. The import itself needs masters with --services.";

/** Imports the definitions and returns the exit status. */
export async function importApps(from: string, flags: ImportFlags): Promise<number> {
  if (flags.user === '') throw invalidFlagError('--user', 'must not be empty');
  const timeoutMs = parseTimeoutFlag(flags.timeout);
  const { documents, name, warnings } = await withinTimeout(timeoutMs, 'the definitions', (signal) =>
    readMarathonSource(from, { passwordFile: flags['password-file'], signal }),
  );
  const found = documents.flatMap((document) => extractDefinitions(document, name));
  if (found.length === 0) throw new MesoError('NOT_FOUND', [`${name} has no apps and no jobs`, ...warnings].join('. '));
  const mayLackScheduler =
    flags['dry-run'] && (await withSession(flags, (cluster) => findServicesSession(flags, cluster))) === undefined;
  const source = { found, warnings };
  return withServicesSession(flags, (session) => importInto(session.cluster, session, source, flags)).catch((error) => {
    if (!mayLackScheduler || !(error instanceof MesoError) || error.code !== 'NO_LEADER') throw error;
    return withSession(flags, (cluster) => importInto(cluster, undefined, source, flags));
  });
}

/** `session` is undefined for a dry run in a cluster without a services scheduler. */
async function importInto(
  cluster: ServicesSession['cluster'],
  session: ServicesSession | undefined,
  { found, warnings }: { readonly found: readonly ImportedDefinition[]; readonly warnings: readonly string[] },
  flags: ImportFlags,
): Promise<number> {
  const { console, timeoutMs } = cluster;
  const { force, only = [] } = flags;
  for (const warning of warnings) console.printMessage(warning);
  if (session === undefined) console.printMessage(NO_SCHEDULER);
  const ids = new Set(found.map(({ id }) => id));
  const present: ExistingDefinitions =
    session === undefined
      ? { apps: [], jobs: [], groups: [], defaultUser: 'nobody', nowMs: cluster.nowMs() }
      : await withinTimeout(timeoutMs, 'the existing definitions', (signal) => readExisting(session, ids, signal));
  const planned = found.map((one) => planImport(one, present, { user: flags.user, awaitsData: flags['await-data'] }));
  const plain = orderJobs(selectItems(planned, only), present.jobs, force);
  const routed = withMarathonLbRoutes(plain, present.apps, force);
  const withNewRoutes = routed.filter(({ json }, i) => json !== plain[i]?.json);
  const items = session === undefined || (await acceptsRoutes(withNewRoutes, session, flags)) ? routed : plain;
  const due = items.filter((item) => isToBeImported(item, force));
  if (!flags.json) await console.print(items.map((item) => `${lineOf(item, flags)}\n`).join(''));
  for (const { losses = [], ...item } of due)
    if (losses.length > 0) console.printMessage(`warning: overwriting ${nameOf(item)} ${losses.join(', and ')}.`);
  if (session !== undefined) await send(due, session, { force, isDryRun: flags['dry-run'], timeoutMs });
  if (flags.json) await console.print(`${JSON.stringify(items.map((item) => recordOf(item, due)))}\n`);
  console.printMessage(sumOf(items, due, flags));
  const defaultUser = present.defaults?.user ?? present.defaultUser;
  // By default, Marathon runs tasks as the user that started Marathon.
  if (defaultUser !== 'root' && due.some(runsAsDefaultUser))
    console.printMessage(describeDefaultUser(defaultUser, due.filter(runsAsDefaultUser), flags));
  await printCopySteps(items, cluster, session);
  return items.some((item) => item.fate !== 'same' && !due.includes(item)) ? INCOMPLETE : 0;
}

async function printCopySteps(
  items: readonly ImportItem[],
  cluster: ServicesSession['cluster'],
  session: ServicesSession | undefined,
): Promise<void> {
  if (items.every(({ heldInstances }) => heldInstances === undefined)) return;
  const inventory = new VolumeInventory(cluster, session?.services);
  const foreign = await inventory.ofOtherFrameworks(await inventory.report());
  for (const { heldInstances, spec } of items)
    if (heldInstances !== undefined && spec !== undefined)
      cluster.console.printMessage(describeCopySteps(spec, heldInstances, foreign));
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

/** Reads the cluster's definitions. Lists omit file contents, so a definition with files is fetched separately if its id is in `ids`. */
async function readExisting(
  { nowMs, services }: ServicesSession,
  ids: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<ExistingDefinitions> {
  const apps = [];
  for (const app of await services.apps(signal))
    apps.push(ids.has(app.id) && hasFiles(app.spec) ? await services.app(app.id, signal) : app);
  const jobs = [];
  for (const job of await services.jobs(signal))
    jobs.push(ids.has(job.spec.id) && hasFiles(job.spec.run) ? await services.job(job.spec.id, signal) : job);
  return {
    apps: apps.filter((app) => app !== undefined),
    jobs: jobs.filter((job) => job !== undefined),
    groups: await services.groups(signal),
    defaultUser: await services.defaultUser(signal),
    defaults: await services.accountDefaults(signal),
    nowMs: nowMs(),
  };
}

/** Submits groups first, because apps wait for their groups' dependencies. */
async function send(
  due: readonly ImportItem[],
  { muteWarnings, services }: ServicesSession,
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
  if (batches.length > (isDryRun ? 0 : 1)) {
    await submit('plan', batches.flat());
    muteWarnings?.();
  }
  if (!isDryRun) for (const batch of batches) await submit('apply', batch);
}

function namedDocument(value: Json): SourceDocument {
  return { value, locate: (at, message) => [value.id, at.join('.'), message].filter(Boolean).join(': ') };
}

function describeDefaultUser(defaultUser: string, items: readonly ImportItem[], flags: ImportFlags): string {
  const cause = `Unless they run as under Docker, definitions without a user run as ${defaultUser} here, but may have run as root in the old cluster.`;
  if (flags['dry-run']) return `${cause} To keep that, add --user root.`;
  const sentences = [
    cause,
    items.some(({ kind }) => kind === 'job') && 'For a job, import it again with --only JOB --user root --force.',
    items.some(({ kind }) => kind !== 'job') && 'Try: mesoctl app set APP --user root',
  ];
  return sentences.filter(Boolean).join(' ');
}

function nameOf({ id, kind }: Pick<ImportItem, 'id' | 'kind'>): string {
  return `${kind} ${kind === 'job' ? id : workloadName(id)}`;
}

function lineOf({ fate, id, kind, notes, text }: ImportItem, { force }: ImportFlags): string {
  const what =
    fate === 'impossible'
      ? `cannot run here: ${text}`
      : fate === 'differs' && !force
        ? `differs, skipped: ${text}`
        : text;
  return replaceControlChars([`${nameOf({ id, kind })}: ${what}`, ...notes].join(' | '));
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
  if (count('differs') > 0 && !force)
    parts.push(`${count('differs')} conflicting (--only NAME --force overwrites one)`);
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
