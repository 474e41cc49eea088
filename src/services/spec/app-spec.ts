/**
 * The canonical app definition, with Marathon's field names and units. All defaults are filled in and deprecated fields
 * are converted, so code outside `spec/` never handles either.
 *
 * Durations are in seconds and sizes in MB.
 */

import type { RateLimits } from '../../wire/rate-limits.js';
import type { AccountDefaults } from './account-defaults.js';
import type {
  BackupSettings,
  Constraint,
  FetchUri,
  FileMap,
  PersistentVolume,
  ResourceLimits,
  SecretDeclarations,
  SecretReference,
  SharedVolumeMount,
} from './common-spec.js';
import type { PodSpec } from './pod-spec.js';

/** How the image of an app or job runs (`images/image-semantics.ts`). Marathon's and Metronome's responses have neither key. */
export interface ImageSettings {
  /** How the image is run. Undefined means Mesos semantics, as in all definitions from earlier releases. */
  readonly imageSemantics?: 'docker' | undefined;
  /** The authorized host user under Docker semantics, where `user` refers to a user in the image. */
  readonly hostUser?: string | undefined;
}

/** What placement needs to choose an agent and to build a task. An app is a template, and a job run builds one. */
export interface TaskTemplate extends ImageSettings {
  /** Absolute app id, such as "/shop/web". */
  readonly id: string;
  /** True for the template of a job run. */
  readonly isRun?: true | undefined;
  /** True for a job run (`isRun`) that may borrow resources that are guaranteed to other roles but unused. */
  readonly borrows?: true | undefined;
  /** For a job run (`isRun`), how long its agent must be free of maintenance after the launch. */
  readonly uninterruptedMs?: number | undefined;
  readonly cmd?: string | undefined;
  readonly args?: readonly string[] | undefined;
  /** The number of instances. With `allAgents` it is the number on each agent, which is 1. */
  readonly instances: number;
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
  readonly resourceLimits?: ResourceLimits | undefined;
  /** The network and disk limits of each task or pod. Never empty. */
  readonly rateLimits?: RateLimits | undefined;
  /** Path of a custom executor; "" for the built-in one. */
  readonly executor: string;
  readonly user?: string | undefined;
  readonly env: Readonly<Record<string, string | SecretReference>>;
  readonly secrets: SecretDeclarations;
  readonly files?: FileMap | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly acceptedResourceRoles?: readonly string[] | undefined;
  readonly role: string;
  readonly constraints: readonly Constraint[];
  readonly fetch: readonly FetchUri[];
  readonly networks: readonly AppNetwork[];
  /**
   * Ports on the host network. `port` is the service port, 0 until assigned. With `requirePorts` it is also the host
   * port.
   */
  readonly portDefinitions: readonly PortDefinition[];
  readonly requirePorts: boolean;
  /**
   * If set, `$PORT` and `$PORTS` omit mappings without a host port, as in Marathon. Set only on apps with such
   * mappings. Unset on apps from earlier releases, whose commands may listen on `$PORT`.
   */
  readonly listsHostPortsOnly?: true | undefined;
  readonly container?: AppContainer | undefined;
  /** Mounts of the project's shared volumes. Never empty. Marathon responses omit it. */
  readonly sharedVolumes?: readonly SharedVolumeMount[] | undefined;
  /** The storage class of each persistent volume that has one, by the volume's name. Never empty. */
  readonly volumeClasses?: Readonly<Record<string, string>> | undefined;
  readonly healthChecks: readonly HealthCheck[];
  readonly check?: AppCheck | undefined;
  readonly taskKillGracePeriodSeconds?: number | undefined;
  readonly tty?: boolean | undefined;
  /** Apps and jobs with the same role and scope reach each other by name. Marathon responses omit it. */
  readonly scope?: string | undefined;
  /** Further scopes of the role whose apps the tasks reach by name. Never empty. */
  readonly reaches?: readonly string[] | undefined;
  /**
   * Set for a pod. Each instance then has one task per container, and the fields above hold their combined requirements
   * (`pod-as-app.ts`).
   */
  readonly pod?: PodSpec | undefined;
}

