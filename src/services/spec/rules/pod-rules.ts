/** Validates pods with the app rules, mapped to pod field paths, and with pod-specific rules. Pure. */

import { fieldsOf } from '../../../base/json-object.js';
import { MAX_APP_ID_LENGTH } from '../app-id.js';
import type { AppSpec } from '../app-spec.js';
import { isPrivatePort } from '../app-traits.js';
import { PRIVATE_NEEDS_SCOPE } from '../network/private-ports.js';
import { validateRoutes } from '../network/routes.js';
import { containerAsApp } from '../pod-as-app.js';
import type { PodCheck, PodCommand, PodContainer, PodEndpoint } from '../pod-spec.js';
import type { PodDraft } from '../schemas/drafts.js';
import type { FieldError, FieldPath } from '../spec-errors.js';
import { validateApp } from './app-rules.js';
import { validateResidentChange } from './resident-rules.js';
import { validateAppSecretsAndFiles } from './secret-rules.js';

/** Maps an app field to the path of the equivalent pod field. */
const IN_POD: Readonly<Record<string, FieldPath>> = {
  id: ['id'],
  role: ['role'],
  env: ['environment'],
  networks: ['networks'],
  rateLimits: ['rateLimits'],
  dependencies: ['dependencies'],
  instances: ['scaling', 'instances'],
  constraints: ['scheduling', 'placement', 'constraints'],
  acceptedResourceRoles: ['scheduling', 'placement', 'acceptedResourceRoles'],
  upgradeStrategy: ['scheduling', 'upgrade'],
  unreachableStrategy: ['scheduling', 'unreachableStrategy'],
};

const IN_CONTAINER: Readonly<Record<string, FieldPath>> = {
  cmd: ['exec', 'command', 'shell'],
  env: ['environment'],
  fetch: ['artifacts'],
  resourceLimits: ['resourceLimits'],
};

/** Directory names in the executor's sandbox, which persistent volumes may not use. */
const IN_SANDBOX: ReadonlySet<string> = new Set(['containers', 'tasks', 'volumes']);

/** Returns all validation errors. `app` is the converted `pod`, and `roles` are the roles that it may use. */
export function validatePod(pod: PodDraft, app: AppSpec, roles: readonly string[]): readonly FieldError[] {
  const ofContainers = pod.containers.flatMap((container, i) =>
    [
      ...withPodPaths(
        validateApp({ ...containerAsApp(app, container), constraints: [], dependencies: [] }, roles),
        IN_CONTAINER,
      ),
      ...validatePodContainer(container, pod, app),
    ].map((error) => ({ ...error, at: ['containers', i, ...error.at] })),
  );
  const ofApp = validateApp(app, roles);
  return [
    ...withPodPaths(ofApp, IN_POD),
    ...ofContainers,
    ...validatePodFields(pod),
    ...validateRoutes(app),
    ...(['scope', 'aliases'] as const)
      .filter((key) => pod[key] !== undefined)
      .map((key) => ({ at: [key], why: 'a pod cannot join a scope: deploy its containers as apps' })),
    ...(pod.containers.some(({ endpoints }) => endpoints.some(isPrivatePort))
      ? [{ at: ['containers'], why: PRIVATE_NEEDS_SCOPE }]
      : []),
    ...validateVolumes(pod),
    ...validateAppSecretsAndFiles(app),
    ...ofPersistent(ofApp, pod),
  ];
}

/** Validates an update of a pod with persistent volumes. A pod has `role` and `volumes` at its top level. */
export function validateResidentPodChange(app: AppSpec, before: AppSpec, isService = false): readonly FieldError[] {
  return validateResidentChange(app, before, isService).map(({ at, why }) => ({ at: at.slice(-1), why }));
}

/** Maps errors in the app's `container.volumes`, which has only persistent volumes, to the pod's `volumes`. */
function ofPersistent(errors: readonly FieldError[], { volumes }: PodDraft): FieldError[] {
  const targets = volumes.flatMap(({ persistent }, i) => (persistent === undefined ? [] : [i]));
  return errors.flatMap(({ at: [key, list, i, part = '', ...below], why }) => {
    const target = key === 'container' && list === 'volumes' ? targets[Number(i)] : undefined;
    return target === undefined
      ? []
      : { at: ['volumes', target, part === 'containerPath' ? 'name' : part, ...below], why };
  });
}

/**
 * Maps app error paths to pod paths. Unmapped errors are dropped: the pod rules cover them, or they cannot occur in a
 * pod.
 */
function withPodPaths(errors: readonly FieldError[], targets: Readonly<Record<string, FieldPath>>): FieldError[] {
  return errors.flatMap(({ at: [key = '', ...below], ...messages }) => {
    const target = targets[key];
    return target === undefined ? [] : [{ at: [...target, ...below], ...messages }];
  });
}

function* validatePodFields({ containers }: PodDraft): Iterable<FieldError> {
  const endpoints = containers.flatMap((container) => container.endpoints);
  if (hasDuplicates(containers.map(({ name }) => name)))
    yield { at: ['containers'], why: 'container names must be unique' };
  if (hasDuplicates(endpoints.map(({ name }) => name)))
    yield {
      at: [],
      why: 'endpoint names must be unique across all containers',
      native: 'port names must be unique across all containers',
    };
  if (hasDuplicates(endpoints.flatMap(({ containerPort }) => containerPort ?? [])))
    yield { at: [], why: 'container ports must be unique across all containers' };
  if (hasDuplicates(endpoints.flatMap(({ hostPort }) => hostPort || [])))
    yield { at: [], why: 'host ports must be unique across all containers' };
}

