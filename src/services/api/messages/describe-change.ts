/** Summarizes a change to an app in one line, such as `mem 256 -> 512. Restarts 3 instances, new ones first.` */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { replaceControlChars } from '../../../base/text/sanitize.js';
import type { AppDocument, PodDocument } from '../../formats/native/document-schema.js';
import { printNetwork } from '../../formats/native/ports.js';
import { toNativeDocument } from '../../formats/native/print-document.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { persistentVolumesOf, startsNewFirst } from '../../spec/app-traits.js';
import { isDeepEqual, needsNewTasks } from '../../spec/configuration.js';
import { formatRoute } from '../../spec/network/routes.js';
import { keepServicePorts } from '../../spec/network/service-ports.js';
import { formatAutoscale } from '../../spec/rules/autoscale-rules.js';
import type { AppReport } from '../reports.js';
import { outdatedText } from './outdated.js';

const MAX_CHANGES = 6;
const MAX_VALUE = 40;
/** Map fields, whose changes are listed by key without values. */
const MAPS: ReadonlySet<string> = new Set(['env', 'labels', 'containers', 'files', 'routes', 'aliases']);

export interface DescribedChange {
  readonly text: string;
  /** Whether the definition needs to be submitted. */
  readonly hasChanges: boolean;
}

/**
 * Summarizes what deploying `after` changes. `report` is undefined for a new app. `digests` is the result of
 * `describeDigestChanges`.
 */
export function describeChange(report: AppReport | undefined, after: AppSpec, digests = ''): DescribedChange {
  if (report === undefined) {
    const where = after.allAgents === true ? ' on each agent' : '';
    return {
      text: `new, ${formatCountWithNoun(after.instances, after.hasMembers ? 'member' : 'instance')}${where}.`,
      hasChanges: true,
    };
  }
  const before = report.spec;
  const wanted = keepServicePorts(after, before);
  const words = [formatAppSpecDiff(before, wanted), digests].filter(Boolean).join(', ');
  if (words === '') return describeUnchanged(report);
  const restart =
    digests !== '' || needsNewTasks(before, wanted) ? restartText(report, wanted) : noRestartText(before, wanted);
  return { text: [`${words}.`, restart, ownershipWarning(before, wanted)].filter(Boolean).join(' '), hasChanges: true };
}

export const BACKUP_REMOVAL_WARNING =
  'the backups end, because "backup" is removed. The existing ones stay in the repository. To continue them, deploy with that key';

/** Lists the differences of two values of `backup`, such as `backup.keep.last 7 -> 2`. Returns '' if there are none. */
export function describeBackupChange(before: unknown, after: unknown, key = 'backup'): string {
  if (isDeepEqual(before, after)) return '';
  if (key === 'backup' && !(before && after)) return `backup ${after ? 'added' : 'removed'}`;
  if ([before, after].some((one) => one !== undefined && (isPlain(one) || Array.isArray(one))))
    return replaceControlChars(`${key} ${JSON.stringify(before) ?? 'unset'} -> ${JSON.stringify(after) ?? 'unset'}`);
  const [old, now] = [before, after] as (Record<string, unknown> | undefined)[];
  const words = Object.keys({ ...old, ...now }).map((one) =>
    describeBackupChange(old?.[one], now?.[one], `${key}.${one}`),
  );
  return words.filter(Boolean).join(', ') || key;
}

/** Returns a warning if an app with volumes changes its host user, which may lose access to the files. Otherwise ''. */
function ownershipWarning(before: AppSpec, after: AppSpec): string {
  const hasVolumes = (before.container?.volumes ?? []).length > 0;
  return hasVolumes && after.hostUser !== undefined && after.hostUser !== before.hostUser
    ? 'Warning: files in its volumes keep their owners, so the new host user may be denied access. If so, chown them on the agent or roll back.'
    : '';
}

export function canUpdateWithoutRestart(before: AppSpec, after: AppSpec): boolean {
  return !needsNewTasks(before, keepServicePorts(after, before));
}

/** Describes a deploy of an unchanged definition. Resending the definition resumes an interrupted deployment. */
function describeUnchanged(report: AppReport): DescribedChange {
  const outdated = outdatedText(report);
  if (outdated !== undefined) return { text: `unchanged. ${outdated}. Resuming that deployment.`, hasChanges: true };
  const { deployments, problem, ready, rollout, wanted } = report;
  if (rollout !== undefined && rollout.state !== 'returned' && deployments.length === 0 && ready < wanted)
    return { text: 'unchanged. Its deployment did not succeed, and is tried again.', hasChanges: true };
  const warning = problem?.severity === 'bad' && deployments.length === 0 ? ` It ${problem.summary}.` : '';
  return { text: `no changes.${warning}`, hasChanges: false };
}

/**
 * Lists the differences by their native keys, such as `mem 256 -> 512, env +MODE`. Differences beyond `MAX_CHANGES` are
 * only counted. Returns '' if there are none.
 */
export function formatAppSpecDiff(before: AppSpec, after: AppSpec): string {
  // The key `members` hides defaults from the printed form, so its change is compared without it.
  const isAdoption = before.hasMembers !== after.hasMembers;
  const fieldsOf = (spec: AppSpec): Readonly<Record<string, unknown>> =>
    isAdoption
      ? { ...comparedFieldsOf({ ...spec, hasMembers: undefined }), members: spec.hasMembers && spec.instances }
      : comparedFieldsOf(spec);
  const [old, now] = [fieldsOf(before), fieldsOf(after)];
  const changed = Object.keys({ ...old, ...now }).filter((key) => !isDeepEqual(old[key], now[key]));
  const words = changed.slice(0, MAX_CHANGES).map((key) => describeField(key, old[key], now[key]));
  const more = changed.length > MAX_CHANGES ? ` and ${changed.length - MAX_CHANGES} more` : '';
  return `${words.join(', ')}${more}`;
}

