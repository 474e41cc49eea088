/**
 * Parses app JSON into the canonical `AppSpec`: converts deprecated fields, merges partial updates, fills in defaults
 * and validates. Pure.
 */

import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import { buildAccountDefaultsField, type CallerDefaults, effectiveDefaults } from './account-defaults.js';
import { absoluteId } from './app-id.js';
import { resolveAppRoles } from './app-roles.js';
import { type AppJson, appRequestSchema } from './app-schema.js';
import type { AppSpec } from './app-spec.js';
import { hasPersistentVolumes, isOnHostNetwork, UNCHECKED_SECONDS } from './app-traits.js';
import { completeApp } from './complete-app.js';
import { appWarnings } from './definition-warnings.js';
import { convertDeprecatedFields } from './deprecated-fields.js';
import { requestedImageSettings, validateImageLabels, withoutImageLabels } from './images/image-labels.js';
import {
  defaultUserFor,
  hasDockerSemantics,
  resolveImageSettings,
  validateImageSettings,
} from './images/image-semantics.js';
import { type InstanceCountOptions, requestsAllAgents, validateRequestedCount } from './instance-count.js';
import { validateApp } from './rules/app-rules.js';
import { validateResidentChange } from './rules/resident-rules.js';
import { validateAppSecretsAndFiles } from './rules/secret-rules.js';
import { parseWithSchema } from './schema.js';
import { withInheritedFiles } from './secrets/inherit-files.js';
import { type FieldError, SpecErrors } from './spec-errors.js';
import { withoutStatusKeys } from './status-keys.js';
import { keepStoredForm } from './stored-form.js';
import { type OnWarnings, unknownKeyWarnings } from './warnings.js';

export interface ReadAppOptions extends InstanceCountOptions {
  /** If true, omitted fields keep their current values instead of getting defaults. */
  readonly isPartial: boolean;
  /** The app id from the URL, which overrides the id in the JSON. */
  readonly id?: string | undefined;
  /** The group against which relative ids are resolved. Defaults to "/". */
  readonly base?: string | undefined;
  /** True if new apps must use the name of their top-level group as role. */
  readonly enforceRole?: boolean | undefined;
  readonly defaults?: CallerDefaults | undefined;
  readonly onWarnings?: OnWarnings | undefined;
}

export function readApp(json: unknown, options: ReadAppOptions): AppSpec | SpecErrors {
  const { existing, isPartial, base = '/', enforceRole = false } = options;
  const defaults = effectiveDefaults(options.defaults, existing);
  const read = parseWithSchema<AppJson>(appRequestSchema, json);
  if (isErrorList(read)) return new SpecErrors('type', read);
  const id = options.id ?? read.id ?? existing?.id;
  if (id === undefined) return new SpecErrors('type', [{ at: ['id'], why: 'is required' }]);
  const { app, errors } = convertDeprecatedFields(read);
  const isMerged = isPartial && existing !== undefined;
  const whole = isMerged ? { ...inheritedFields(app, existing), ...app } : app;
  const isResident = requestsPersistentVolumes(whole);
  const { role, roles } = resolveAppRoles(absoluteId(id, base), whole, {
    enforceRole,
    existing,
    isResident,
    accountRole: defaults.role,
  });
  const instances = requestsAllAgents(app, existing) ? 'all' : whole.instances;
  const complete = completeApp({ ...whole, instances }, { id: absoluteId(id, base), base, role });
  const image = resolveImageSettings(requestedImageSettings(app, app.labels), complete, existing, defaults);
  const keepsUser = isMerged && (app.user !== '' || existing.user === undefined) && !hasDockerSemantics(existing);
  const user = complete.user ?? (keepsUser ? undefined : defaultUserFor(image, defaults));
  const spec: AppSpec = {
    ...withInheritedFiles(complete, json, existing),
    ...image,
    labels: withoutImageLabels(complete.labels),
    ...(listsHostPortsOnly(complete, existing) && { listsHostPortsOnly: true }),
    user,
    ...buildAccountDefaultsField({ ...complete, ...image, user }, defaults, existing),
    rollout: resolveRolloutSpec(json, app, { existing, isChecked: complete.healthChecks.length > 0 }),
  };
  const all = [
    ...errors,
    ...validateRequestedCount(app, options),
    ...validateApp(spec, roles),
    ...validateAppSecretsAndFiles(spec),
    ...validateImageLabels(app.labels),
    ...validateImageSettings(app, spec, { at: [], parametersAt: ['container', 'docker', 'parameters'] }),
    ...(existing ? validateResidentChange(spec, existing) : []),
  ];
  if (all.length > 0) return new SpecErrors('rule', all);
  options.onWarnings?.([...unknownKeyWarnings(withoutStatusKeys(json as object), read), ...appWarnings(read, spec)]);
  return keepStoredForm(spec, existing);
}

function listsHostPortsOnly(spec: AppSpec, existing: AppSpec | undefined): boolean {
  const lacksHostPort = (app?: AppSpec) =>
    app?.container?.portMappings?.some(({ hostPort }) => hostPort === undefined) === true;
  return lacksHostPort(spec) && (!lacksHostPort(existing) || existing?.listsHostPortsOnly === true);
}

function isErrorList(read: AppJson | readonly FieldError[]): read is readonly FieldError[] {
  return Array.isArray(read);
}

/**
 * Returns the rollout settings. They change only if the request names `rollout`, because Marathon clients drop the
 * field in a read-modify-write.
 */
export function resolveRolloutSpec(
  json: unknown,
  { rollout }: Pick<AppJson, 'rollout'>,
  { existing, isChecked }: { readonly existing: AppSpec | undefined; readonly isChecked: boolean },
): AppSpec['rollout'] {
  if ((json as { rollout?: unknown }).rollout === null) return undefined;
  return rollout === undefined
    ? existing?.rollout
    : { ...rollout, minHealthySeconds: rollout.minHealthySeconds ?? (isChecked ? 0 : UNCHECKED_SECONDS) };
}

/**
 * Returns the fields that a partial update inherits. A new `cmd` or `args` replaces both, and port definitions survive
 * only on the host network. `withInheritedFiles` handles the files.
 */
function inheritedFields(given: AppJson, existing: AppSpec): AppJson {
  const { args, cmd, files: _, portDefinitions, ...others } = existing as unknown as AppJson;
  const isCommandGiven = given.cmd !== undefined || (given.args ?? []).length > 0;
  return {
    ...others,
    ...(requestsPersistentVolumes(given) && !hasPersistentVolumes(existing) ? resetStatelessSettings(existing) : {}),
    ...(isCommandGiven ? {} : { args, cmd }),
    ...(isOnHostNetwork(existing) && given.networks?.some(({ mode }) => mode !== 'host') !== true
      ? { portDefinitions }
      : {}),
  };
}

function requestsPersistentVolumes({ container }: AppJson): boolean {
  return container?.volumes.some(({ persistent }) => persistent !== undefined) === true;
}

/** Clears the inherited settings that are invalid with persistent volumes, so that they get the defaults of a resident app. */
function resetStatelessSettings({ role, upgradeStrategy }: AppSpec): Partial<AppJson> {
  return {
    unreachableStrategy: undefined,
    ...(role === DEFAULT_ROLE && { role: undefined }),
    ...(upgradeStrategy.maximumOverCapacity > 0 && { upgradeStrategy: undefined }),
  };
}