function* validateVolumes({ containers, volumes }: PodDraft): Iterable<FieldError> {
  if (hasDuplicates(volumes.map(({ name }) => name))) yield { at: ['volumes'], why: 'volume names must be unique' };
  const mounted = new Set(containers.flatMap(({ volumeMounts }) => volumeMounts.map(({ name }) => name)));
  for (const [i, { host, name, persistent, secret }] of volumes.entries()) {
    const at = ['volumes', i];
    if (!mounted.has(name)) yield { at, why: 'volume must be referenced by at least one container' };
    if (secret !== undefined && (host ?? persistent) !== undefined)
      yield { at, why: 'a secret volume cannot have "host" or "persistent"' };
    if (persistent !== undefined && host !== undefined)
      yield { at, why: 'a volume cannot have both "host" and "persistent"' };
    if (persistent !== undefined && IN_SANDBOX.has(name))
      yield {
        at: [...at, 'name'],
        why: "this name is reserved for a directory in the pod's sandbox: choose another name",
      };
  }
}

function* validatePodContainer(container: PodContainer, pod: PodDraft, app: AppSpec): Iterable<FieldError> {
  const { endpoints, exec, image, linuxInfo, name, resourceLimits, volumeMounts } = container;
  // The pod id and container name are both part of the task id, which is used as a directory name.
  if (app.id.length + name.length > MAX_APP_ID_LENGTH)
    yield {
      at: ['name'],
      why: `the pod id and the container name together must have at most ${MAX_APP_ID_LENGTH} characters`,
    };
  if (exec === undefined && image === undefined)
    yield { at: [], why: 'a container needs "exec", or an "image" with a command' };
  yield* validateCommand(exec?.command, ['exec', 'command']);
  if (resourceLimits !== undefined && pod.legacySharedCgroups === true)
    yield { at: ['resourceLimits'], why: 'resourceLimits cannot be defined if legacySharedCgroups is enabled' };
  if (fieldsOf(linuxInfo?.ipcInfo).mode === 'SHARE_PARENT')
    yield { at: ['linuxInfo', 'ipcInfo', 'mode'], why: 'must be PRIVATE: the containers of a pod cannot share IPC' };
  const { networks = [] } = pod;
  const joined = {
    names: new Set(networks.flatMap(({ mode, name }) => (mode === 'container' ? [name] : []))),
    isHost: networks.some(({ mode }) => mode === 'host'),
  };
  for (const [i, endpoint] of endpoints.entries()) yield* validateEndpoint(endpoint, joined, ['endpoints', i]);
  const volumeNames = new Set(pod.volumes.map((volume) => volume.name));
  for (const [i, mount] of volumeMounts.entries())
    if (!volumeNames.has(mount.name))
      yield { at: ['volumeMounts', i, 'name'], why: 'Referenced Volume in VolumeMount should exist' };
  for (const key of ['healthCheck', 'check'] as const) yield* validateCheck(container[key], container, [key]);
}

function* validateCommand(command: PodCommand | undefined, at: FieldPath): Iterable<FieldError> {
  if (command !== undefined && (command.shell === undefined) === (command.argv === undefined))
    yield { at, why: 'a command needs exactly one of "shell" and "argv"' };
}

function* validateEndpoint(
  endpoint: PodEndpoint,
  { isHost, names }: { readonly isHost: boolean; readonly names: ReadonlySet<string | undefined> },
  at: FieldPath,
): Iterable<FieldError> {
  const { containerPort, hostPort, networkNames = [], protocol } = endpoint;
  // As in Marathon, reject `containerPort` only if host networking is explicit rather than the default.
  if (containerPort !== undefined && isHost)
    yield { at: [...at, 'containerPort'], why: 'is not allowed when using host-mode networking' };
  if (containerPort === undefined && names.size > 0)
    yield {
      at: [...at, 'containerPort'],
      why: 'is required when using container-mode networking',
      native: 'on a CNI network, the ports of a pod need fixed numbers',
    };
  if (hasDuplicates(protocol))
    yield { at: [...at, 'protocol'], why: 'Duplicate protocols within the same endpoint are not allowed' };
  const unknown = networkNames.find((name) => !names.has(name));
  if (unknown !== undefined) yield { at: [...at, 'networkNames'], why: `the pod has no network "${unknown}"` };
  if (names.size > 1 && hostPort !== undefined && networkNames.length !== 1)
    yield { at, why: 'with several networks, a host port needs exactly one entry in "networkNames"' };
}

function* validateCheck(check: PodCheck | undefined, { endpoints }: PodContainer, at: FieldPath): Iterable<FieldError> {
  if (check === undefined) return;
  if ([check.http, check.tcp, check.exec].filter((kind) => kind !== undefined).length !== 1)
    yield { at, why: 'a check needs exactly one of "http", "tcp" and "exec"' };
  for (const kind of ['http', 'tcp'] as const) {
    const wanted = check[kind]?.endpoint;
    if (wanted !== undefined && !endpoints.some(({ name }) => name === wanted))
      yield { at: [...at, kind, 'endpoint'], why: `the container has no endpoint named "${wanted}"` };
  }
  yield* validateCommand(check.exec?.command, [...at, 'exec', 'command']);
  // Unlike Marathon, allow a 1 s timeout with a 1 s interval, because the only smaller timeout, 0, means no limit.
  const isShortest = check.timeoutSeconds === 1 && check.intervalSeconds === 1;
  if (check.timeoutSeconds >= check.intervalSeconds && !isShortest)
    yield {
      at: [...at, 'timeoutSeconds'],
      why: `must be less than "intervalSeconds", but is ${check.timeoutSeconds}`,
      native: `in a pod, "timeout" (${check.timeoutSeconds}s) must be less than "interval" (${check.intervalSeconds}s)`,
    };
}

function hasDuplicates(items: readonly unknown[]): boolean {
  return new Set(items).size < items.length;
}