/**
 * Returns the fields to compare, by native key. Defaults such as `mem` are filled in, so that a diff can show both
 * values.
 */
function comparedFieldsOf(spec: AppSpec): Readonly<Record<string, unknown>> {
  const { container, cpus, disk, gpus, mem, pod, role } = spec;
  const volumes = container?.volumes.map((one) =>
    'persistent' in one ? { ...one, persistent: { ...one.persistent, size: 1 } } : one,
  );
  const withoutSizes = { ...spec, container: container && volumes && { ...container, volumes } };
  const { image, marathon, ...keys } = toNativeDocument(withoutSizes) as AppDocument;
  const { name, ...pulling } = typeof image === 'object' ? image : { name: image };
  const prefixed = (prefix: string, values: object = {}) =>
    Object.entries(values).map(([key, value]) => [`${prefix}.${key}`, value] as const);
  const sizes = persistentVolumesOf({ container }).map(
    ({ containerPath, persistent }) => [`volume ${containerPath}`, persistent.size] as const,
  );
  // Convert routes and aliases to maps, so that the diff shows individual added and removed entries.
  const toMap = (names: readonly string[] = []) => Object.fromEntries(names.map((one) => [one, true]));
  const { routes: _, ...foreign } = marathon ?? {};
  return {
    // It comes first, so that it is never among the differences that are only counted.
    backup: undefined,
    image: name,
    cmd: undefined,
    args: undefined,
    instances: undefined,
    members: undefined,
    ...(pod === undefined && { cpus, mem, disk, gpus }),
    ...keys,
    ...(spec.autoscale && { instances: `${formatAutoscale(spec.autoscale)}${spec.instances ? '' : ', stopped'}` }),
    // Always include the network. The document omits the default, which can change when other keys change.
    network: printNetwork(spec.networks),
    ...(pod === undefined && { mem, disk }),
    role,
    routes: toMap(spec.routes?.map(formatRoute)),
    aliases: toMap(spec.aliases),
    // Include each container's position, so that reordering a pod's containers shows as a change.
    containers: Object.fromEntries(
      Object.entries((keys as Partial<Pick<PodDocument, 'containers'>>).containers ?? {}).map(([own, values], at) => [
        own,
        { ...values, at },
      ]),
    ),
    ...Object.fromEntries([...prefixed('image', pulling), ...prefixed('marathon', foreign), ...sizes]),
  };
}

function noRestartText(before: AppSpec, after: AppSpec): string {
  return isDeepEqual([before.routes, before.aliases], [after.routes, after.aliases]) ? '' : 'Nothing restarts.';
}

function restartText({ wanted }: AppReport, spec: AppSpec): string {
  if (wanted === 0) return '';
  if (spec.allAgents === true) return `Restarts ${formatCountWithNoun(wanted, 'instance')}, one agent at a time.`;
  if (spec.hasMembers === true)
    return `Restarts ${formatCountWithNoun(wanted, 'member')}, one at a time${spec.leader ? ' and the leader last' : ''}.`;
  const order = startsNewFirst(spec) ? 'new ones first' : 'old ones first';
  return `Restarts ${formatCountWithNoun(wanted, 'instance')}, ${order}.`;
}

function describeField(key: string, before: unknown, after: unknown): string {
  if (MAPS.has(key)) return `${key} ${namesOf(before ?? {}, after ?? {})}`;
  if (key === 'backup') return describeBackupChange(before, after);
  if (key === 'image') return `image ${imageText(before)} -> ${imageText(after)}`;
  const absent = key.startsWith('marathon.') ? 'default' : key === 'restart' ? 'always' : undefined;
  return isPlain(before) && isPlain(after) ? `${key} ${plain(before ?? absent)} -> ${plain(after ?? absent)}` : key;
}

/** Lists the added, removed and changed keys of a map: `+NEW -OLD CHANGED`. */
function namesOf(before: object, after: object): string {
  const [old, now] = [before as Readonly<Record<string, unknown>>, after as Readonly<Record<string, unknown>>];
  const names = [...new Set([...Object.keys(old), ...Object.keys(now)])].filter(
    (name) => !isDeepEqual(old[name], now[name]),
  );
  const signed = names.map(
    (name) => `${Object.hasOwn(old, name) ? (Object.hasOwn(now, name) ? '' : '-') : '+'}${replaceControlChars(name)}`,
  );
  return signed.length > MAX_CHANGES ? `(${signed.length} changed)` : signed.join(' ');
}

/** Truncates a long image name at the start, because the tag changes more often than the registry. */
function imageText(image: unknown): string {
  const isLong = typeof image === 'string' && image.length > MAX_VALUE;
  return isLong ? `...${replaceControlChars(image.slice(3 - MAX_VALUE))}` : plain(image);
}

function isPlain(value: unknown): boolean {
  return typeof value !== 'object' || value === null;
}

function plain(value: unknown): string {
  if (value === undefined || value === '') return 'none';
  const chars = [...replaceControlChars(String(value))];
  return chars.length > MAX_VALUE ? `${chars.slice(0, MAX_VALUE - 1).join('')}…` : chars.join('');
}
