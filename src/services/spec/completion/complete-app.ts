/** Turns the draft of an app or pod into the definition to store, or returns all its errors. Every format ends here. Pure. */

import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import {
  buildAccountDefaultsField,
  type CallerDefaults,
  defaultsInRole,
  effectiveDefaults,
} from '../account-defaults.js';
import { absoluteId, segmentsOf } from '../app-id.js';
import type { AppNetwork, AppSpec } from '../app-spec.js';
import { hasPersistentVolumes, isOnHostNetwork, persistentVolumesOf, UNCHECKED_SECONDS } from '../app-traits.js';
import { validateBackupExclusions } from '../backup-coverage.js';
import { APP_FIELDS, hiddenFieldsOf } from '../fields.js';
import { requestedImageSettings, validateImageLabels, withoutImageLabels } from '../images/image-labels.js';
import { defaultUserFor, resolveImageSettings, validateImageSettings } from '../images/image-semantics.js';
import { selectProtection } from '../mounts.js';
import { validatePrivatePorts } from '../network/private-ports.js';
import { normalizeRoute, validateRoutes } from '../network/routes.js';
import { validateScope, withScopeNetwork, withTeamNetwork } from '../network/scope.js';
import { volumeClassOf } from '../network-volumes.js';
import { podAsApp } from '../pod-as-app.js';
import { DEFAULT_EXECUTOR_RESOURCES, type PodContainer } from '../pod-spec.js';
import { validateApp } from '../rules/app-rules.js';
import { withAutoscaledCount } from '../rules/autoscale-rules.js';
import { validatePod, validateResidentPodChange } from '../rules/pod-rules.js';
import { DEFAULT_RESIDENT_ROLE, validateResidentChange } from '../rules/resident-rules.js';
import { validateAppSecretsAndFiles } from '../rules/secret-rules.js';
import { validateAppSharedVolumes } from '../rules/shared-volume-rules.js';
import { validateRanges } from '../schemas/draft-ranges.js';
import type { AppDraft, PodDraft } from '../schemas/drafts.js';
import { nonEmptyFiles } from '../secrets/file-map.js';
import { type FieldError, SpecErrors } from '../spec-errors.js';
import { completePersistentVolume, withAppDefaults } from './app-defaults.js';
import { keepStoredForm } from './stored-form.js';

export interface CompletionOptions {
  /** The current definition, if the app exists. */
  readonly existing?: AppSpec | undefined;
  /** The group against which relative ids are resolved. Defaults to "/". */
  readonly base?: string | undefined;
  /** True if new apps must use the name of their top-level group as role. */
  readonly enforceRole?: boolean | undefined;
  /** True for the service of a project, which may gain and drop volumes while it runs. */
  readonly isService?: boolean | undefined;
  readonly defaults?: CallerDefaults | undefined;
}

interface DraftOptions extends CompletionOptions {
  /** The errors that the format has found, which are reported first. */
  readonly errors?: readonly FieldError[];
  /** True if an app without `user` does not get the account's default. */
  readonly keepsUser?: boolean;
}

export function completeApp(name: string, draft: AppDraft, options: DraftOptions): AppSpec | SpecErrors {
  const outOfRange = validateRanges('app', draft);
  if (outOfRange) return outOfRange;
  const { base = '/', existing, keepsUser } = options;
  const id = absoluteId(name, base);
  const { defaults, role, roles } = resolveRoles(id, draft, options);
  const networked = draft.scope === undefined ? withTeamNetwork(draft, defaults) : withScopeNetwork(draft);
  const app = withAppDefaults(networked, { id, base, role });
  const image = resolveImageSettings(requestedImageSettings(draft, draft.labels), app, existing, defaults);
  const user = app.user ?? (keepsUser ? undefined : defaultUserFor(image, defaults));
  const spec: AppSpec = {
    ...app,
    ...image,
    labels: withoutImageLabels(app.labels),
    ...(listsHostPortsOnly(app, existing) && { listsHostPortsOnly: true }),
    user,
    ...buildAccountDefaultsField({ ...app, ...image, user }, defaults, existing),
    ...completeHiddenFields(draft, app, existing),
  };
  return finish(spec, options, [
    ...validateApp(spec, roles),
    ...validateAppSecretsAndFiles(spec),
    ...validateRoutes(spec),
    ...validateScope(spec),
    ...validateBackup(spec, existing),
    ...validatePrivatePorts(spec),
    ...validateAppSharedVolumes(spec),
    ...validateImageLabels(draft.labels),
    ...validateImageSettings(draft, spec, { at: [], parametersAt: ['container', 'docker', 'parameters'] }),
    ...(existing ? validateResidentChange(spec, existing, options.isService) : []),
  ]);
}

