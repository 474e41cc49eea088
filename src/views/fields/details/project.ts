/** Describes a project for `project show`, `top` and the web UI. Pure. */
import { formatMegabytes, shortImageName, withJobName } from '../../../base/text/format.js';
import type { ProjectSummary, ReleaseResource } from '../../../services/api/projects.js';
import type { VolumeReport } from '../../../services/api/reports.js';
import { describeReleaseAction, describeStep, releaseRow, severityOfVerdict } from '../services/project-rows.js';
import { formatVolumeState, toVolumeRows } from '../services/volume-rows.js';
import { storageColumns } from '../services/volume-storage.js';
import {
  codeSpan,
  type DetailSection,
  type Details,
  detailFields,
  linkSpan,
  tableSection,
  timeSpan,
} from './details.js';

export function projectDetails({ name, release, role, rollback_to, services, verdict }: ProjectSummary): Details {
  const pinnedName = ({ digest, name }: ProjectSummary['services'][number]['images'][number]) =>
    digest && !name.includes('@') ? `${name}@${digest}` : name;
  const messageOf = ({ message, subject }: ProjectSummary['verdict']) => withJobName(message, subject);
  const rows = services.map(({ id, images, kind, name, ready, verdict, wanted }) => [
    kind === 'app' ? linkSpan('apps', `/${id}`, name) : linkSpan('jobs', id.replace('/', '.'), name),
    { text: verdict.code, severity: severityOfVerdict(verdict) },
    wanted === undefined ? '' : `${ready}/${wanted}`,
    codeSpan(shortImageName(images.map(pinnedName).join(' '))),
  ]);
  const routes = services.flatMap(({ name, routes }) => routes.map((route) => [route, name]));
  const steps = release.state === 'succeeded' ? [] : release.services;
  const needsNote = ({ code, message, state }: ProjectSummary['verdict']) =>
    state !== 'ok' && code !== 'stabilizing' && !steps.some((step) => step.message === message);
  const notes = services.flatMap(({ deferred, modified, name, verdict }) => [
    ...(needsNote(verdict) ? [[name, messageOf(verdict)]] : []),
    ...(modified ? [[name, 'It was changed outside a release.']] : []),
    ...(deferred.length === 0 ? [] : [[name, `Its next change or restart also applies: ${deferred.join(', ')}.`]]),
  ]);
  const outcomes = steps.map((step) => [step.name, describeStep(step)]);
  const progress = `${steps.filter((step) => step.state === 'applied').length} of ${steps.length} done`;
  const { by, created_at, number, state } = release;
  const author = by === undefined ? '' : ` by ${by}`;
  return {
    name,
    status: verdict.code,
    severity: severityOfVerdict(verdict),
    fields: detailFields([
      ['Status', verdict.state !== 'ok' && `${verdict.code}: ${messageOf(verdict)}`, 'headline'],
      ['Role', role],
      [
        'Release',
        [`${number}, ${state}: ${describeReleaseAction(release)}${author}, `, timeSpan(Date.parse(created_at) / 1000)],
      ],
      [
        'Cause',
        release.verdict.state !== 'ok' && release.verdict.message !== verdict.message && messageOf(release.verdict),
        'headline',
      ],
      ['Rollback to', rollback_to?.toString(), 'minor'],
    ]),
    sections: [
      tableSection(`Release ${number}`, ['Service', 'Outcome'], outcomes, state === 'applying' ? progress : state),
      tableSection('Services', ['Service', 'Verdict', 'Ready', 'Image'], rows),
      tableSection('Notes', ['Service', 'Detail'], notes),
      tableSection('Routes', ['Route', 'Service'], routes),
    ],
  };
}

/** Builds the table of a project's shared and per-instance volumes. */
export function projectVolumeSection({ name, services }: ProjectSummary, all: readonly VolumeReport[]): DetailSection {
  const own = all.filter(({ appId }) => appId.startsWith(`/${name}:`) || services.some(({ id }) => appId === `/${id}`));
  const storage = storageColumns(own.map((one) => (one.storage ? [one.storage] : [])));
  const rows = toVolumeRows(own).map(({ agentId, host, reference, severity, size, ...volume }, index) => [
    linkSpan('volumes', reference),
    { text: formatVolumeState(volume), severity },
    size === undefined ? '' : formatMegabytes(size),
    linkSpan('agents', agentId, host),
    ...storage.cellsAt(index),
  ]);
  return tableSection('Volumes', ['Volume', 'State', 'Size', 'Agent', ...storage.headings], rows);
}

export function historySection(releases: readonly ReleaseResource[]): DetailSection {
  const rows = releases
    .map((one) => releaseRow(one))
    .map((row) => [
      `${row.key}: ${describeReleaseAction(row)}`,
      { text: row.state, severity: row.severity },
      timeSpan(Date.parse(row.created_at) / 1000, 'age'),
      row.by ?? '',
      row.note,
    ]);
  return tableSection('History', ['Release', 'State', 'Age', 'By', 'Note'], rows);
}
