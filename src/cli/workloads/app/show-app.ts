/** Implements `app show`: prints an app's state, instances and last failure, and suggests a next step. */

import { workloadName } from '../../../base/text/format.js';
import { toSymptom } from '../../../services/api/messages/symptom.js';
import type { AppReport } from '../../../services/api/reports.js';
import { withVersionNumbers } from '../../../services/records/app-versions.js';
import { appDetails } from '../../../views/fields/details/app.js';
import { type DetailSection, tableSection, timeSpan } from '../../../views/fields/details/details.js';
import { appEventToJson } from '../../../views/fields/services/app-events.js';
import { findApp, instanceUuid } from '../../../views/fields/services/app-name.js';
import { compareMembers } from '../../../views/fields/services/app-rows.js';
import { volumeState } from '../../../views/fields/services/app-volumes.js';
import { effectiveImageSemantics } from '../../../views/fields/services/image-fields.js';
import { podContainersToJson } from '../../../views/fields/services/pod-containers.js';
import { secretStatusToJson } from '../../../views/fields/services/secret-explanations.js';
import { collectTaskWarnings } from '../../../views/fields/services/task-warnings.js';
import { trafficToJson } from '../../../views/fields/services/traffic.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { type ServicesSessionFlags, withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { suggestionsOf } from '../../shared/waiting/wait-reports.js';
import { appToJson } from './app-json.js';

export interface AppShowFlags extends ServicesSessionFlags {
  readonly json: boolean;
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
}

const VERSIONS_SHOWN = 5;

type Instance = NonNullable<AppReport['instances']>[number];

export function showApp(name: string, flags: AppShowFlags & { readonly definition?: boolean }): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async ({ cluster, console, nowMs, services }) => {
    const report = await withinTimeout(cluster.timeoutMs, 'the app', async (signal) => {
      const found = findApp(await services.apps(signal, name), name);
      return (await services.app(found.id, signal)) ?? found;
    });
    if (flags.definition) {
      const { formatDefinition } = await import('../../../views/fields/services/definition.js');
      return console.print(formatDefinition(report.spec));
    }
    if (format === 'name') return console.print(`${workloadName(report.id)}\n`);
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
      state: instance.finished?.outcome ?? instance.phase,
      ready: instance.isReady,
      healthy: instance.isHealthy ?? null,
      host: instance.place?.host ?? null,
      agent: instance.place?.agentId ?? null,
      ports: instance.place?.ports ?? [],
      version: instance.version,
      since: new Date(instance.phaseSince).toISOString(),
      ...(instance.member !== undefined && { member: instance.member, leader: instance.isLeader === true }),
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
    versions: withVersionNumbers(versions).map(({ by, number, version }) => ({
      version,
      number,
      by: by?.principal ?? null,
      message: by?.message ?? null,
    })),
    ...(report.autoscaling !== undefined && { autoscaling: report.autoscaling }),
    traffic: report.traffic && trafficToJson(report.traffic),
    events: (report.events ?? []).map(appEventToJson),
    secrets: (report.secrets ?? []).map(secretStatusToJson),
    image_semantics: effectiveImageSemantics(spec),
    image_digests: report.imageDigests ?? {},
    warnings: collectTaskWarnings(report).map(({ code, message, remedy }) => ({ code, message, remedy })),
    definition: spec,
  };
}

/** Adds the instances and versions, which the interactive views show as lists with actions. */
export function describeApp(report: AppReport, now: number): string {
  const details = appDetails(report);
  const versions = report.versions.length > 1 ? withVersionNumbers(report.versions).slice(0, VERSIONS_SHOWN) : [];
  const lines = versions.map(({ by, number, version }) =>
    [`v${number}`, version, by?.principal, by?.message].filter(Boolean).join('  '),
  );
  const sections = details.sections.toSpliced(-1, 0, { kind: 'text', title: 'Versions', lines });
  return formatDetails({ ...details, sections: [instanceSection(report), ...sections] }, now);
}

const INSTANCE_HEADINGS = [
  'Instance',
  'State',
  'Health',
  'Agent',
  'Ports',
  { heading: 'Since', align: 'right' },
] as const;

function instanceSection({ instances = [], spec }: AppReport): DetailSection {
  if (!spec.hasMembers) return tableSection('Instances', INSTANCE_HEADINGS, instances.map(instanceCells));
  const rows = instances
    .toSorted(compareMembers)
    .map((one) => [one.member ?? '', ...instanceCells(one), ...(spec.leader ? [one.isLeader ? 'yes' : ''] : [])]);
  return tableSection('Members', ['Member', ...INSTANCE_HEADINGS, ...(spec.leader ? ['Leader'] : [])], rows);
}

function instanceCells({ finished, id, isAgentAway, isHealthy, isReady, phase, phaseSince, place }: Instance) {
  return [
    instanceUuid(id).slice(0, 8),
    phase === 'running' && !isReady ? 'not ready' : (finished?.outcome ?? phase),
    isHealthy === undefined ? '' : isHealthy ? 'good' : 'bad',
    place === undefined ? '' : `${place.host}${isAgentAway === true ? ' (not connected)' : ''}`,
    place?.ports.filter((port) => port !== null).join(' ') ?? '',
    timeSpan(phaseSince / 1000, 'age'),
  ];
}

/** Returns up to two alternative commands for the next step. */
export function nextOf({ problem, verdict }: AppReport): string | undefined {
  const commands = verdict.state === 'ok' ? [] : suggestionsOf(verdict);
  return commands.slice(0, 2).join('   or   ') || (problem && toSymptom(problem).advice?.commands?.[0]);
}
