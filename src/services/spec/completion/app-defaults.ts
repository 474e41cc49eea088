/** Fills in the defaults of an app that depend only on its draft. It loads no schemas. Pure. */
import { absoluteId } from '../app-id.js';
import type {
  AppContainer,
  AppNetwork,
  AppSpec,
  AppVolume,
  HealthCheck,
  PortDefinition,
  PortMapping,
  UpgradeStrategy,
} from '../app-spec.js';
import { isOnHostNetwork, isResidentApp, isSingleInstance } from '../app-traits.js';
import type { Constraint, ConstraintOperator, PersistentVolume } from '../common-spec.js';
import type { AppDraft, PersistentDraft, VolumeDraft } from '../schemas/drafts.js';
import { nonEmptyFiles } from '../secrets/file-map.js';

const HOST: readonly AppNetwork[] = [{ mode: 'host' }];
const ONE_PORT: readonly PortDefinition[] = [{ port: 0, protocol: 'tcp', name: 'default' }];
const ONE_MAPPING: PortMapping = { containerPort: 0, servicePort: 0, protocol: 'tcp', name: 'default' };

interface AppIdentity {
  /** Absolute app id. */
  readonly id: string;
  /** The group against which relative dependency ids are resolved. */
  readonly base: string;
  /** The default role. */
  readonly role: string;
  readonly isPod?: boolean | undefined;
}

export function withAppDefaults(app: AppDraft, { id, base, role, isPod = false }: AppIdentity): AppSpec {
  const { networks: given = [] } = app;
  const networks: readonly AppNetwork[] = given.length > 0 ? given : HOST;
  const isHost = isOnHostNetwork({ networks });
  const container = completeContainer(app, networks, isHost);
  const portDefinitions = isHost ? (app.portDefinitions ?? ONE_PORT) : [];
  const hasPorts = isHost ? portDefinitions.length > 0 : (container?.portMappings ?? []).length > 0;
  const sharedVolumes = app.sharedVolumes?.length ? app.sharedVolumes : undefined;
  const isResident = isResidentApp({ container, sharedVolumes });
  const isSingle = isSingleInstance({ labels: app.labels ?? {} });
  const isPinned = isResident || (container?.volumes.some((volume) => 'external' in volume) ?? false);
  return {
    id,
    cmd: app.cmd,
    args: (app.args ?? []).length > 0 ? app.args : undefined,
    ...(app.instances === 'all' ? { instances: 1, allAgents: true } : { instances: app.instances ?? 1 }),
    cpus: app.cpus ?? 1,
    mem: app.mem ?? 128,
    disk: app.disk ?? 0,
    gpus: app.gpus ?? 0,
    resourceLimits: app.resourceLimits,
    executor: app.executor === '//cmd' ? '' : (app.executor ?? ''),
    user: app.user || undefined,
    env: app.env ?? {},
    secrets: app.secrets ?? {},
    files: nonEmptyFiles(app.files),
    labels: app.labels ?? {},
    acceptedResourceRoles: app.acceptedResourceRoles,
    role: app.role ?? role,
    constraints: (app.constraints ?? []).map(normalizeConstraint),
    fetch: app.fetch ?? [],
    networks,
    portDefinitions,
    requirePorts: isHost && (app.requirePorts ?? false),
    container,
    ...(sharedVolumes && { sharedVolumes }),
    healthChecks: (app.healthChecks ?? []).map((check) => withPort(check, hasPorts)),
    check: app.check as AppSpec['check'],
    readinessChecks: app.readinessChecks ?? [],
    dependencies: (app.dependencies ?? []).map((dependency) => absoluteId(dependency, base)),
    backoffSeconds: app.backoffSeconds ?? 1,
    backoffFactor: app.backoffFactor ?? 1.15,
    maxLaunchDelaySeconds: app.maxLaunchDelaySeconds ?? 300,
    taskKillGracePeriodSeconds: app.taskKillGracePeriodSeconds,
    upgradeStrategy: app.upgradeStrategy ?? defaultStrategy(isPinned, isSingle),
    killSelection: app.killSelection ?? 'YOUNGEST_FIRST',
    unreachableStrategy:
      app.unreachableStrategy ??
      (isResident || (isSingle && !isPod) ? 'disabled' : { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 }),
    tty: app.tty,
  };
}

export function defaultStrategy(isPinned: boolean, isSingle: boolean): UpgradeStrategy {
  if (isSingle) return { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
  if (isPinned) return { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 };
  return { minimumHealthCapacity: 1, maximumOverCapacity: 1 };
}

/** Normalizes a constraint's operator to upper case. It is validated later. */
export function normalizeConstraint([field = '', operator = '', value]: readonly string[]): Constraint {
  const known = operator.toUpperCase() as ConstraintOperator;
  return value === undefined ? [field, known] : [field, known, value];
}

/** Defaults a check to the first port. COMMAND checks drop the port that old clients send. */
function withPort({ port, portIndex, ...check }: HealthCheck, hasPorts: boolean): HealthCheck {
  if (check.protocol === 'COMMAND') return check;
  if (port !== undefined) return { ...check, port, portIndex };
  return { ...check, portIndex: portIndex ?? (hasPorts ? 0 : undefined) };
}

/** Completes the container. An app that is not on the host network always gets one. */
function completeContainer(
  { container, portDefinitions }: AppDraft,
  networks: readonly AppNetwork[],
  isHost: boolean,
): AppContainer | undefined {
  if (container === undefined && isHost) return undefined;
  const { type, docker, volumes, portMappings, linuxInfo } = container ?? { type: 'MESOS' as const, volumes: [] };
  return {
    type,
    docker,
    volumes: volumes.map(completeAppVolume),
    portMappings: isHost ? undefined : mappingsOf(portMappings, (portDefinitions ?? []).length, networks),
    linuxInfo,
  };
}

/**
 * Returns the port mappings, with at least one per legacy port definition. On a bridge network, each gets a host port.
 */
function mappingsOf(
  given: readonly PortMapping[] | undefined,
  ports: number,
  networks: readonly AppNetwork[],
): PortMapping[] {
  const { name: _name, ...unnamed } = ONE_MAPPING;
  const mappings = [...(given ?? [ONE_MAPPING])];
  while (mappings.length < ports) mappings.push(unnamed);
  const isBridge = networks.some(({ mode }) => mode === 'container/bridge');
  return mappings.map((mapping) => (isBridge ? { ...mapping, hostPort: mapping.hostPort ?? 0 } : mapping));
}

export function completePersistentVolume(given: PersistentDraft): PersistentVolume {
  const type = given.type ?? (given.profileName === undefined ? 'root' : 'mount');
  return { ...given, type, constraints: (given.constraints ?? []).map(normalizeConstraint) };
}

export function completeAppVolume({
  containerPath,
  mode = 'RW',
  hostPath,
  persistent,
  external,
  secret,
}: VolumeDraft): AppVolume {
  if (persistent !== undefined) return { containerPath, mode, persistent: completePersistentVolume(persistent) };
  if (external !== undefined)
    return {
      containerPath,
      mode,
      external: { ...external, options: external.options as Readonly<Record<string, string>> },
    };
  if (secret !== undefined) return { containerPath, secret };
  return { containerPath, mode, hostPath: hostPath ?? '' };
}
