/** Summarizes a change to an app in one line, such as `mem 256 -> 512. Restarts 3 instances, new ones first.` */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { replaceControlChars } from '../../../base/text/sanitize.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { hasPersistentVolumes, persistentVolumesOf } from '../../spec/app-traits.js';
import { isDeepEqual, needsNewTasks } from '../../spec/configuration.js';
import { formatRoute } from '../../spec/network/routes.js';
import { keepServicePorts } from '../../spec/network/service-ports.js';
import type { PodSpec } from '../../spec/pod-spec.js';
import { instanceCountOf } from '../../spec/rules/instance-count.js';
import type { AppReport } from '../reports.js';
import { outdatedText } from './outdated.js';

const MAX_CHANGES = 6;
const MAX_VALUE = 40;
/** Map fields, whose changes are listed by key without values. */
const MAPS: ReadonlySet<string> = new Set(['env', 'labels', 'containers', 'files', 'secrets', 'routes', 'aliases']);
const DERIVED_POD_FIELDS: ReadonlySet<string> = new Set<keyof AppSpec>([
  'cpus',
  'mem',
  'disk',
  'gpus',
  'portDefinitions',
  'requirePorts',
  'healthChecks',
  'taskKillGracePeriodSeconds',
]);

export interface DescribedChange {
  readonly text: string;
  /** Whether the definition needs to be submitted. */
  readonly hasChanges: boolean;
}

export function describeChange(report: AppReport | undefined, after: AppSpec): DescribedChange {
  if (report === undefined) {
    const where = after.allAgents === true ? ' on each agent' : '';
    return { text: `new, ${formatCountWithNoun(after.instances, 'instance')}${where}.`, hasChanges: true };
  }
  const before = report.spec;
  const wanted = keepServicePorts(after, before);
  const words = formatAppSpecDiff(before, wanted);
  if (words === '') return describeUnchanged(report);
  const restart = needsNewTasks(before, wanted) ? restartText(report, wanted) : noRestartText(before, wanted);
  return { text: [`${words}.`, restart, ownershipWarning(before, wanted)].filter(Boolean).join(' '), hasChanges: true };
}

/** The host user determines how the IDs in a container map to the owners of files on the agent. */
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

/** Lists the differences, such as `mem 256 -> 512, env +MODE`. Returns '' if there are none. */
export function formatAppSpecDiff(before: AppSpec, after: AppSpec): string {
  const [old, now] = [comparedFieldsOf(before), comparedFieldsOf(after)];
  const changed = Object.keys({ ...old, ...now }).filter((key) => !isDeepEqual(old[key], now[key]));
  const words = changed.slice(0, MAX_CHANGES).map((key) => describeField(key, old[key], now[key]));
  const more = changed.length > MAX_CHANGES ? ` and ${changed.length - MAX_CHANGES} more` : '';
  return `${words.join(', ')}${more}`;
}

function comparedFieldsOf(spec: AppSpec): Readonly<Record<string, unknown>> {
  // These lists are compared as maps, so that the added and removed entries are shown.
  const toMap = (names: readonly string[] = []) => Object.fromEntries(names.map((name) => [name, true]));
  return {
    ...withImageApart(spec),
    instances: instanceCountOf(spec),
    allAgents: undefined,
    routes: toMap(spec.routes?.map(formatRoute)),
    aliases: toMap(spec.aliases),
  };
}

/** Moves the image and the volume sizes to top-level keys for comparison, so that their values are shown. */
function withImageApart({
  accountDefaults: _defaults,
  container,
  listsHostPortsOnly: _,
  pod,
  ...spec
}: AppSpec): Readonly<Record<string, unknown>> {
  if (pod !== undefined) return keysOfPod(spec, pod);
  const docker = container?.docker && { ...container.docker, image: undefined };
  const volumes = container?.volumes.map((one) =>
    'persistent' in one ? { ...one, persistent: { ...one.persistent, size: 0 } } : one,
  );
  const sizes = persistentVolumesOf({ container }).map(
    ({ containerPath, persistent }) => [`volume ${containerPath}`, persistent.size] as const,
  );
  return {
    image: container?.docker?.image,
    ...spec,
    imageSemantics: spec.imageSemantics ?? 'mesos',
    container: container && { ...container, docker, volumes },
    ...Object.fromEntries(sizes),
  };
}

/** Returns a pod's fields for comparison, without those derived from its containers. Container order is significant. */
function keysOfPod(spec: Omit<AppSpec, 'container' | 'pod'>, { containers, ...shared }: PodSpec) {
  const byName = containers.map((container, at) => [container.name, { ...container, at }]);
  const own = Object.entries(spec).filter(([key]) => !DERIVED_POD_FIELDS.has(key));
  return { containers: Object.fromEntries(byName), ...shared, ...Object.fromEntries(own) };
}

function noRestartText(before: AppSpec, after: AppSpec): string {
  return isDeepEqual([before.routes, before.aliases], [after.routes, after.aliases]) ? '' : 'Nothing restarts.';
}

function restartText({ wanted }: AppReport, spec: AppSpec): string {
  if (wanted === 0) return '';
  if (spec.allAgents === true) return `Restarts ${formatCountWithNoun(wanted, 'instance')}, one agent at a time.`;
  const { maximumOverCapacity, minimumHealthCapacity } = spec.upgradeStrategy;
  const startsNewFirst = !hasPersistentVolumes(spec) && (minimumHealthCapacity === 1 || maximumOverCapacity > 0);
  const order = startsNewFirst ? 'new ones first' : 'old ones first';
  return `Restarts ${formatCountWithNoun(wanted, 'instance')}, ${order}.`;
}

function describeField(key: string, before: unknown, after: unknown): string {
  if (MAPS.has(key)) return `${key} ${namesOf(before ?? {}, after ?? {})}`;
  if (key === 'image') return `image ${imageText(before)} -> ${imageText(after)}`;
  if (isPlain(before) && isPlain(after)) return `${key} ${plain(before)} -> ${plain(after)}`;
  return key;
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
