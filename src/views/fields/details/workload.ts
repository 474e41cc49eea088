/** The parts of a description that apps and jobs share. Pure. */

import { formatCountWithNoun, formatMegabytes, formatScalar } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import type { AppReport } from '../../../services/api/reports.js';
import { printPlacement } from '../../../services/formats/native/placement.js';
import type { AppSpec, AppVolume } from '../../../services/spec/app-spec.js';
import { effectiveKillGraceSeconds } from '../../../services/spec/app-traits.js';
import { csiOptionsOf } from '../../../services/spec/csi-volume.js';
import { type SpecWithSecrets, secretSourceOf } from '../../../services/spec/secrets/secret-references.js';
import { formatRateLimits } from '../../../wire/rate-limits.js';
import { codeSpan, type DetailSection, type FieldEntry, linkSpan, tableSection } from './details.js';

type Workload = SpecWithSecrets &
  Pick<
    AppSpec,
    'constraints' | 'cpus' | 'gpus' | 'mem' | 'rateLimits' | 'reaches' | 'role' | 'scope' | 'sharedVolumes'
  >;

export function workloadResourcesText({ cpus, gpus, mem }: Workload): string {
  return `${formatScalar(cpus)} cpus, ${formatMegabytes(mem)} memory${gpus > 0 ? `, ${formatCountWithNoun(gpus, 'gpu')}` : ''}`;
}

export function workloadRateLimitsField({ rateLimits }: Workload): FieldEntry {
  return ['Rate limits', codeSpan(formatKeys(formatRateLimits(rateLimits)).join(', '))];
}

export function workloadPlacementFields({ constraints, reaches, role, scope }: Workload): readonly FieldEntry[] {
  return [
    ['Role', linkSpan('roles', role), 'minor'],
    ['Constraints', codeSpan(formatConstraints(constraints))],
    ['Scope', scope],
    ['Reaches', reaches?.join(', ')],
  ];
}

/** Formats constraints with the keys of the native format, such as `where: {rack: b2}, unique: hostname`. */
function formatConstraints(constraints: Workload['constraints']): string {
  const { others, ...keys } = printPlacement(constraints);
  return [...formatKeys(keys), ...others.map((constraint) => constraint.join(' '))].join(', ');
}

/** Formats each key that has a value in YAML's flow style. */
export function formatKeys(map: object): string[] {
  const flow = (value: unknown): string => {
    if (Array.isArray(value)) return `[${value.map(flow).join(', ')}]`;
    return typeof value === 'object' && value !== null ? `{${formatKeys(value).join(', ')}}` : String(value) || '""';
  };
  return Object.entries(map).flatMap(([key, value]) =>
    value === undefined || flow(value) === '{}' ? [] : `${key}: ${flow(value)}`,
  );
}

/** Returns the kill grace period, or an empty field if the agent's default applies. */
export function workloadGraceField(workload: Workload): FieldEntry {
  const seconds = effectiveKillGraceSeconds(workload);
  return ['Grace', seconds !== undefined && `${seconds}s`];
}

/** Lists the variables. A definition holds only the name of a secret, so no view can show its value. */
export function environmentSection(spec: Workload): DetailSection {
  const rowsOf = (prefix: string, env: Workload['env']) =>
    Object.entries(env).map(([name, value]) => [
      codeSpan(`${prefix}${name}`),
      typeof value === 'string' ? codeSpan(value) : `secret ${secretSourceOf(spec, value.secret)}`,
    ]);
  const ofContainers = (spec.pod?.containers ?? []).flatMap(({ environment, name }) => rowsOf(`${name}:`, environment));
  return tableSection('Environment', ['Variable', 'Value'], [...rowsOf('', spec.env), ...ofContainers]);
}

export function mountSection(spec: Workload): DetailSection {
  const sourceOf = (volume: AppVolume) => {
    if ('secret' in volume) return `secret ${secretSourceOf(spec, volume.secret)}`;
    if ('persistent' in volume) return `persistent volume, ${formatMegabytes(volume.persistent.size)}`;
    if (!('external' in volume)) return codeSpan(volume.hostPath);
    const [{ name }, csi] = [volume.external, csiOptionsOf(volume.external)];
    return csi ? `CSI volume ${name} of ${csi.pluginName}, ${csi.capability.accessMode}` : `external volume ${name}`;
  };
  const rows = (spec.container?.volumes ?? []).map((volume) => [
    codeSpan(volume.containerPath),
    sourceOf(volume),
    'mode' in volume ? volume.mode : 'RO',
  ]);
  const shared = (spec.sharedVolumes ?? []).map(({ containerPath, mode, volume }) => [
    codeSpan(containerPath),
    ['shared volume ', linkSpan('volumes', volume)],
    mode,
  ]);
  return tableSection('Mounts', ['Path', 'Source', 'Mode'], [...shared, ...rows]);
}

/** Returns the shell command, or the quoted arguments. It is empty if an image runs its default command. */
export function formatSpecCommand({ args = [], cmd }: Pick<AppSpec, 'args' | 'cmd'>): string {
  return cmd ?? shellCommand(args);
}

export function workloadUsedText(used: AppReport['used']): string | undefined {
  return (
    used &&
    `${used.cpus.toFixed(2)} cpus, ${formatMegabytes(Math.ceil(used.workingSetMb ?? used.memMb))} memory in total`
  );
}
