/** Describes an app for `app show`, `top` and the web UI. Pure. */

import { formatAge, formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { outdatedText } from '../../../services/api/messages/outdated.js';
import type { AppReport } from '../../../services/api/reports.js';
import type { AppSpec, HealthCheck } from '../../../services/spec/app-spec.js';
import { isPrivatePort } from '../../../services/spec/app-traits.js';
import { leaderNameOf } from '../../../services/spec/members.js';
import {
  appStateLabel,
  oldestVersionUnixSeconds,
  severityOfApp,
  targetsText,
  unresolvedFailureOf,
} from '../services/app.js';
import { eventSection } from '../services/app-events.js';
import { formatVolumeSizes, volumeSection } from '../services/app-volumes.js';
import { buildImageDetailFields } from '../services/image-fields.js';
import { podContainerSection } from '../services/pod-containers.js';
import { secretSection } from '../services/secret-explanations.js';
import { collectTaskWarnings, formatTaskWarning } from '../services/task-warnings.js';
import { hasTraffic, TRAFFIC_MEASURES, trafficText } from '../services/traffic.js';
import {
  codeSpan,
  type DetailSection,
  type Details,
  type DetailValue,
  detailFields,
  type FieldEntry,
  linkSpan,
  tableSection,
  timeSpan,
} from './details.js';
import { fileSection } from './files.js';
import {
  environmentSection,
  formatSpecCommand,
  mountSection,
  workloadGraceField,
  workloadPlacementFields,
  workloadRateLimitsField,
  workloadResourcesText,
  workloadUsedText,
} from './workload.js';

/** The last section has the events. */
export function appDetails(report: AppReport): Details {
  const { events = [], id, instances = [], ready, secrets, spec, verdict, wanted } = report;
  return {
    name: workloadName(id),
    status: `${appStateLabel(report)}, ${ready} of ${wanted}${verdict.code === 'completed' ? '' : ' ready'}${verdict.state === 'ok' ? '' : ` (${verdict.code})`}`,
    severity: severityOfApp(report),
    fields: detailFields([...statusFields(report), ...definitionFields(report)]),
    sections: [
      ...(spec.pod === undefined ? [] : [podContainerSection(spec.pod, instances)]),
      routeSection(report),
      checkSection(spec),
      environmentSection(spec),
      fileSection(spec),
      mountSection(spec),
      volumeSection(report),
      secretSection(secrets, spec.role),
      eventSection(events),
    ],
  };
}

function statusFields(report: AppReport): readonly FieldEntry[] {
  const failure = unresolvedFailureOf(report);
  const { problem, rollout, spec, verdict, wait } = report;
  return [
    ['Status', verdict.state !== 'ok' && verdict.message, 'headline'],
    // The problem is shown only if the verdict is ok, because any other verdict already names the cause.
    [
      'Problem',
      verdict.state === 'ok' && problem && [problem.summary, problem.cause].filter(Boolean).join('; '),
      'headline',
    ],
    [
      'Warning',
      collectTaskWarnings(report)
        .map((warning) => formatTaskWarning(warning))
        .join(' '),
    ],
    ['Leader', spec.leader && leaderText(report)],
    ['Traffic', report.traffic && `${trafficText(report.traffic)} (last minute)`],
    ['Outdated', outdatedText(report)],
    [
      'Rollout',
      rollout && rollout.state !== 'done' && [rollout.state, rollout.reason].filter(Boolean).join(': '),
      'headline',
    ],
    ['Ready by version', targetsText(report), 'headline'],
    ['Waiting', wait && waitText(wait), 'minor'],
    [
      'Last failure',
      failure && [
        `${failure.message || failure.state} on ${failure.host}, `,
        timeSpan(failure.at / 1000, 'age'),
        ' ago',
      ],
    ],
  ];
}

function definitionFields(report: AppReport): readonly FieldEntry[] {
  const { addresses, by, project, scope, spec, version } = report;
  const privatePorts = spec.container?.portMappings?.filter(isPrivatePort) ?? [];
  return [
    ['Project', project && linkSpan('projects', project)],
    ['Instances', spec.allAgents ? 'all (one on each agent)' : report.autoscaling],
    ['Members', spec.hasMembers && String(spec.instances)],
    ['Command', codeSpan(formatSpecCommand(spec))],
    ...buildImageDetailFields(spec, report.imageDigests),
    workloadGraceField(spec),
    ['Per instance', workloadResourcesText(spec)],
    workloadRateLimitsField(spec),
    ['Using', workloadUsedText(report.used)],
    ['Volumes', formatVolumeSizes(report)],
    ['Addresses', codeSpan(addresses.join(', '))],
    [
      'Private ports',
      codeSpan(
        privatePorts
          .map(({ containerPort, name, protocol }) => `${containerPort || (name ?? 0)}/${protocol}`)
          .join(', '),
      ),
    ],
    ['Priority', spec.priority?.toString()],
    ...workloadPlacementFields(spec),
    ['Names in scope', scope && codeSpan(`${scope.names.join(', ')} (${scope.address})`)],
    [
      'Changed',
      [timeSpan(Date.parse(version) / 1000), by?.principal === undefined ? '' : ` by ${by.principal}`],
      'minor',
    ],
    ['Created', timeSpan(oldestVersionUnixSeconds(report)), 'minor'],
  ];
}

function leaderText({ instances = [], spec }: AppReport): string {
  return `${leaderNameOf(spec)} leads to ${instances.find(({ isLeader }) => isLeader)?.member ?? 'no member'}`;
}

function waitText({ count, delayLeftMs, since }: NonNullable<AppReport['wait']>): DetailValue {
  const backoff = delayLeftMs > 0 ? `: restarting in ${formatAge(delayLeftMs / 1000)}` : '';
  return [`${formatCountWithNoun(count, 'instance')} for `, timeSpan(since / 1000, 'age'), backoff];
}

/** Returns the route's first URL, unless it has a wildcard. */
export function openableUrlOf({ urls: [url] }: { readonly urls: readonly string[] }): string | undefined {
  return url?.includes('*') ? undefined : url;
}

function routeSection({ routes = [] }: AppReport): DetailSection {
  const measures = routes.some(hasTraffic) ? TRAFFIC_MEASURES : [];
  const rows = routes.map((route) => {
    const { key, problems, ready, servedBy, traffic } = route;
    const url = openableUrlOf(route);
    return [
      { text: key, link: url === undefined ? undefined : { url } },
      String(ready),
      servedBy.join(', ') || 'none',
      problems.map(({ message, remedy }) => `${message} ${remedy}`).join(' '),
      ...measures.map(({ text }) => text(traffic)),
    ];
  });
  const numbers = measures.map(({ heading }) => ({ heading, align: 'right' }) as const);
  return tableSection(
    'Routes',
    ['Route', { heading: 'Backends', align: 'right' }, 'Ingress', 'Note', ...numbers],
    rows,
  );
}

function checkSection({ container, healthChecks, leader, readinessChecks }: AppSpec): DetailSection {
  const timing = ({ intervalSeconds, timeoutSeconds }: Pick<HealthCheck, 'intervalSeconds' | 'timeoutSeconds'>) =>
    `every ${intervalSeconds}s, timeout ${timeoutSeconds}s`;
  const health = healthChecks.map((check) => {
    const { command, gracePeriodSeconds, maxConsecutiveFailures: failures, path, port, protocol } = check;
    const target = [protocol, command?.value ?? path, port && `port ${port}`].filter(Boolean).join(' ');
    const kill = failures === 0 ? 'never kills' : `kills after ${formatCountWithNoun(failures, 'failure')}`;
    return ['health', codeSpan(target), `${timing(check)}, grace ${gracePeriodSeconds}s, ${kill}`];
  });
  const readiness = readinessChecks.map((check) => [
    'readiness',
    codeSpan(`${check.protocol} ${check.path} port ${check.portName}`),
    timing(check),
  ]);
  const leading = (leader ? [leader] : []).map(({ intervalSeconds, path, portIndex, protocol }) => {
    const port = container?.portMappings?.[portIndex]?.containerPort;
    const target = [protocol, path, port && `port ${port}`].filter(Boolean).join(' ');
    return ['leader', codeSpan(target), `every ${intervalSeconds}s, never kills`];
  });
  return tableSection('Checks', ['Kind', 'Check', 'Policy'], [...health, ...readiness, ...leading]);
}
