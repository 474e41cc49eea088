/** The rows of projects and releases, and the words for what a release does. Pure. */
import type { ProjectSummary, ReleaseResource } from '../../../services/api/projects.js';
import type { Verdict } from '../../../services/api/verdict.js';
import type { Severity } from '../rows.js';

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

export function releaseRow(release: ReleaseResource) {
  const { number, services, verdict } = release;
  const changed = services.filter(({ change }) => change !== 'none').map(({ change, name }) => `${change} ${name}`);
  const note = verdict.state === 'ok' ? changed.join(', ') : verdict.message;
  return { ...release, key: String(number), severity: severityOfVerdict(verdict), note };
}

export function describeReleaseAction({ action, restores }: ReleaseResource): string {
  return restores === undefined ? action : `${action} to ${restores}`;
}

/** Says what has become of a service in a release, such as `updated` or `rolled back`. */
export function describeStep({ change, message, migrates, state }: ReleaseStep): string {
  const words = {
    waiting: change === 'none' && !migrates ? 'unchanged' : 'not started',
    applying: 'not finished',
    applied: migrates ? 'ran' : PAST_TENSES[change],
    restoring: 'rolling back',
    restored: change === 'create' ? 'removed again' : 'rolled back',
    kept: 'not rolled back',
  };
  return message === undefined ? words[state] : `${words[state]} (${message})`;
}
