/** Decides what `app deploy` sends for one app of a file, given the app as it is now. Pure. */

import { MesoError } from '../../base/error.js';
import { readAppOrPod } from '../../services/api/definition-formats.js';
import { withoutShortPortLabels } from '../../services/api/definition-rules.js';
import {
  type AccountDefaults,
  type AppSpec,
  buildInstanceCountRequest,
  hasFiles,
  type InstanceCount,
  instanceCountOf,
  isSpecErrors,
} from '../../services/api/definitions.js';
import { canUpdateWithoutRestart, describeChange } from '../../services/api/messages/describe-change.js';
import type { AppReport } from '../../services/api/reports.js';
import { appDisplayName } from '../fields/services/app-name.js';
import type { DefinitionWithFile, LocatedDefinition } from './parse-definitions.js';

export interface AppDeployPlan {
  readonly id: string;
  readonly json: object;
  readonly before: AppReport | undefined;
  readonly spec: AppSpec;
  readonly locate: LocatedDefinition['locate'];
  readonly text: string;
  readonly hasChanges: boolean;
}

/** Plans the deployment of one app. Throws BAD_INPUT if the definition is not a valid update of the existing app. */
export function planAppDeploy(
  { definition, file }: DefinitionWithFile,
  reports: ReadonlyMap<string, AppReport>,
  defaults?: AccountDefaults,
  enforceRole = false,
): AppDeployPlan {
  const { id, json, locate } = definition;
  const report = reports.get(id);
  const before = report?.state === 'deleting' ? undefined : report;
  const withInstances = before === undefined ? json : withExplicitCount(json, before.spec);
  // The API keeps these keys if a request omits them, but a file is the whole definition.
  const retained = (['priority', 'rollout', 'routes', 'scope', 'aliases'] as const).filter(
    (key) => before?.spec[key] !== undefined,
  );
  const whole = {
    ...withInstances,
    ...Object.fromEntries(retained.map((key) => [key, json[key] ?? null])),
    ...(before !== undefined && hasFiles(before.spec) && { files: json.files ?? null }),
  };
  const read = (fields: typeof json): AppSpec => {
    const spec = readAppOrPod(fields, { existing: before?.spec, isPartial: false, defaults, enforceRole });
    if (!isSpecErrors(spec)) return spec;
    const why = spec.details.map(({ errors, path }) => `${path}: ${errors.join('; ')}`).join('\n');
    throw new MesoError('BAD_INPUT', `${file}: ${appDisplayName(id)}: ${why}`);
  };
  // For an app deployed by an earlier release, add port labels only if the change replaces its tasks anyway.
  const unlabelled = withoutShortPortLabels(whole);
  const staysUnlabelled =
    before !== undefined && unlabelled !== undefined && canUpdateWithoutRestart(before.spec, read(unlabelled));
  const sent = staysUnlabelled ? unlabelled : whole;
  const spec = read(sent);
  return { id, json: sent, before, spec, locate, ...describeChange(before, spec) };
}

/** Keeps the current instance count if the file omits it, because it is often set manually or by an autoscaler. */
function withExplicitCount(
  json: Readonly<Record<string, unknown>>,
  existing: AppSpec,
): Readonly<Record<string, unknown>> {
  if (json.allAgents !== undefined) return json;
  const count = (json.instances as InstanceCount | undefined) ?? instanceCountOf(existing);
  return { ...json, ...buildInstanceCountRequest(count, existing) };
}
