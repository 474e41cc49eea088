/**
 * The subset of the Docker Engine API (v1.41 and later) that the agent uses. Fields either exist since 1.24 or are
 * optional. Every call has a deadline, and throws ENGINE_AWAY if Docker does not respond or ENGINE_REFUSED with
 * Docker's message. The `find...` methods return undefined for unknown objects.
 */
import type { Duplex } from 'node:stream';

export interface EngineVersion {
  readonly Version: string;
  readonly ApiVersion: string;
  readonly Os: string;
}

export interface EngineInfo {
  /** The cgroup version: "1" or "2". */
  readonly CgroupVersion?: string | undefined;
  /** The default log driver. */
  readonly LoggingDriver?: string | undefined;
  /** Whether Docker can enforce memory limits on this host. */
  readonly MemoryLimit?: boolean | undefined;
  readonly CpuCfsQuota?: boolean | undefined;
  /** Docker's warnings, including the limits that it cannot enforce. */
  readonly Warnings?: readonly string[] | null | undefined;
}

export interface PortBinding {
  readonly HostIp?: string | undefined;
  readonly HostPort: string;
}

export interface EngineDevice {
  readonly PathOnHost: string;
  readonly PathInContainer: string;
  readonly CgroupPermissions: string;
}

export interface EngineMount {
  readonly Type: 'bind' | 'volume' | 'tmpfs';
  readonly Source?: string | undefined;
  readonly Target: string;
  readonly ReadOnly?: boolean | undefined;
  readonly BindOptions?: object | undefined;
  readonly VolumeOptions?: object | undefined;
  readonly TmpfsOptions?: object | undefined;
}

/** Resources that can be updated on a running container. Memory is in bytes; period and quota are in microseconds. */
export interface EngineResources {
  readonly CpuShares?: number | undefined;
  readonly CpuPeriod?: number | undefined;
  readonly CpuQuota?: number | undefined;
  readonly Memory?: number | undefined;
  readonly MemoryReservation?: number | undefined;
  readonly MemorySwap?: number | undefined;
}

/** Request body of /containers/create. Task parameters may add fields that are not declared here. */
export interface EngineContainerConfig {
  readonly Image: string;
  readonly Entrypoint?: readonly string[] | undefined;
  readonly Cmd?: readonly string[] | undefined;
  readonly Env?: readonly string[] | undefined;
  readonly Hostname?: string | undefined;
  readonly User?: string | undefined;
  readonly WorkingDir?: string | undefined;
  readonly Tty?: boolean | undefined;
  readonly OpenStdin?: boolean | undefined;
  readonly StdinOnce?: boolean | undefined;
  readonly Labels?: Readonly<Record<string, string>> | undefined;
  readonly ExposedPorts?: Readonly<Record<string, object>> | undefined;
  readonly HostConfig: EngineHostConfig;
  readonly NetworkingConfig?: object | undefined;
  readonly [more: string]: unknown;
}

export interface EngineHostConfig extends EngineResources {
  readonly NetworkMode: string;
  readonly LogConfig?:
    | { readonly Type?: string; readonly Config?: Readonly<Record<string, string>> | null }
    | undefined;
  readonly Binds?: readonly string[] | undefined;
  readonly Mounts?: readonly EngineMount[] | undefined;
  readonly PortBindings?: Readonly<Record<string, readonly PortBinding[]>> | undefined;
  readonly Privileged?: boolean | undefined;
  readonly Devices?: readonly EngineDevice[] | undefined;
  readonly VolumeDriver?: string | undefined;
  readonly OomScoreAdj?: number | undefined;
  readonly [more: string]: unknown;
}

export interface EngineNetworkAddresses {
  readonly IPAddress?: string | undefined;
  readonly GlobalIPv6Address?: string | undefined;
}

/** The response of /containers/ID/json. Times are RFC 3339 with nanoseconds; 0001-01-01T00:00:00Z means unset. */
export interface EngineContainer {
  readonly Id: string;
  /** The container name, with a leading slash. */
  readonly Name: string;
  readonly State: {
    readonly Status: 'created' | 'running' | 'paused' | 'restarting' | 'removing' | 'exited' | 'dead';
    readonly Running: boolean;
    readonly Pid: number;
    /** The exit code, or 128 plus the number of the terminating signal. */
    readonly ExitCode: number;
    readonly OOMKilled: boolean;
    readonly StartedAt: string;
    readonly FinishedAt: string;
  };
  readonly Config: {
    readonly Tty: boolean;
    readonly OpenStdin: boolean;
    readonly Env?: readonly string[] | null | undefined;
    /** Signal that `docker stop` sends, by name or number. Defaults to SIGTERM. */
    readonly StopSignal?: string | undefined;
  };
  readonly HostConfig: Pick<EngineHostConfig, 'LogConfig' | 'Mounts' | 'NetworkMode'> & { readonly Memory: number };
  readonly NetworkSettings: EngineNetworkAddresses & {
    readonly Networks: Readonly<Record<string, EngineNetworkAddresses>> | null;
  };
}

