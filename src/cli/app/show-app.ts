/** Implements `app show`: prints an app's state, instances and last failure, and suggests a next step. */

import {
  formatAge,
  formatAgeSince,
  formatCountWithNoun,
  formatMegabytes,
  formatScalar,
  formatTimeAndAge,
} from '../../base/text/format.js';
import { sh } from '../../base/text/shell-word.js';
import { describeUnavailableSecret } from '../../services/core/secrets/secret-messages.js';
import type { AppReport } from '../../services/http/reports.js';
import { suggestCommandForProblem } from '../../views/fields/health/problems.js';
import { isOutdated, outdatedText } from '../../views/fields/services/app.js';
import { withinTimeout } from '../cluster/session.js';
import { formatFileTable } from '../config-files/describe-files.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../output/output-format.js';
import { formatTable } from '../output/table.js';
import { buildImageDetailFields, effectiveImageSemantics } from '../services/image-fields.js';
import { formatSecretTable, secretStatusToJson } from '../services/secret-explanations.js';
import { type ServicesSessionFlags, withServicesSession } from '../services/services-session.js';
import { type DetailField, type DetailSection, formatDetailFields } from '../show/detail-fields.js';
import { appEventToJson, formatEventTable } from './app-events.js';
import { appDisplayName, findApp, instanceUuid } from './app-name.js';
import { appToJson, oldestVersionUnixSeconds } from './app-rows.js';
import { formatVolumeSizes, formatVolumeTable, reservationsOfInactiveInstances, volumeState } from './app-volumes.js';
import { formatPodContainerTable, podContainersToJson } from './pod-containers.js';
import { collectTaskWarnings, formatTaskWarning } from './rollout/task-warnings.js';

export interface AppShowFlags extends ServicesSessionFlags {
  readonly json: boolean;
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
}

const VERSIONS_SHOWN = 5;

type Instance = NonNullable<AppReport['instances']>[number];

export function showApp(name: string, flags: AppShowFlags): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async ({ cluster, console, nowMs, services }) => {
    const report = await withinTimeout(cluster.timeoutMs, 'the app', async (signal) => {
      const found = findApp(await services.apps(signal), name);
      return (await services.app(found.id, signal)) ?? found;
    });
    if (format === 'name') return console.print(`${appDisplayName(report.id)}\n`);
    if (format === 'json' || format === 'yaml')
      return console.print(await formatJsonOrYaml(format, appDetailsToJson(report)));
    await console.print(describeApp(report, nowMs() / 1000));
    const next = nextOf(report);
    if (next !== undefined) console.hint(`\nNext: ${next}`);
  });
}

/** Returns an app as specified by docs/schemas/app-show.json. */
export function appDetailsToJson(report: AppReport): Readonly<Record<string, unknown>> {
  const { instances = [], reservations = [], spec, versions } = report;
  return {
    ...appToJson(report),
    instances: instances.map((instance) => ({
      id: instance.id,
      task: instance.taskId,
      state: instance.phase,
      ready: instance.isReady,
      healthy: instance.isHealthy ?? null,
      host: instance.place?.host ?? null,
      agent: instance.place?.agentId ?? null,
      ports: instance.place?.ports ?? [],
      version: instance.version,
      since: new Date(instance.phaseSince).toISOString(),
      ...(spec.pod === undefined ? {} : { containers: podContainersToJson(instance) }),
    })),
    volumes: reservations.map((reservation) => ({
      instance: reservation.instanceId,
      state: volumeState(reservation),
      host: reservation.place.host,
      agent: reservation.place.agentId,
      ids: (reservation.place.volumes ?? []).map(({ id }) => id),
      obstacle: reservation.obstacle ?? null,
    })),
    versions: versions.map(({ by, version }) => ({ version, by: by?.principal ?? null, message: by?.message ?? null })),
    events: (report.events ?? []).map(appEventToJson),
    secrets: (report.secrets ?? []).map(secretStatusToJson),
    image_semantics: effectiveImageSemantics(spec),
    warnings: collectTaskWarnings(report).map(({ code, message, remedy }) => ({ code, message, remedy })),
    definition: spec,
  };
}

export function describeApp(report: AppReport, now: number): string {
  const { instances = [], ready, spec, state, versions, wanted } = report;
  const headline = `${appDisplayName(report.id)} ${state}, ${ready} of ${wanted} ready`;
  const sections: DetailSection[] = [
    { title: 'Instances', lines: instanceLines(instances, now) },
    { title: 'Files', lines: formatFileTable(spec) },
    { title: 'Volumes', lines: formatVolumeTable(report) },
    { title: 'Secrets', lines: formatSecretTable(report.secrets, spec.role) },
  ];
  if (spec.pod !== undefined)
    sections.unshift({ title: 'Containers', lines: formatPodContainerTable(spec.pod, instances) });
  if (versions.length > 1)
    sections.push({
      title: 'Versions',
      lines: versions
        .slice(0, VERSIONS_SHOWN)
        .map(({ by, version }) => [version, by?.principal, by?.message].filter(Boolean).join('  ')),
    });
  sections.push({ title: 'Events', lines: formatEventTable(report.events ?? [], now) });
  return formatDetailFields(headline, fieldsOf(report, now), sections);
}

