/**
 * The pod-specific part of a definition (`AppSpec.pod`): containers and shared resources. It uses Marathon's field
 * names and units, with all defaults filled in.
 */
import type { FetchUri, FileMap, PersistentVolume, ResourceLimits, SecretReference } from './common-spec.js';

export interface PodSpec {
  readonly containers: readonly PodContainer[];
  readonly volumes: readonly PodVolume[];
  readonly executorResources: Omit<PodResources, 'gpus'>;
  /** If true, all containers share one cgroup, and only their total is limited. */
  readonly legacySharedCgroups?: boolean | undefined;
}

export const DEFAULT_EXECUTOR_RESOURCES = { cpus: 0.1, mem: 32, disk: 10 };

export interface PodResources {
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
}

export interface PodContainer {
  readonly name: string;
  readonly exec?: { readonly command: PodCommand; readonly overrideEntrypoint?: boolean | undefined } | undefined;
  readonly resources: PodResources;
  readonly resourceLimits?: ResourceLimits | undefined;
  readonly endpoints: readonly PodEndpoint[];
  readonly image?: PodImage | undefined;
  readonly environment: Readonly<Record<string, string | SecretReference>>;
  /** Files in addition to those of the pod. They replace pod files with the same path. */
  readonly files?: FileMap | undefined;
  readonly user?: string | undefined;
  readonly healthCheck?: PodHealthCheck | undefined;
  readonly check?: PodCheck | undefined;
  readonly volumeMounts: readonly VolumeMount[];
  readonly artifacts: readonly FetchUri[];
  readonly labels: Readonly<Record<string, string>>;
  readonly lifecycle?: { readonly killGracePeriodSeconds?: number | undefined } | undefined;
  readonly tty?: boolean | undefined;
  readonly linuxInfo?: Readonly<Record<string, unknown>> | undefined;
}

/** A command with exactly one of `shell` and `argv`. */
export type PodCommand = { readonly shell?: string | undefined; readonly argv?: readonly string[] | undefined };

export interface PodEndpoint {
  readonly name: string;
  /** Port on the pod's own network. If undefined there, it equals the host port. */
  readonly containerPort?: number | undefined;
  /** Port on the agent; 0 means any free port, and undefined means none. */
  readonly hostPort?: number | undefined;
  /** Free-form protocol names for service discovery. All except `udp` run over TCP. */
  readonly protocol: readonly ('tcp' | 'udp' | (string & {}))[];
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly networkNames?: readonly string[] | undefined;
}

export interface PodImage {
  readonly kind: 'DOCKER';
  readonly id: string;
  readonly forcePull?: boolean | undefined;
  readonly pullConfig?: SecretReference | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/** A check that the agent runs, with exactly one of `http`, `tcp` and `exec`. */
export interface PodCheck {
  readonly http?:
    | { readonly endpoint: string; readonly path?: string | undefined; readonly scheme: 'HTTP' | 'HTTPS' }
    | undefined;
  readonly tcp?: { readonly endpoint: string } | undefined;
  readonly exec?: { readonly command: PodCommand } | undefined;
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  readonly delaySeconds: number;
}

export interface PodHealthCheck extends PodCheck {
  readonly gracePeriodSeconds: number;
  readonly maxConsecutiveFailures: number;
}

export interface PodVolume {
  readonly name: string;
  /**
   * A path on the agent. Without `host`, `persistent` or `secret`, the volume is ephemeral and lasts as long as the
   * instance's tasks.
   */
  readonly host?: string | undefined;
  readonly persistent?: PersistentVolume | undefined;
  /** A key of the pod's `secrets`. The volume is one read-only file. */
  readonly secret?: string | undefined;
}

export interface VolumeMount {
  readonly name: string;
  readonly mountPath: string;
  readonly readOnly?: boolean | undefined;
}
