/** Builds the table rows of projects and releases, and describes the actions of a release. Pure. */

import { withJobName } from '../../../base/text/format.js';
import type { ProjectSummary, ReleaseResource } from '../../../services/api/projects.js';
import { isReleaseActive } from '../../../services/records/projects.js';
import type { Verdict } from '../../../services/records/verdict.js';
import type { Severity } from '../rows.js';
import type { ListedProject, ProjectChange } from './service-rows.js';

export type ProjectRow = ReturnType<typeof projectRow>;
export type ReleaseRow = ReturnType<typeof releaseRow>;
export type ProjectService = ProjectSummary['services'][number];
export type ReleaseStep = ReleaseResource['services'][number];

const SEVERITIES = { failed: 'bad', pending: 'waiting', paused: 'waiting', ok: 'normal' } as const;
const PAST_TENSES = { none: 'unchanged', create: 'created', update: 'updated', remove: 'removed' } as const;

export function severityOfVerdict({ state }: Verdict): Severity {
  return SEVERITIES[state];
}

export function projectRow(project: ProjectSummary) {
  const total = (key: 'ready' | 'wanted') => project.services.reduce((sum, service) => sum + (service[key] ?? 0), 0);
  const { name: key, verdict } = project;
  const rank = Object.keys(SEVERITIES).indexOf(verdict.state);
  return {
    ...project,
    key,
    rank,
    severity: severityOfVerdict(verdict),
    ready: total('ready'),
    wanted: total('wanted'),
  };
}

export function toListedProject(project: ProjectSummary): ListedProject {
  const { key, ready, release, severity, verdict, wanted } = projectRow(project);
  const overall = stateOf(project);
  const state = overall === 'waiting' && ready === 0 && wanted > 0 ? 'down' : overall;
  const cause = causeOf(project);
  return {
    key,
    ready,
    wanted,
    state,
    severity: state === 'failing' || state === 'down' || release.state === 'failed' ? 'bad' : severity,
    verdict: verdict.code,
    release: `${release.number} ${release.state.replace('-', ' ')}`,
    note: cause.state === 'ok' ? '' : cause.message,
    changedAt: Date.parse(release.created_at) / 1000,
    changes: changesOf(project),
  };
}

/**
 * Returns a project's display state. Each app's verdict is checked too, because an active release stays pending even
 * while an app is failing.
 */
function stateOf({ release, services, verdict }: ProjectSummary): ListedProject['state'] {
  if (verdict.state === 'failed' || services.some((one) => one.kind === 'app' && one.verdict.state === 'failed'))
    return 'failing';
  if (isReleaseActive(release)) return 'deploying';
  if (verdict.state !== 'ok' && verdict.code !== 'stabilizing') return 'waiting';
  return verdict.code === 'stopped' ? 'stopped' : 'running';
}

/** Returns the verdict to explain: the release's if the release failed or the project is ok, else the project's. */
export function causeOf(project: ProjectSummary): Verdict {
  const { release, verdict } = project;
  const cause = verdict.state === 'ok' || release.state === 'failed' ? releaseVerdictOf(project) : verdict;
  return withJobName(cause, cause.subject);
}

/** Returns the latest release's verdict, and adds that nothing runs if its rollback has returned to a stopped project. */
export function releaseVerdictOf({ release, verdict }: Pick<ProjectSummary, 'release' | 'verdict'>): Verdict {
  const own = release.verdict;
  if (release.state !== 'rolled-back' || verdict.code !== 'stopped') return own;
  return { ...own, message: `${own.message} The project is stopped again.`, try: [...own.try, ...verdict.try] };
}

/**
 * Returns the release that runs again because the latest one was rolled back. `releases` is newest first. Returns
 * undefined if the rollback returned to a mixture of releases, which an earlier, partial rollback left.
 */
export function findRestoredRelease(
  { release, stopped }: ProjectSummary,
  releases: readonly ReleaseResource[],
): number | undefined {
  if (release.state !== 'rolled-back' || stopped) return undefined;
  const baseline = releases.find(
    ({ number, services, state }) =>
      number < release.number && (state === 'succeeded' || services.some((step) => step.state === 'kept')),
  );
  return baseline?.state === 'succeeded' ? baseline.number : undefined;
}

function changesOf({ release, rollback_to, services, stopped }: ProjectSummary): readonly ProjectChange[] {
  const { number: from, state } = release;
  const isActive = isReleaseActive(release);
  const changes: ProjectChange[] = [];
  // Offer only stop or start during a rollback. `rollback_to` then names a release older than the one being restored.
  if (state !== 'rolling-back') {
    if (rollback_to !== undefined)
      changes.push({ action: 'rollback', from, release: rollback_to, accept_data_risk: false });
    if (isActive && services.some(({ verdict }) => verdict.code === 'awaiting-promotion'))
      changes.push({ action: 'promote', from });
    if (isActive) changes.push({ action: 'abort', from });
    if (!stopped) changes.push({ action: 'restart', from, force: isActive });
  }
  return [...changes, { action: stopped ? 'start' : 'stop', from, force: isActive }];
}

export function releaseRow(release: ReleaseResource, keepsIds = false) {
  const { number, secrets = [], services, verdict } = release;
  const changed = services.filter(({ change }) => change !== 'none').map(({ change, name }) => `${change} ${name}`);
  const message = keepsIds ? verdict.message : withJobName(verdict.message, verdict.subject);
  const note = verdict.state === 'ok' ? [...changed, ...secrets.map(describeSecretChange)].join(', ') : message;
  return { ...release, key: String(number), severity: severityOfVerdict(verdict), note };
}

export function describeSecretChange({ from, name, to }: NonNullable<ReleaseResource['secrets']>[number]): string {
  return `secret ${name}: version ${from} -> ${to}`;
}

export function describeReleaseAction({ action, restores }: ReleaseResource): string {
  return restores === undefined ? action : `${action} to ${restores}`;
}

/** Says what has become of a service in a release, such as `updated` or `rolled back`. */
export function describeStep({ change, message, migrates, state }: ReleaseStep): string {
  const notDone = change === 'create' || migrates ? 'not started' : `not ${PAST_TENSES[change]}`;
  const words = {
    waiting: change === 'none' && !migrates ? 'unchanged' : notDone,
    applying: 'not finished',
    applied: migrates ? 'ran' : PAST_TENSES[change],
    restoring: 'rolling back',
    restored: change === 'create' ? 'removed again' : 'rolled back',
    kept: 'not rolled back',
  };
  return message === undefined ? words[state] : `${words[state]} (${message})`;
}