export function completePod(name: string, pod: PodDraft, options: DraftOptions): AppSpec | SpecErrors {
  const outOfRange = validateRanges('pod', pod);
  if (outOfRange) return outOfRange;
  const { existing } = options;
  const id = absoluteId(name);
  const keys = appKeysOf(pod);
  const { defaults, role, roles } = resolveRoles(id, keys, options);
  const user = pod.user ?? (pod.containers.some((own) => own.user === undefined) ? defaults.user : undefined);
  const app = withAppDefaults({ ...withTeamNetwork(keys, defaults), user }, { id, base: '/', role, isPod: true });
  const { executorResources = DEFAULT_EXECUTOR_RESOURCES, legacySharedCgroups } = pod;
  const volumes = pod.volumes.map(({ persistent, ...volume }) =>
    persistent === undefined ? volume : { ...volume, persistent: completePersistentVolume(persistent) },
  );
  const containers = pod.containers.map((own) =>
    withHostPorts({ ...own, files: nonEmptyFiles(own.files) }, app.networks),
  );
  const whole = podAsApp(app, { containers, volumes, executorResources, legacySharedCgroups });
  const spec = {
    ...whole,
    ...buildAccountDefaultsField(whole, defaults, existing),
    ...completeHiddenFields(pod, whole, existing),
  };
  return finish(spec, options, [
    ...validatePod(pod, spec, roles),
    ...(existing ? validateResidentPodChange(spec, existing, options.isService) : []),
  ]);
}

export function validateSameKind(isPod: boolean, existing: AppSpec | undefined): SpecErrors | undefined {
  if (existing === undefined || isPod === (existing.pod !== undefined)) return undefined;
  const why = `${existing.id} is ${isPod ? 'an app' : 'a pod'}: delete it first, or choose another id`;
  return new SpecErrors('rule', [{ at: ['id'], why }]);
}

function finish(spec: AppSpec, { errors = [], existing }: DraftOptions, ofRules: readonly FieldError[]) {
  if (errors.length + ofRules.length > 0) return new SpecErrors('rule', [...errors, ...ofRules]);
  return keepStoredForm(withAutoscaledCount(spec, existing), existing);
}

/** Returns the hidden fields in their stored form. Those that are not named here are stored as the draft has them. */
function completeHiddenFields(draft: AppDraft, app: AppSpec, existing: AppSpec | undefined) {
  const { files, healthChecks, sharedVolumes } = app;
  const { aliases = [], restart, rollout, routes = [] } = draft;
  const minHealthySeconds = rollout?.minHealthySeconds ?? (healthChecks.length > 0 ? 0 : UNCHECKED_SECONDS);
  return hiddenFieldsOf(APP_FIELDS, {
    ...{ ...draft, files, sharedVolumes },
    aliases: aliases.length === 0 ? undefined : [...new Set(aliases.map((alias) => alias.toLowerCase()))],
    routes: routes.length === 0 ? undefined : routes.map(normalizeRoute),
    // A request of Marathon inherits the keys of volumes that it may have removed.
    volumeProtection: selectProtection(app, draft.volumeProtection),
    volumeClasses: selectClasses(draft, app, existing),
    restart: restart === 'always' ? undefined : restart,
    rollout: rollout && { ...rollout, minHealthySeconds },
  });
}

/**
 * Returns the draft's classes for the volumes that the app has. A Marathon client cannot state a class, so a volume that
 * it renames keeps the inherited one instead of becoming local.
 */
