/** Plans the change of one job, given the job as it is now. Pure. */
import { fileEncodingWarnings } from '../api/messages/describe-files.js';
import { dueTimeText } from '../api/messages/due-time.js';
import { jobWarnings } from '../formats/metronome/job-warnings.js';
import { normalizeJobDefinition } from '../formats/metronome/normalize-job.js';
import { isNativeDocument } from '../formats/native/parse-document.js';
import { readNativeDocument } from '../formats/native/read-document.js';
import { isDeepEqual } from '../spec/configuration.js';
import { explicitExtensions, RUN_FIELDS } from '../spec/fields.js';
import type { JobSpec } from '../spec/job-spec.js';
import { nextJobDueTime } from '../spec/schedule/job-due-time.js';
import { nextDue } from '../spec/schedule/next-due.js';
import { isSpecErrors, type SpecErrors } from '../spec/spec-errors.js';
import { formatWarning } from '../spec/warnings.js';
import type { PlannedJob, PlanState } from './plan-state.js';
import type { Definition } from './read-documents.js';

const WORDS = { create: 'new job', update: 'changed job', none: 'no changes' } as const;

export function planJob(definition: Definition, state: PlanState): PlannedJob | SpecErrors {
  const { defaults, nowMs } = state;
  const before = state.job(definition.id);
  const json = isNativeDocument(definition.json) ? undefined : asWholeDefinition(definition.json, before?.spec);
  const spec =
    json === undefined
      ? (readNativeDocument(definition.json, { existing: before?.spec, defaults, nowMs }) as JobSpec | SpecErrors)
      : normalizeJobDefinition(json, nowMs, { before: before?.spec, defaults });
  if (isSpecErrors(spec)) return spec;
  // Skip key warnings for a native document, because they were reported when it was read.
  const ofKeys = json === undefined ? [] : jobWarnings(json, spec).map(formatWarning);
  const planned = compareJob(definition, spec, before, nowMs);
  return { ...planned, warnings: [...ofKeys, ...planned.warnings] };
}

export function compareJob(
  definition: Definition,
  spec: JobSpec,
  before: PlannedJob['before'],
  nowMs: number,
): PlannedJob {
  const change = before === undefined ? 'create' : isDeepEqual(before.spec, spec) ? 'none' : 'update';
  const dueAt = change === 'none' ? before?.nextDueAt : nextJobDueTime(spec, nowMs, nextDue);
  const summary = `${WORDS[change]}${describeTrigger(spec, dueAt)}.`;
  const warnings = [...fileEncodingWarnings(before?.spec.run, spec.run)];
  return { kind: 'job', definition, spec, before, change, restarts: false, summary, warnings };
}

/**
 * Adds nulls for the stored keys that the document omits. The API would keep them, but a document is the whole
 * definition.
 */
function asWholeDefinition(json: Definition['json'], before: JobSpec | undefined): object {
  const run = { ...(json.run as object), ...explicitExtensions(RUN_FIELDS, json.run as object) };
  return { ...(before?.suspended && { suspended: false }), ...json, run };
}

function describeTrigger({ dependencies, schedules, suspended }: JobSpec, dueAt: number | undefined): string {
  if (dependencies !== undefined) return suspended ? ', suspended' : `, runs after ${dependencies.join(', ')}`;
  return dueAt === undefined ? '' : `, next at ${dueTimeText(dueAt, schedules)}`;
}