function fieldsOf(report: AppReport, now: number): readonly DetailField[] {
  const { addresses, by, lastFailure, problem, rollout, spec, version, wait } = report;
  const { cmd, args, cpus, gpus, mem } = spec;
  const failure =
    lastFailure &&
    `${lastFailure.message || lastFailure.state} on ${lastFailure.host}, ${formatAgeSince(lastFailure.at / 1000, now)} ago`;
  return [
    ['problem', problem && [problem.summary, problem.cause].filter(Boolean).join('; ')],
    ...collectTaskWarnings(report).map((warning): DetailField => ['warning', formatTaskWarning(warning)]),
    ['outdated', outdatedText(report)],
    ['instances', spec.allAgents && 'all (one on each agent)'],
    ['command', cmd ?? args?.join(' ')],
    ...buildImageDetailFields(spec),
    [
      'per instance',
      `${formatScalar(cpus)} cpus, ${formatMegabytes(mem)} memory${gpus > 0 ? `, ${formatCountWithNoun(gpus, 'gpu')}` : ''}`,
    ],
    ['volumes', formatVolumeSizes(report)],
    ['addresses', addresses.join(', ')],
    [
      'rollout',
      rollout && rollout.state !== 'done' ? [rollout.state, rollout.reason].filter(Boolean).join(': ') : undefined,
    ],
    ['waiting', wait && waitText(report, wait, now)],
    ['last failure', failure],
    [
      'changed',
      `${formatTimeAndAge(Date.parse(version) / 1000, now)}${by?.principal === undefined ? '' : ` by ${by.principal}`}`,
    ],
    ['created', formatTimeAndAge(oldestVersionUnixSeconds(report), now)],
  ];
}

function waitText(
  report: AppReport,
  { count, delayLeftMs, since }: NonNullable<AppReport['wait']>,
  now: number,
): string {
  const [awaited] = reservationsOfInactiveInstances(report);
  const reasonText = awaited === undefined ? 'no offer fits yet' : `its volumes are on ${awaited.place.host}`;
  const what = delayLeftMs > 0 ? `restarting in ${formatAge(delayLeftMs / 1000)}, after failures` : reasonText;
  const secret = report.awaitedSecret && describeUnavailableSecret(report.awaitedSecret);
  return `${formatCountWithNoun(count, 'instance')} for ${formatAgeSince(since / 1000, now)}: ${secret ?? what}`;
}

function instanceLines(instances: readonly Instance[], now: number): readonly string[] {
  if (instances.length === 0) return [];
  const rows = instances.map(({ id, isAgentAway, isHealthy, isReady, phase, phaseSince, place }) => [
    instanceUuid(id).slice(0, 8),
    phase === 'running' && !isReady ? 'not ready' : phase,
    isHealthy === undefined ? '' : isHealthy ? 'good' : 'bad',
    place === undefined ? '' : `${place.host}${isAgentAway === true ? ' (not connected)' : ''}`,
    place?.ports.filter((port) => port !== null).join(' ') ?? '',
    formatAgeSince(phaseSince / 1000, now),
  ]);
  return formatTable(['INSTANCE', 'STATE', 'HEALTH', 'AGENT', 'PORTS', { head: 'SINCE', align: 'right' }], rows);
}

function nextOf(report: AppReport): string | undefined {
  const { id, rollout, state } = report;
  const name = appDisplayName(id);
  if (rollout?.state === 'awaiting') return sh`mesoctl app promote ${name}   or   mesoctl app abort ${name}`;
  if (rollout?.state === 'paused') return sh`mesoctl app resume ${name}   or   mesoctl app abort ${name}`;
  // `app rollback` would keep the secret version that failed.
  if (report.secrets?.some(({ update }) => update?.state === 'failed')) return sh`mesoctl why app ${name}`;
  if (rollout?.state === 'failed') return sh`mesoctl app rollback ${name}`;
  if (isOutdated(report)) return suggestCommandForProblem({ kind: 'app', id, code: 'outdated' });
  if (reservationsOfInactiveInstances(report)[0]?.obstacle !== undefined) return sh`mesoctl why app ${name}`;
  if (state === 'failing' || state === 'degraded')
    return report.lastFailure?.cause === 'launch' ? sh`mesoctl why app ${name}` : sh`mesoctl app logs ${name}`;
  return state === 'waiting' || report.problem !== undefined ? sh`mesoctl why app ${name}` : undefined;
}