export interface AppSpec extends Omit<TaskTemplate, 'borrows' | 'isRun' | 'uninterruptedMs'> {
  /** Set by `instances: all`: the app runs on every agent that meets its constraints. */
  readonly allAgents?: true | undefined;
  /** If set, the scheduler adjusts `instances` within this range. An app with 0 instances stays stopped. */
  readonly autoscale?: Autoscale | undefined;
  /** Role and user taken from a bound account's defaults. They also apply to later definitions that omit them. */
  readonly accountDefaults?: AccountDefaults | undefined;
  readonly readinessChecks: readonly ReadinessCheck[];
  /** Absolute ids of the apps and groups that must be ready first. */
  readonly dependencies: readonly string[];
  readonly backoffSeconds: number;
  readonly backoffFactor: number;
  readonly maxLaunchDelaySeconds: number;
  readonly upgradeStrategy: UpgradeStrategy;
  readonly killSelection: 'YOUNGEST_FIRST' | 'OLDEST_FIRST';
  readonly unreachableStrategy: 'disabled' | UnreachableStrategy;
  /** Rollout settings, a mesoctl extension that Marathon responses omit. */
  readonly rollout?: RolloutSpec | undefined;
  /** From 1 to 100. `priorityOf` supplies the default. Marathon responses omit it. */
  readonly priority?: number | undefined;
  /** Restart policy for tasks that exit. Undefined means always restart. Marathon responses omit it. */
  readonly restart?: 'on-failure' | 'never' | undefined;
  /** Backup settings for the persistent volumes. Marathon responses omit them. */
  readonly backup?: BackupSettings | undefined;
  /** The addresses at which an ingress serves the app. Marathon responses omit this key and the next. */
  readonly routes?: readonly RouteSpec[] | undefined;
  /** Further names of the app in its scope, in lower case. */
  readonly aliases?: readonly string[] | undefined;
  /** False if failed requests neither fail a deployment nor are a problem. */
  readonly requestCheck?: false | undefined;
  /** The `protect` key of each own volume and driver volume that has one, by the volume's name. Never empty. */
  readonly volumeProtection?: Readonly<Record<string, boolean>> | undefined;
  /** Set by `members: N`, whose number is stored in `instances`. Each instance then has an index and a name (`members.ts`). */
  readonly hasMembers?: true | undefined;
  /** The check that chooses the member to which the name `SERVICE-leader` leads. Set only with `hasMembers`. */
  readonly leader?: LeaderCheck | undefined;
}

/** An HTTP request that only the leading member answers with success. It affects neither readiness nor health. */
export interface LeaderCheck {
  readonly protocol: 'HTTP' | 'HTTPS';
  readonly path: string;
  /** The position in `declaredPortsOf` of the port to check. */
  readonly portIndex: number;
  readonly intervalSeconds: number;
}

/** A stored route, which has either `url` or `listen`. `routesOf` in `network/routes.ts` resolves it. */
export interface RouteSpec {
  readonly url?: string | undefined;
  /** The TCP port on the ingress. */
  readonly listen?: number | undefined;
  /** The name or number of the app's port. Without it and `portIndex`, the route uses the first TCP port. */
  readonly port?: string | number | undefined;
  readonly portIndex?: number | undefined;
  readonly stripPath?: boolean | undefined;
  readonly middlewares?: readonly string[] | undefined;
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
  /** Port inside the container; 0 means the same number as the host port. */
  readonly containerPort: number;
  /** Port on the agent; 0 means any free port, and undefined means none. */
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

export interface ExternalVolume {
  readonly name: string;
  readonly provider: string;
  readonly size?: number | undefined;
  readonly shared?: boolean | undefined;
  /** The options of the provider `csi` have other types. Read those with `csiOptionsOf`. */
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
  /** Consecutive failures after which the task is killed; 0 means never. */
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
  /** Number of new instances that run in addition to all old ones until they are promoted; 0 disables canaries. */
  readonly canary: number;
  readonly autoPromote: boolean;
  /** How long an instance must stay healthy before it is ready. */
  readonly minHealthySeconds: number;
  /** The rollout fails if no new instance becomes ready for this long. Undefined sets no explicit deadline. */
  readonly deadlineSeconds?: number | undefined;
  readonly onFailure: 'none' | 'pause' | 'rollback';
  /**
   * True if the document says `on_failure: none`, which also turns off the default rollback after a crash loop.
   * `onFailure` cannot tell, because `none` is also stored for an omitted key.
   */
  readonly keepsFailedVersion?: true | undefined;
  /** Delay between withdrawing an instance from the API, events and DNS, and sending it SIGTERM. */
  readonly drainSeconds: number;
  /** `none` keeps the instances running when a secret changes. Undefined means that they are replaced. */
  readonly onSecretChange?: 'none' | undefined;
}

export interface Autoscale {
  readonly min: number;
  readonly max: number;
  /** The target of the CPU usage, as a fraction of `cpus`. */
  readonly cpu: number;
}
