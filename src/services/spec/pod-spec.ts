/**
 * What a pod has beyond the app that it is to the core (`AppSpec.pod`): its containers, and what they share. Names and units are those of
 * Marathon's JSON, with every default filled in.
 */
import type { AppSpec, FetchUri, PersistentVolume, ResourceLimits, SecretReference } from './app-spec.js';

export interface PodSpec {
  readonly containers: readonly PodContainer[];
  readonly volumes: readonly PodVolume[];
  readonly executorResources: Omit<PodResources, 'gpus'>;
  /** One cgroup for all containers: only their sum is a limit. */
  readonly legacySharedCgroups?: boolean | undefined;
}

export type PodResources = Pick<AppSpec, 'cpus' | 'mem' | 'disk' | 'gpus'>;

export interface PodContainer {
  readonly name: string;
  readonly exec?: { readonly command: PodCommand; readonly overrideEntrypoint?: boolean | undefined } | undefined;
  readonly resources: PodResources;
  readonly resourceLimits?: ResourceLimits | undefined;
  readonly endpoints: readonly Endpoint[];
  readonly image?: PodImage | undefined;
  readonly environment: AppSpec['env'];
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

/** One of the two. */
export type PodCommand = { readonly shell?: string | undefined; readonly argv?: readonly string[] | undefined };

export interface Endpoint {
  readonly name: string;
  /** In a network of the pod's own; undefined there: the same number as on the agent. */
  readonly containerPort?: number | undefined;
  /** 0: any; undefined: none on the agent. */
  readonly hostPort?: number | undefined;
  /** Free text for service discovery. Everything but `udp` runs over TCP. */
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

/** One of `http`, `tcp` and `exec`. The agent makes it. */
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
  /** A path of the agent. With neither of the two it is a directory that lasts as long as the tasks of the instance. */
  readonly host?: string | undefined;
  readonly persistent?: PersistentVolume | undefined;
}

export interface VolumeMount {
  readonly name: string;
  readonly mountPath: string;
  readonly readOnly?: boolean | undefined;
}