function selectClasses(draft: AppDraft, app: AppSpec, existing: AppSpec | undefined): AppSpec['volumeClasses'] {
  if (draft.volumeClasses === undefined) return undefined;
  const namesOf = (spec?: AppSpec) => persistentVolumesOf(spec ?? {}).map(({ containerPath }) => containerPath);
  const [names, former] = [namesOf(app), namesOf(existing)];
  const removed = former.filter((name) => !names.includes(name));
  const entries = names.flatMap((name) => {
    const formerName = (former.includes(name) ? undefined : removed.shift()) ?? name;
    const className = volumeClassOf(draft, name) ?? volumeClassOf(draft, formerName);
    return className === undefined ? [] : [[name, className] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/**
 * Returns the app's role, the caller's defaults in it, and the allowed roles. Any role is allowed unless the group
 * enforces one, because definitions from another Marathon may use whatever role its flags set.
 */
function resolveRoles(id: string, draft: AppDraft, { defaults, enforceRole, existing }: CompletionOptions) {
  const ofAccount = effectiveDefaults(defaults, existing, draft.role);
  const [top, ...below] = segmentsOf(id);
  const enforced = enforceRole && below.length > 0 ? top : undefined;
  // Volumes need a reservable role that never changes. Definitions from before Marathon 1.9 have no `role`, and specify
  // it only in the accepted resource roles.
  const candidates =
    requestsPersistentVolumes(draft) || draft.sharedVolumes?.length
      ? [existing?.role, enforced, ofAccount.role, DEFAULT_RESIDENT_ROLE]
      : [enforced, ...(draft.acceptedResourceRoles ?? []), ofAccount.role];
  const role = draft.role ?? candidates.find((name) => name !== undefined && name !== DEFAULT_ROLE) ?? DEFAULT_ROLE;
  const roles = enforced === undefined ? [role] : [...new Set([enforced, existing?.role ?? enforced])];
  return { role, roles, defaults: defaultsInRole(ofAccount, role) };
}

function listsHostPortsOnly(spec: AppSpec, existing: AppSpec | undefined): boolean {
  const lacksHostPort = (app?: AppSpec) =>
    app?.container?.portMappings?.some(({ hostPort }) => hostPort === undefined) === true;
  return lacksHostPort(spec) && (!lacksHostPort(existing) || existing?.listsHostPortsOnly === true);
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

export function requestsPersistentVolumes({ container }: AppDraft): boolean {
  return container?.volumes.some(({ persistent }) => persistent !== undefined) === true;
}

function appKeysOf(pod: PodDraft): AppDraft {
  const { backoff, killSelection, placement, unreachableStrategy, upgrade } = pod.scheduling ?? {};
  const { acceptedResourceRoles = [], constraints = [] } = placement ?? {};
  const volumes = pod.volumes.flatMap(({ name, persistent }) =>
    persistent ? { containerPath: name, persistent } : [],
  );
  return {
    ...pod,
    container: volumes.length === 0 ? undefined : { type: 'MESOS', volumes },
    env: pod.environment,
    backoffSeconds: backoff?.backoff,
    backoffFactor: backoff?.backoffFactor,
    maxLaunchDelaySeconds: backoff?.maxLaunchDelay,
    upgradeStrategy: upgrade,
    constraints: constraints.map(({ fieldName, operator, value }) =>
      value === undefined ? [fieldName, operator] : [fieldName, operator, value],
    ),
    acceptedResourceRoles: acceptedResourceRoles.length === 0 ? undefined : acceptedResourceRoles,
    killSelection,
    unreachableStrategy,
  };
}

/** Gives every endpoint a host port, unless the pod is on a named container network. */
function withHostPorts(container: PodContainer, networks: readonly AppNetwork[]): PodContainer {
  if (networks.some(({ mode }) => mode === 'container')) return container;
  const endpoints = container.endpoints.map((one) => ({ ...one, hostPort: one.hostPort ?? 0 }));
  if (!isOnHostNetwork({ networks })) return { ...container, endpoints };
  return { ...container, endpoints: endpoints.map(({ containerPort: _, ...endpoint }) => endpoint) };
}
