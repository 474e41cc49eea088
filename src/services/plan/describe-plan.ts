/** Converts planned objects into the entries of the responses of `plan` and `apply`. Pure. */

import type { ApplyResponse, PlanResponse } from '../api/changes.js';
import { diffFiles } from '../api/messages/describe-files.js';
import { toNativeDocument } from '../formats/native/print-document.js';
import { isDeepEqual } from '../spec/configuration.js';
import { keepServicePorts } from '../spec/network/service-ports.js';
import { listFiles } from '../spec/secrets/file-map.js';
import type { SpecWarning } from '../spec/warnings.js';
import { warnOfBackupCommands, warnOfMountChanges } from './mount-changes.js';
import { warnOfLocalData } from './network-volumes.js';
import type { PlannedObject } from './plan-state.js';
import { nameOf } from './planner.js';
import { warnOfProtection } from './protection-warnings.js';

/** Bounds the time of a diff, which is proportional to the file size times the maximum number of edits. */
const MAX_DIFF_WORK = 50_000_000;
const MAX_DIFF_EDITS = 2_000;

/**
 * Returns the object's entry in the `apply` response, without the version and deployment, which are known only after
 * the change is applied.
 */
export function describeObject(planned: PlannedObject): Omit<ApplyResponse['changes'][number], 'version'> {
  const { change, kind, restarts, spec, summary } = planned;
  const warnings = [
    ...planned.warnings,
    ...warnOfMountChanges(planned),
    ...warnOfProtection(planned),
    // The plan of a project warns of the others, because it knows the classes of their shared volumes.
    ...(kind === 'app' && change !== 'none' && spec.sharedVolumes === undefined ? warnOfLocalData(spec) : []),
    ...warnOfBackupCommands(planned),
    ...warnOfUncheckedUpdate(planned),
  ];
  const keys = change === 'none' ? [] : changedKeysOf(planned);
  return { kind, name: nameOf(spec.id), change, keys, restarts, summary, warnings };
}

/** Warns of an update whose new instances count as ready as soon as they start. Any `rollout` has a `min_healthy`. */
function warnOfUncheckedUpdate(planned: PlannedObject): readonly string[] {
  if (planned.kind !== 'app' || planned.change !== 'restart' || !planned.restarts) return [];
  const { before, spec } = planned;
  const isChecked = spec.healthChecks.length + spec.readinessChecks.length > 0 || before?.hasImageCheck === true;
  // An instance that may finish is not expected to stay up.
  const isExempt = spec.instances === 0 || spec.restart === 'never' || spec.allAgents === true;
  if (isChecked || isExempt || spec.rollout !== undefined) return [];
  return [
    'this update has neither a health check nor "rollout.min_healthy", so even a broken instance counts as ready as soon as it starts. Add one of them',
  ];
}

/** Returns the object's entry in the `plan` response. */
export function describePlannedObject(planned: PlannedObject): PlanResponse['changes'][number] {
  const [before, after] =
    planned.kind === 'app' ? [planned.before?.spec, planned.spec] : [planned.before?.spec.run, planned.spec.run];
  const files = [after, before ?? {}].flatMap(listFiles);
  const chars = files.reduce((sum, { content = '' }) => sum + content.length, 1);
  return {
    ...describeObject(planned),
    version: planned.before?.version,
    deployment: planned.kind === 'app' ? planned.before?.deployments.at(-1) : undefined,
    files: diffFiles(before, after, Math.min(MAX_DIFF_EDITS, Math.ceil(MAX_DIFF_WORK / chars))),
    definition: documentOf(planned),
  };
}

/** Converts warnings to the response format. `others` are warnings about the request as a whole. */
export function describeWarnings(located: readonly SpecWarning[], others: readonly string[]): PlanResponse['warnings'] {
  return [
    ...located.map(({ at, why }) => ({ path: [...at], message: why })),
    ...others.map((message) => ({ message })),
  ];
}

function documentOf({ before, kind, spec }: PlannedObject): Record<string, unknown> {
  return { ...toNativeDocument(kind === 'app' && before !== undefined ? keepServicePorts(spec, before.spec) : spec) };
}

function changedKeysOf(planned: PlannedObject): string[] {
  const before: Record<string, unknown> = { ...(planned.before && toNativeDocument(planned.before.spec)) };
  const after = documentOf(planned);
  const hasNewImage = (key: string) => planned.isRepinned === true && (key === 'image' || key === 'containers');
  return Object.keys({ ...after, ...before }).filter(
    (key) => hasNewImage(key) || !isDeepEqual(before[key], after[key]),
  );
}
