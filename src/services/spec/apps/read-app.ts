/**
 * Parses app JSON into the canonical `AppSpec`: converts deprecated fields, merges partial updates, fills in defaults
 * and validates. Pure.
 */

import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import {
  buildAccountDefaultsField,
  type CallerDefaults,
  defaultsInRole,
  effectiveDefaults,
} from '../account-defaults.js';
import { absoluteId } from '../app-id.js';
import type { AppSpec } from '../app-spec.js';
import { hasDockerSemantics, hasPersistentVolumes, isOnHostNetwork, UNCHECKED_SECONDS } from '../app-traits.js';
import { validateBackupExclusions } from '../backup-coverage.js';
import { isDeepEqual } from '../configuration.js';
import { requestedImageSettings, validateImageLabels, withoutImageLabels } from '../images/image-labels.js';
import { defaultUserFor, resolveImageSettings, validateImageSettings } from '../images/image-semantics.js';
import { validatePrivatePorts } from '../network/private-ports.js';
import { normalizeRoute, validateRoutes } from '../network/routes.js';
import { validateScope, withScopeNetwork, withTeamNetwork } from '../network/scope.js';
import { validateApp } from '../rules/app-rules.js';
import { validateScaleRequest, withAutoscaledCount } from '../rules/autoscale-rules.js';
import { appWarnings } from '../rules/definition-warnings.js';
import { type InstanceCountOptions, requestsAllAgents, validateRequestedCount } from '../rules/instance-count.js';
import { validateResidentChange } from '../rules/resident-rules.js';
import { validateAppSecretsAndFiles } from '../rules/secret-rules.js';
import { validateAppSharedVolumes } from '../rules/shared-volume-rules.js';
import { type AppJson, appRequestSchema } from '../schemas/app-schema.js';
import { parseWithSchema } from '../schemas/schema.js';
import { withInheritedFiles } from '../secrets/inherit-files.js';
import { type FieldError, SpecErrors } from '../spec-errors.js';
import { type OnWarnings, unknownKeyWarnings } from '../warnings.js';
import { resolveAppRoles } from './app-roles.js';
import { completeApp } from './complete-app.js';
import { inheritSharedVolumes } from './compose-volumes.js';
import { convertDeprecatedFields } from './deprecated-fields.js';
import { withoutStatusKeys } from './status-keys.js';
import { keepStoredForm } from './stored-form.js';

export interface ReadAppOptions extends InstanceCountOptions {
  /** If true, omitted fields keep their current values instead of getting defaults. */
  readonly isPartial: boolean;
  /** The app id from the URL, which overrides the id in the JSON. */
  readonly id?: string | undefined;
  /** The group against which relative ids are resolved. Defaults to "/". */
  readonly base?: string | undefined;
  /** True if new apps must use the name of their top-level group as role. */
  readonly enforceRole?: boolean | undefined;
  /** True for the service of a project, which may gain and drop volumes while it runs. */
  readonly isService?: boolean | undefined;
  readonly defaults?: CallerDefaults | undefined;
  readonly onWarnings?: OnWarnings | undefined;
}

