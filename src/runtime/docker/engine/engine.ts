/**
 * What the agent asks of a Docker engine, in the engine's own words (Docker Engine API, v1.41 and later; what is named here is there since 1.24 or
 * is left out where it is not). Members that nobody here reads are not named. Every call has a deadline, and throws a MesoError: ENGINE_AWAY where no
 * engine answers, else ENGINE_REFUSED with what it said; `find...` returns undefined for what it does not know.
 */
import type { Duplex } from 'node:stream';

export interface EngineVersion {
  readonly Version: string;
  readonly ApiVersion: string;
  readonly Os: string;
}

export interface EngineInfo {
  /** "1" or "2". */
  readonly CgroupVersion?: string | undefined;
  /** Whether it can hold containers to one on this machine. */
  readonly MemoryLimit?: boolean | undefined;
  readonly CpuCfsQuota?: boolean | undefined;
  /** What it cannot limit on this machine, in its words. */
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

/** What can change while a container runs. Bytes; shares; microseconds. */
export interface EngineResources {
  readonly CpuShares?: number | undefined;
  readonly CpuPeriod?: number | undefined;
  readonly CpuQuota?: number | undefined;
  readonly Memory?: number | undefined;
  readonly MemoryReservation?: number | undefined;
  readonly MemorySwap?: number | undefined;
}

/** The body of /containers/create; parameters of a task may add any other member of it. */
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
  readonly Binds?: readonly string[] | undefined;
  readonly Mounts?: readonly EngineMount[] | undefined;
  readonly PortBindings?: Readonly<Record<string, readonly PortBinding[]>> | undefined;
  readonly Privileged?: boolean | undefined;
  readonly Devices?: readonly EngineDevice[] | undefined;
  readonly VolumeDriver?: string | undefined;
  readonly OomScoreAdj?: number | undefined;
  readonly [more: string]: unknown;
}

export interface EngineNetwork {
  readonly IPAddress?: string | undefined;
  readonly GlobalIPv6Address?: string | undefined;
}

/** What /containers/ID/json tells. Times are RFC 3339 with nanoseconds; 0001-01-01T00:00:00Z is never. */
export interface EngineContainer {
  readonly Id: string;
  /** With a slash in front. */
  readonly Name: string;
  readonly State: {
    readonly Status: 'created' | 'running' | 'paused' | 'restarting' | 'removing' | 'exited' | 'dead';
    readonly Running: boolean;
    readonly Pid: number;
    /** 128 + number of the signal that ended it. */
    readonly ExitCode: number;
    readonly OOMKilled: boolean;
    readonly StartedAt: string;
    readonly FinishedAt: string;
  };
  readonly Config: {
    readonly Tty: boolean;
    readonly OpenStdin: boolean;
    /** What `docker stop` sends, by name or number; undefined: SIGTERM. */
    readonly StopSignal?: string | undefined;
  };
  readonly HostConfig: { readonly NetworkMode: string; readonly Memory: number };
  readonly NetworkSettings: EngineNetwork & { readonly Networks: Readonly<Record<string, EngineNetwork>> | null };
}

export interface EngineImage {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  /** The `config` of the image, unvalidated. */
  readonly Config?: unknown;
}

/** A name with a password, or one of the tokens. */
export interface EngineCredentials {
  readonly server: string;
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** To be exchanged for others. */
  readonly identityToken?: string | undefined;
  readonly registryToken?: string | undefined;
}

export interface EnginePull {
  /** As a task names it: `[REGISTRY/]REPOSITORY[:TAG|@DIGEST]`; `latest` without a tag. */
  readonly image: string;
  /** For its registry; undefined: none are known. */
  readonly credentials?: EngineCredentials | undefined;
  readonly onProgress?:
    | ((progress: {
        readonly bytes: number;
        readonly totalBytes?: number | undefined;
        readonly unpackedBytes?: number | undefined;
      }) => void)
    | undefined;
}

export interface EngineOutput {
  readonly name: 'stdout' | 'stderr';
  readonly data: Buffer;
}

/** A line or a part of a long one, with its line end. */
export interface EngineLogEntry extends EngineOutput {
  /** As the engine writes it, RFC 3339 with nanoseconds: where to go on. */
  readonly time: string;
}

export interface EngineExec {
  readonly Cmd: readonly string[];
  readonly Env?: readonly string[] | undefined;
  readonly User?: string | undefined;
  readonly WorkingDir?: string | undefined;
  readonly Tty: boolean;
}

export interface Engine {
  version(): Promise<EngineVersion>;
  info(): Promise<EngineInfo>;

  findImage(image: string, signal?: AbortSignal): Promise<EngineImage | undefined>;
  /** Settles when the image is there. A pull that says nothing for long has failed. */
  pull(pull: EnginePull, signal: AbortSignal): Promise<void>;

  /** Returns its id. */
  create(
    name: string,
    config: EngineContainerConfig,
  ): Promise<{ readonly Id: string; readonly Warnings: readonly string[] }>;
  /** One that runs already is as good. */
  start(container: string): Promise<void>;
  findContainer(container: string, signal?: AbortSignal): Promise<EngineContainer | undefined>;
  /** Also those that have ended. */
  listContainers(label: string): Promise<readonly { readonly Id: string; readonly Names: readonly string[] }[]>;
  /** Settles when it runs no more, or is not there, however long that takes; rejects where the engine goes away. */
  waitForEnd(container: string, signal: AbortSignal): Promise<void>;
  /** A number, or a name as SIGQUIT and SIGRTMIN+3. A container that does not run, or is not there, is left alone. */
  signal(container: string, signal: number | string, patience?: AbortSignal): Promise<void>;
  /** With its anonymous volumes, and killed if it runs. One that is not there is as good. */
  remove(container: string): Promise<void>;
  update(container: string, resources: EngineResources): Promise<void>;
  /** The answer of /containers/ID/stats, read once. */
  stats(container: string, signal?: AbortSignal): Promise<unknown>;

  /**
   * From `since` on, what has that very time included, until the container has ended. Engines may stop before the last that it wrote: all is there once
   * the container does not run.
   */
  logs(
    container: string,
    of: { readonly hasTerminal: boolean; readonly since?: string | undefined },
    signal: AbortSignal,
  ): AsyncIterable<EngineLogEntry>;
  /**
   * Its standard streams. With a terminal all bytes are as the program wrote them; without they are frames, which `readFrames` of this folder cuts.
   * Ending the writable side is the end of the program's input.
   */
  attach(container: string, options?: { readonly hasInput: boolean }): Promise<Duplex>;
  resize(container: string, rows: number, columns: number): Promise<void>;

  /** Returns the id for the calls below. */
  createExec(container: string, exec: EngineExec): Promise<string>;
  startExec(exec: string, hasTerminal: boolean): Promise<Duplex>;
  resizeExec(exec: string, rows: number, columns: number): Promise<void>;
  findExec(
    exec: string,
  ): Promise<{ readonly Running: boolean; readonly ExitCode: number | null; readonly Pid: number } | undefined>;
}
