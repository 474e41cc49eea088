/** Describes a project for `project show`, `top` and the web UI. Pure. */
import type { ProjectSummary } from '../../../services/api/projects.js';
import { describeReleaseAction, describeStep, severityOfVerdict } from '../services/project-rows.js';
import { codeSpan, type Details, detailFields, linkSpan, tableSection, timeSpan } from './details.js';

const SHORT_DIGEST_LENGTH = 'sha256:'.length + 12;

export function projectDetails({ name, release, role, rollback_to, services, verdict }: ProjectSummary): Details {
  const rows = services.map(({ id, images, kind, name, ready, verdict, wanted }) => [
    kind === 'app' ? linkSpan('apps', `/${id}`, name) : linkSpan('jobs', id.replace('/', '.'), name),
    { text: verdict.code, severity: severityOfVerdict(verdict) },
    wanted === undefined ? '' : `${ready}/${wanted}`,
    codeSpan(
      images
        .map(
          ({ digest, name }) =>
            name + (digest && !name.includes('@') ? `@${digest.slice(0, SHORT_DIGEST_LENGTH)}` : ''),
        )
        .join(' '),
    ),
  ]);
  const notes = services.flatMap(({ deferred, modified, name, routes, verdict }) => [
    ...routes.map((route) => [name, route]),
    ...(verdict.state === 'ok' ? [] : [[name, verdict.message]]),
    ...(modified ? [[name, 'It was changed outside a release.']] : []),
    ...(deferred.length === 0 ? [] : [[name, `Its next change or restart also applies: ${deferred.join(', ')}.`]]),
  ]);
  const steps = release.state === 'succeeded' ? [] : release.services.map((step) => [step.name, describeStep(step)]);
  const { by, created_at, number, state } = release;
  const author = by === undefined ? '' : ` by ${by}`;
  return {
    name,
    status: verdict.code,
    severity: severityOfVerdict(verdict),
    fields: detailFields([
      ['Verdict', verdict.state !== 'ok' && `${verdict.code}: ${verdict.message}`, 'headline'],
      ['Role', role],
      [
        'Release',
        [`${number}, ${state}: ${describeReleaseAction(release)}${author}, `, timeSpan(Date.parse(created_at) / 1000)],
      ],
      [
        'Cause',
        release.verdict.state !== 'ok' && release.verdict.message !== verdict.message && release.verdict.message,
      ],
      ['Rollback to', rollback_to?.toString(), 'minor'],
    ]),
    sections: [
      tableSection('Services', ['Service', 'Verdict', 'Ready', 'Image'], rows),
      tableSection('Routes and notes', ['Service', 'Detail'], notes),
      tableSection(`Release ${number}`, ['Service', 'Outcome'], steps),
    ],
  };
}