export function readApp(json: unknown, options: ReadAppOptions): AppSpec | SpecErrors {
  const { existing, isPartial, base = '/', enforceRole = false } = options;
  const ofAccount = effectiveDefaults(options.defaults, existing);
  const read = parseWithSchema<AppJson>(appRequestSchema, json);
  if (isErrorList(read)) return new SpecErrors('type', read);
  const id = options.id ?? read.id ?? existing?.id;
  if (id === undefined) return new SpecErrors('type', [{ at: ['id'], why: 'is required' }]);
  const { app, errors } = convertDeprecatedFields(read);
  const isMerged = isPartial && existing !== undefined;
  // Keep the stored shared volumes unless the request changes the key, because Marathon clients never see it.
  const { sharedVolumes } = json as AppJson;
  const shared =
    sharedVolumes === undefined || isDeepEqual(sharedVolumes, existing?.sharedVolumes)
      ? inheritSharedVolumes(app, existing)
      : { fields: { sharedVolumes: app.sharedVolumes }, warnings: [] };
  const merged = { ...(isMerged && inheritedFields(app, existing)), ...app, ...shared.fields };
  const names = resolveScope(json, app, existing);
  const whole = names.scope === undefined ? merged : withScopeNetwork(merged, app.networks);
  const isResident = requestsPersistentVolumes(whole) || Boolean(whole.sharedVolumes?.length);
  const { role, roles } = resolveAppRoles(absoluteId(id, base), whole, {
    enforceRole,
    existing,
    isResident,
    accountRole: ofAccount.role,
  });
  const defaults = defaultsInRole(ofAccount, whole.role ?? role);
  const instances = requestsAllAgents(app, existing) ? 'all' : whole.instances;
  const complete = completeApp(
    { ...withTeamNetwork(whole, defaults), instances },
    { id: absoluteId(id, base), base, role },
  );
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
    ...names,
    ...resolveRoutes(json, app, existing),
    ...resolveBackup(json, app, existing),
    ...resolveScheduling(json, app, existing),
    rollout: resolveRolloutSpec(json, app, { existing, isChecked: complete.healthChecks.length > 0 }),
  };
  const all = [
    ...errors,
    ...validateRequestedCount(app, options),
    ...validateScaleRequest(json as object, existing),
    ...validateApp(spec, roles),
    ...validateAppSecretsAndFiles(spec),
    ...validateRoutes(spec),
    ...validateScope(spec),
    ...validateBackup(spec, existing),
    ...validatePrivatePorts(spec),
    ...validateAppSharedVolumes(spec),
    ...validateImageLabels(app.labels),
    ...validateImageSettings(app, spec, { at: [], parametersAt: ['container', 'docker', 'parameters'] }),
    ...(existing ? validateResidentChange(spec, existing, options.isService) : []),
  ];
  if (all.length > 0) return new SpecErrors('rule', all);
  options.onWarnings?.([
    ...unknownKeyWarnings(withoutStatusKeys(json as object), read),
    ...appWarnings(read, spec),
    ...shared.warnings,
  ]);
  return keepStoredForm(withAutoscaledCount(spec, existing), existing);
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

/** Returns the routes. Like `rollout`, they change only if the request names them, and null removes them. */
export function resolveRoutes(
  json: unknown,
  app: Pick<AppJson, 'routes'>,
  existing: AppSpec | undefined,
): Pick<AppSpec, 'routes'> {
  const routes = (json as AppJson).routes === undefined ? existing?.routes : app.routes?.map(normalizeRoute);
  return routes?.length ? { routes } : {};
}

function resolveBackup(json: unknown, app: AppJson, existing: AppSpec | undefined): Pick<AppSpec, 'backup'> {
  const backup = (json as AppJson).backup === undefined ? existing?.backup : app.backup;
  return backup ? { backup } : {};
}

function* validateBackup(spec: AppSpec, existing: AppSpec | undefined): Iterable<FieldError> {
  // Check only changed exclusions, because a rollback can remove the mount that a stored one names.
  if (spec.backup?.exclude?.join() !== existing?.backup?.exclude?.join())
    yield* validateBackupExclusions([spec], spec.backup);
  // Skip the check if the stored app already has `backup` without volumes. A rollback can cause that, and it must not
  // block later changes.
  if (existing?.backup !== undefined && !hasPersistentVolumes(existing)) return;
  if (spec.backup !== undefined && !hasPersistentVolumes(spec))
    yield {
      at: ['backup'],
      why: 'only persistent volumes are backed up: add a volume with a size, or remove this key',
    };
}

/**
 * Returns the priority, the restart policy and the autoscaling range. An omitted key keeps its stored value, except
 * that `instances: all` drops the stored range.
 */
export function resolveScheduling(
  json: unknown,
  app: Pick<AppJson, 'autoscale' | 'instances' | 'priority' | 'restart'>,
  existing: AppSpec | undefined,
): Pick<AppSpec, 'autoscale' | 'priority' | 'restart'> {
  const priority = (json as AppJson).priority === undefined ? existing?.priority : app.priority;
  const restart = (json as AppJson).restart === undefined ? existing?.restart : app.restart;
  const keepsRange = (json as AppJson).autoscale === undefined && app.instances !== 'all';
  const autoscale = keepsRange ? existing?.autoscale : app.autoscale;
  return {
    ...(autoscale && { autoscale }),
    ...(priority && { priority }),
    ...(restart && restart !== 'always' && { restart }),
  };
}

/** Returns the scope and the aliases, by the same rule. An app that leaves its scope loses its aliases. */
function resolveScope(json: unknown, app: AppJson, existing: AppSpec | undefined): Pick<AppSpec, 'aliases' | 'scope'> {
  const sent = json as AppJson;
  const scope = sent.scope === undefined ? existing?.scope : app.scope;
  const given = sent.aliases === undefined && scope !== undefined ? existing?.aliases : app.aliases;
  const aliases = [...new Set(given?.map((alias) => alias.toLowerCase()))];
  return { ...(scope && { scope }), ...(aliases.length > 0 && { aliases }) };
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