export interface EngineImage {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  /** `REPOSITORY@DIGEST` for each registry that the image was pulled from or pushed to. */
  readonly RepoDigests?: readonly string[] | null;
  /** The `config` of the image, unvalidated. */
  readonly Config?: unknown;
  readonly Architecture?: string;
}

/** An image in its registry. */
export interface EngineRegistryImage {
  /** The digest of the image's index, or of the manifest if the image has no index. */
  readonly digest: string;
  /** Its Linux platforms, such as `linux/arm64`. Docker reports none for an OCI manifest without an index. */
  readonly platforms: readonly string[];
}

/** Registry credentials: a user name and password, or a token. */
export interface EngineRegistryCredentials {
  readonly server: string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** A refresh token that is exchanged for access tokens. */
  readonly identityToken?: string | undefined;
  readonly registryToken?: string | undefined;
}

export interface EnginePullRequest {
  /** The image reference, `[REGISTRY/]REPOSITORY[:TAG|@DIGEST]`. The default tag is `latest`. */
  readonly image: string;
  /** Credentials for the image's registry, if any are configured. */
  readonly credentials?: EngineRegistryCredentials | undefined;
  readonly onProgress?:
    | ((progress: {
        readonly bytes: number;
        readonly totalBytes?: number | undefined;
        readonly unpackedBytes?: number | undefined;
      }) => void)
    | undefined;
}

export interface EngineOutputChunk {
  readonly name: 'stdout' | 'stderr';
  readonly data: Buffer;
}

/** A log line including its terminator, or a fragment of a long line. */
export interface EngineLogEntry extends EngineOutputChunk {
  /** Docker's timestamp (RFC 3339 with nanoseconds), used to resume reading. */
  readonly time: string;
}

export interface EngineExecConfig {
  readonly Cmd: readonly string[];
  readonly Env?: readonly string[] | undefined;
  readonly User?: string | undefined;
  readonly WorkingDir?: string | undefined;
  readonly Tty: boolean;
}

export interface DockerEngine {
  version(): Promise<EngineVersion>;
  info(): Promise<EngineInfo>;

  findImage(image: string, signal?: AbortSignal): Promise<EngineImage | undefined>;
  resolveDigest(request: EnginePullRequest, signal: AbortSignal): Promise<EngineRegistryImage>;
  /** Pulls an image. Fails if Docker reports no progress for too long. */
  pull(pull: EnginePullRequest, signal: AbortSignal): Promise<void>;

  /** Creates a container and returns its id. */
  create(
    name: string,
    config: EngineContainerConfig,
  ): Promise<{ readonly Id: string; readonly Warnings: readonly string[] }>;
  /** Starts a container. Succeeds if it is already running. */
  start(container: string): Promise<void>;
  findContainer(container: string, signal?: AbortSignal): Promise<EngineContainer | undefined>;
  /** Reads a small text file of a container, which need not run. Returns '' unless `path` leads to a regular file. */
  readFile(container: string, path: string): Promise<string>;
  /** Lists the containers with a label, including exited ones. */
  listContainers(label: string): Promise<readonly { readonly Id: string; readonly Names: readonly string[] }[]>;
  /** Waits without a timeout until the container has stopped or is gone. Rejects if Docker becomes unavailable. */
  waitForExit(container: string, signal: AbortSignal): Promise<void>;
  /** Sends a signal by number or name (SIGQUIT, SIGRTMIN+3). Ignores stopped and missing containers. */
  signal(container: string, signal: number | string, timeout?: AbortSignal): Promise<void>;
  /** Kills and removes a container with its anonymous volumes. Succeeds if it does not exist. */
  remove(container: string): Promise<void>;
  update(container: string, resources: EngineResources): Promise<void>;
  /** Returns one sample of /containers/ID/stats. */
  stats(container: string, signal?: AbortSignal): Promise<unknown>;

  /** Reads the container's log without following it, starting at `since` (inclusive) or at the last `tail` entries. */
  logs(
    container: string,
    of: { readonly hasTerminal: boolean; readonly since?: string | undefined; readonly tail?: number },
    signal: AbortSignal,
  ): AsyncIterable<EngineLogEntry>;
  /**
   * Attaches to the standard streams. Output is raw with a terminal, and otherwise multiplexed (see `readFrames`).
   * Ending the writable side closes stdin.
   */
  attach(container: string, options?: { readonly hasInput: boolean }): Promise<Duplex>;
  resize(container: string, rows: number, columns: number): Promise<void>;

  /** Creates an exec instance and returns its id. */
  createExec(container: string, exec: EngineExecConfig): Promise<string>;
  startExec(exec: string, hasTerminal: boolean): Promise<Duplex>;
  resizeExec(exec: string, rows: number, columns: number): Promise<void>;
  findExec(
    exec: string,
  ): Promise<{ readonly Running: boolean; readonly ExitCode: number | null; readonly Pid: number } | undefined>;
}
