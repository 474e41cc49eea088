/**
 * Compares Compose services across the release that began to convert the owners and writability of files, so that an
 * unchanged Compose file restarts nothing. Pure.
 */
import { canUpdateWithoutRestart } from '../api/messages/describe-change.js';
import { withMarkOf, withoutAccess } from '../formats/native/file-access.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { FileSpec } from '../spec/common-spec.js';
import { isDeepEqual } from '../spec/configuration.js';
import type { JobSpec } from '../spec/job-spec.js';
import { COMPOSE_FILES_LABEL, COMPOSE_MARKS } from '../spec/project-spec.js';
import { defaultModeOf, mapFiles } from '../spec/secrets/file-map.js';
import { compareApp } from './plan-app.js';
import { compareJob } from './plan-job.js';
import type { PlannedObject } from './plan-state.js';

export function haveSameFileRules(one: AppSpec | JobSpec, other: AppSpec | JobSpec): boolean {
  return one.labels[COMPOSE_FILES_LABEL] === other.labels[COMPOSE_FILES_LABEL];
}

/** Returns both definitions, without the marks and file settings that only one of their converters knew. */
export function toComparable<Spec extends AppSpec | JobSpec>(before: Spec, after: Spec): readonly [Spec, Spec] {
  const reduceFile = (given: FileSpec) => {
    if (haveSameFileRules(before, after)) return given;
    const file = withoutAccess(given);
    // On Windows, 0.3.0 gave every secret the mode 0666.
    if (file.secret !== undefined && file.mode === '0666') return { ...file, mode: '0644' };
    return { ...file, mode: file.mode ?? defaultModeOf(file) };
  };
  const reduce = (spec: AppSpec | JobSpec) => ({
    ...('run' in spec ? { ...spec, run: mapFiles(spec.run, reduceFile) } : mapFiles(spec, reduceFile)),
    labels: withMarkOf({}, spec.labels),
  });
  return [reduce(before) as Spec, reduce(after) as Spec];
}

/** Keeps the stored state of the marks if nothing else would replace the service's tasks. */
export function withStoredMark(planned: PlannedObject, nowMs: number): PlannedObject {
  if (planned.before === undefined) return planned;
  const stored = planned.before.spec.labels;
  if (COMPOSE_MARKS.every((key) => key in stored === key in planned.spec.labels)) return planned;
  const labels = withMarkOf(stored, planned.spec.labels);
  if (planned.kind === 'job') {
    const spec = { ...planned.spec, labels };
    const isSame = isDeepEqual(planned.before.spec, spec);
    return isSame ? { ...planned, ...compareJob(planned.definition, spec, planned.before, nowMs) } : planned;
  }
  const spec = { ...planned.spec, labels };
  const isInPlace = canUpdateWithoutRestart(planned.before.spec, spec);
  return isInPlace ? { ...planned, ...compareApp(planned.definition, spec, planned.before) } : planned;
}
