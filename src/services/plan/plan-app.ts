/** Plans the change of one app or pod, given the app as it is now. Pure. */
import { isJsonObject } from '../../base/json-object.js';
import { BACKUP_REMOVAL_WARNING, canUpdateWithoutRestart, describeChange } from '../api/messages/describe-change.js';
import { fileEncodingWarnings } from '../api/messages/describe-files.js';
import { warnOfSecondWriters } from '../api/messages/driver-writers.js';
import type { AppReport } from '../api/reports.js';
import type { ReadAppOptions } from '../formats/marathon/read-app.js';
import { readAppOrPod } from '../formats/marathon/read-pod.js';
import { withoutShortPortLabels } from '../formats/marathon/short-forms.js';
import { isNativeDocument } from '../formats/native/parse-document.js';
import { readNativeDocument } from '../formats/native/read-document.js';
import type { AppSpec } from '../spec/app-spec.js';
import { warnOfUncoveredMounts } from '../spec/backup-coverage.js';
import { isDeepEqual } from '../spec/configuration.js';
import { APP_FIELDS, explicitExtensions } from '../spec/fields.js';
import { keepServicePorts } from '../spec/network/service-ports.js';
import { buildInstanceCountRequest, type InstanceCount, instanceCountOf } from '../spec/rules/instance-count.js';
import { isSpecErrors, type SpecErrors } from '../spec/spec-errors.js';
import type { PlannedApp, PlanState } from './plan-state.js';
import type { Definition } from './read-documents.js';

type Json = Definition['json'];

export function planApp(definition: Definition, state: PlanState): PlannedApp | SpecErrors {
  const report = state.app(definition.id);
  const before = report?.state === 'deleting' ? undefined : report;
  const { defaults, isService } = state;
  const options = { existing: before?.spec, defaults, isService, enforceRole: state.enforcesRole(definition.id) };
  const spec = isNativeDocument(definition.json)
    ? (readNativeDocument(definition.json, options) as AppSpec | SpecErrors)
    : readOlderFormat(definition.json, options);
  return isSpecErrors(spec) ? spec : compareApp(definition, spec, before);
}

export function compareApp(definition: Definition, spec: AppSpec, before: PlannedApp['before']): PlannedApp {
  const { hasChanges, text: summary } = describeChange(before, spec);
  const change = hasChanges ? changeOf(before, spec) : 'none';
  const restarts = change === 'retry' ? (before?.outdated ?? 0) > 0 : change === 'restart' && before?.wanted !== 0;
  const warnings = [...fileEncodingWarnings(before?.spec, spec), ...warnOfUncoveredMounts(spec, spec.backup)];
  warnings.push(...warnOfSecondWriters(spec));
  if (before?.spec.backup && !spec.backup) warnings.push(BACKUP_REMOVAL_WARNING);
  return { kind: 'app', definition, spec, before, change, restarts, summary, warnings };
}

function changeOf(before: AppReport | undefined, after: AppSpec): PlannedApp['change'] {
  if (before === undefined) return 'create';
  if (!canUpdateWithoutRestart(before.spec, after)) return 'restart';
  const { allAgents, autoscale, instances } = before.spec;
  if (!isDeepEqual(before.spec, { ...keepServicePorts(after, before.spec), allAgents, autoscale, instances }))
    return 'update';
  return instanceCountOf(before.spec) === instanceCountOf(after) && isDeepEqual(autoscale, after.autoscale)
    ? 'retry'
    : 'scale';
}

function readOlderFormat(written: Json, options: Omit<ReadAppOptions, 'isPartial'>) {
  const { existing } = options;
  const read = (json: Json) => withWrittenOnFailure(readAppOrPod(json, { ...options, isPartial: false }), json);
  if (existing === undefined) return read(written);
  // The API would keep the extensions that the document omits, but a document is the whole definition. Only the scaling
  // stays, unless the document has `instances`.
  const whole = {
    ...withExplicitCount(written, existing),
    ...explicitExtensions(APP_FIELDS, written),
    ...(written.instances === undefined && { autoscale: written.autoscale }),
  };
  // For an app deployed by an earlier release, add port labels only if the change replaces its tasks anyway.
  const withoutLabels = withoutShortPortLabels(whole);
  const unlabelled = withoutLabels && read(withoutLabels);
  const staysUnlabelled =
    unlabelled !== undefined && !isSpecErrors(unlabelled) && canUpdateWithoutRestart(existing, unlabelled);
  return staysUnlabelled ? unlabelled : read(whole);
}

/** Records that a document says `onFailure: none`, which Marathon's schema cannot tell from its default. */
function withWrittenOnFailure(spec: AppSpec | SpecErrors, { rollout }: Json): AppSpec | SpecErrors {
  if (isSpecErrors(spec) || spec.rollout?.onFailure !== 'none' || !isJsonObject(rollout) || !rollout.onFailure)
    return spec;
  return { ...spec, rollout: { ...spec.rollout, keepsFailedVersion: true } };
}

/** Keeps the current instance count if the document omits it, because it is often set manually or by an autoscaler. */
function withExplicitCount(json: Json, existing: AppSpec): Json {
  if (json.allAgents !== undefined) return json;
  const count = (json.instances as InstanceCount | undefined) ?? instanceCountOf(existing);
  return { ...json, ...buildInstanceCountRequest(count, existing) };
}
