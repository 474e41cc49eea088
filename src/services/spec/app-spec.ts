/**
 * What runs as a service, as Marathon writes it: names and units are those of its JSON. Here every default is filled in and every old key
 * has become its new one, so nobody behind `spec/` asks whether a key is there that has a default.
 *
 * Seconds are numbers, sizes are MB.
 */
import type { AccountDefaults } from './account-defaults.js';
import type { PodSpec } from './pod-spec.js';

/** How the image of an app or job runs (`image-semantics.ts`). Marathon's and Metronome's responses have neither key. */
export interface ImageSettings {
  /** Undefined means Mesos semantics, which every definition of an earlier release has. */
  readonly imageSemantics?: 'docker' | undefined;
  /** With Docker semantics, the authorized user of the host. `user` is then a user of the image. */
  readonly hostUser?: string | undefined;
}

export interface AppSpec extends ImageSettings {
  /** Absolute: "/shop/web". */
  readonly id: string;
  readonly cmd?: string | undefined;
  readonly args?: readonly string[] | undefined;
  readonly instances: number;
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
  readonly resourceLimits?: ResourceLimits | undefined;
  /** "": none of its own. */
  readonly executor: string;
  readonly user?: string | undefined;
  readonly env: Readonly<Record<string, string | SecretReference>>;
  readonly secrets: Readonly<Record<string, { readonly source: string }>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly acceptedResourceRoles?: readonly string[] | undefined;
  readonly role: string;
  /** The role and the user that came from the defaults of a bound account. They also apply to later definitions that name none. */
  readonly accountDefaults?: AccountDefaults | undefined;
  readonly constraints: readonly Constraint[];
  readonly fetch: readonly FetchUri[];
  readonly networks: readonly AppNetwork[];
  /** On the agent's own network. `port`: the service port, 0 until one is given; with `requirePorts` that of the agent, too. */
  readonly portDefinitions: readonly PortDefinition[];
  readonly requirePorts: boolean;
  /**
   * `$PORT` and `$PORTS` omit the mappings without a host port, as in Marathon. It is set only on apps that have such mappings. Apps of earlier
   * releases lack it, because their commands may listen on `$PORT`.
   */
  readonly listsHostPortsOnly?: true | undefined;
  readonly container?: AppContainer | undefined;
  readonly healthChecks: readonly HealthCheck[];
  readonly check?: AppCheck | undefined;
  readonly readinessChecks: readonly ReadinessCheck[];
  /** Absolute ids of apps and groups. */
  readonly dependencies: readonly string[];
  readonly backoffSeconds: number;
  readonly backoffFactor: number;
  readonly maxLaunchDelaySeconds: number;
  readonly taskKillGracePeriodSeconds?: number | undefined;
  readonly upgradeStrategy: UpgradeStrategy;
  readonly killSelection: 'YOUNGEST_FIRST' | 'OLDEST_FIRST';
  readonly unreachableStrategy: 'disabled' | UnreachableStrategy;
  readonly tty?: boolean | undefined;
  /** Ours: no JSON of Marathon has it. */
  readonly rollout?: RolloutSpec | undefined;
  /** It is a pod: each instance has a task for each of these containers, and the keys above say what they need together (`pod-as-app.ts`). */
  readonly pod?: PodSpec | undefined;
}

export interface ResourceLimits {
  readonly cpus?: number | 'unlimited' | undefined;
  readonly mem?: number | 'unlimited' | undefined;
}

export interface SecretReference {
  readonly secret: string;
}

export type ConstraintOperator = 'UNIQUE' | 'CLUSTER' | 'GROUP_BY' | 'MAX_PER' | 'LIKE' | 'UNLIKE' | 'IS';
export type Constraint = readonly [field: string, operator: ConstraintOperator, value?: string];

export interface FetchUri {
  readonly uri: string;
  readonly extract: boolean;
  readonly executable: boolean;
  readonly cache: boolean;
  readonly destPath?: string | undefined;
}

export interface AppNetwork {
  readonly mode: 'host' | 'container/bridge' | 'container';
  readonly name?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

export interface PortDefinition {
  readonly port: number;
  readonly protocol: 'tcp' | 'udp' | 'udp,tcp';
  readonly name?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

export interface PortMapping {
  /** 0: the same number as on the agent. */
  readonly containerPort: number;
  /** 0: any; undefined: none on the agent. */
  readonly hostPort?: number | undefined;
  readonly servicePort: number;
  readonly protocol: 'tcp' | 'udp' | 'udp,tcp';
  readonly name?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly networkNames?: readonly string[] | undefined;
}

export interface AppContainer {
  readonly type: 'DOCKER' | 'MESOS';
  readonly docker?: DockerImage | undefined;
  readonly volumes: readonly AppVolume[];
  readonly portMappings?: readonly PortMapping[] | undefined;
  readonly linuxInfo?: Readonly<Record<string, unknown>> | undefined;
}

export interface DockerImage {
  readonly image: string;
  readonly forcePullImage: boolean;
  readonly privileged: boolean;
  readonly parameters: readonly { readonly key: string; readonly value: string }[];
  readonly pullConfig?: SecretReference | undefined;
}

export type AppVolume =
  | { readonly containerPath: string; readonly hostPath: string; readonly mode: 'RO' | 'RW' }
  | { readonly containerPath: string; readonly mode: 'RO' | 'RW'; readonly persistent: PersistentVolume }
  | { readonly containerPath: string; readonly mode: 'RO' | 'RW'; readonly external: ExternalVolume }
  | { readonly containerPath: string; readonly secret: string };

export interface PersistentVolume {
  readonly size: number;
  readonly type: 'root' | 'path' | 'mount';
  readonly maxSize?: number | undefined;
  readonly profileName?: string | undefined;
  readonly constraints: readonly Constraint[];
}

export interface ExternalVolume {
  readonly name: string;
  readonly provider: string;
  readonly size?: number | undefined;
  readonly shared?: boolean | undefined;
  readonly options: Readonly<Record<string, string>>;
}

export type HealthProtocol = 'HTTP' | 'HTTPS' | 'TCP' | 'COMMAND' | 'MESOS_HTTP' | 'MESOS_HTTPS' | 'MESOS_TCP';

export interface HealthCheck {
  readonly protocol: HealthProtocol;
  readonly path?: string | undefined;
  readonly port?: number | undefined;
  readonly portIndex?: number | undefined;
  readonly command?: { readonly value: string } | undefined;
  readonly gracePeriodSeconds: number;
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  /** 0: never killed for it. */
  readonly maxConsecutiveFailures: number;
  readonly delaySeconds: number;
  readonly ipProtocol: 'IPv4' | 'IPv6';
  readonly ignoreHttp1xx: boolean;
}

export interface AppCheck {
  readonly http?: { readonly port?: number; readonly portIndex?: number; readonly path?: string } | undefined;
  readonly tcp?: { readonly port?: number; readonly portIndex?: number } | undefined;
  readonly exec?: { readonly command: Readonly<Record<string, unknown>> } | undefined;
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  readonly delaySeconds: number;
}

export interface ReadinessCheck {
  readonly name: string;
  readonly protocol: 'HTTP' | 'HTTPS';
  readonly path: string;
  readonly portName: string;
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  readonly httpStatusCodesForReady: readonly number[];
  readonly preserveLastResponse: boolean;
}

export interface UpgradeStrategy {
  readonly minimumHealthCapacity: number;
  readonly maximumOverCapacity: number;
}

export interface UnreachableStrategy {
  readonly inactiveAfterSeconds: number;
  readonly expungeAfterSeconds: number;
}

export interface RolloutSpec {
  /** New instances that run beside all old ones until somebody promotes them; 0: none. */
  readonly canary: number;
  readonly autoPromote: boolean;
  /** How long an instance has to be good before it counts. */
  readonly minHealthySeconds: number;
  /** Without a new ready instance for as long the rollout has failed; undefined: never. */
  readonly deadlineSeconds?: number | undefined;
  readonly onFailure: 'none' | 'pause' | 'rollback';
  /** Between leaving API, events and DNS, and SIGTERM. */
  readonly drainSeconds: number;
}
