/** The images of an agent, as the agent sees them. */
import type { Logger } from '../../base/system/logger.js';
import type { ContainerRoot } from '../containerizer.js';

/** What the flags of an agent say of images. */
export interface ImagesOptions {
  /** Absolute; made if it is missing. */
  readonly storeDir: string;
  /** Absolute: the agent's own, which exists. What containers change in their roots goes below it. */
  readonly workDir: string;
  /** Where names without a registry lead: the URL of one, or an absolute directory of archives. */
  readonly registry: string;
  /** URLs by the host of a registry: they are asked before it, in this order. */
  readonly mirrors: Readonly<Record<string, readonly string[]>>;
  /** The text of the agent's own Docker configuration; asked for at each pull, as credentials change. undefined: it has none. */
  readDockerConfig?(): Promise<string>;
  /** Whether the credential helpers that this configuration names are run. */
  readonly runsHelpers?: boolean | undefined;
  /** A directory in the layout of Docker's certs.d. Absolute. */
  readonly certsDir?: string | undefined;
  /** A pull that brings nothing for so long has failed. */
  readonly stallTimeoutMs: number;
  /** Part of the disk that `makeRoom` wants free, and what it leaves alone. */
  readonly diskHeadroom: number;
  readonly keptNames: readonly string[];
  readonly logger: Logger;
}

export interface ImageRequest {
  /** Whom the image is for. It is kept as long as this container lives: until `release`. */
  readonly containerId: string;
  /** It is what a volume of the container shows; else its root file system. */
  readonly isVolume?: boolean | undefined;
  /** Its init is what runs there by itself, and `name` may be an absolute path: that of a directory of the machine. */
  readonly isSystem?: boolean | undefined;
  /** As in Image.docker.name. */
  readonly name: string;
  /** What the image's secret holds: the text of a Docker configuration. Counts before the agent's own. */
  readonly dockerConfig?: string | undefined;
  /** Docker configurations among the task's fetched files. They rank between `dockerConfig` and the agent's own. */
  readonly fetchedConfigs?: readonly string[] | undefined;
  /** False: ask again what the name means, though it is known here. */
  readonly cached: boolean;
  /** Whether a stored image without `declarations` has to be pulled again. */
  readonly needsDeclarations?: boolean | undefined;
  onProgress?(progress: PullProgress): void;
}

export interface PullProgress {
  readonly bytes: number;
  /** undefined: not known yet. */
  readonly totalBytes?: number | undefined;
  /** Set while a Docker Engine unpacks layers, which it does after downloading them. */
  readonly unpackedBytes?: number | undefined;
}

export interface ProvidedImage {
  readonly name: string;
  /** `sha256:...` */
  readonly digest: string;
  readonly root: ContainerRoot;
  readonly runtime: ImageRuntime;
}

/** What an image says about the programs in it. */
export interface ImageRuntime {
  readonly entrypoint?: readonly string[] | undefined;
  readonly cmd?: readonly string[] | undefined;
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDir?: string | undefined;
  /** Undefined if an older agent pulled the image, which did not store them. */
  readonly declarations?: ImageDeclarations | undefined;
}

/** The instructions of an image that only count with Docker semantics. */
export interface ImageDeclarations {
  readonly hasEntrypoint?: boolean | undefined;
  readonly user?: string | undefined;
  readonly stopSignal?: string | undefined;
  readonly volumes?: readonly string[] | undefined;
  readonly healthCheck?: ImageHealthCheck | undefined;
  /** The command that runs a health check in shell form. */
  readonly shell?: readonly string[] | undefined;
}

/** Undefined members take Docker's defaults. */
export interface ImageHealthCheck {
  /** Begins with NONE, CMD or CMD-SHELL. */
  readonly test?: readonly string[] | undefined;
  readonly intervalSeconds?: number | undefined;
  readonly timeoutSeconds?: number | undefined;
  readonly startPeriodSeconds?: number | undefined;
  readonly startIntervalSeconds?: number | undefined;
  readonly retries?: number | undefined;
}

export interface StoredImage {
  readonly names: readonly string[];
  readonly digest: string;
  /** On the disk, with layers that it shares with others. */
  readonly bytes: number;
  readonly createdAtMs?: number | undefined;
  readonly lastUsedAtMs: number;
  readonly containers: readonly string[];
}

export interface Images {
  /** Pulls it if need be; many who wait for one image wait for one pull. Throws MesoError IMAGE_FAILED. */
  provide(request: ImageRequest, signal: AbortSignal): Promise<ProvidedImage>;
  /** What a container was provided with that was not released yet, also by an earlier agent process; undefined: it has no image. */
  find(containerId: string): ProvidedImage | undefined;
  /** The same of its volumes, in the order in which they were provided. */
  findVolumes(containerId: string): readonly ProvidedImage[];
  /** The container has ended, or was never made. What it changed in them is deleted. Unknown ones are ignored. */
  release(containerId: string): Promise<void>;
  /** Of an earlier agent process: all others are released. Call it before the first `provide`. */
  recover(containerIds: ReadonlySet<string>): Promise<void>;
  pull(request: Omit<ImageRequest, 'containerId'>, signal: AbortSignal): Promise<StoredImage>;
  list(): Promise<readonly StoredImage[]>;
  /** Removes what no container uses but the named ones. Returns what went. */
  prune(excludedNames: readonly string[]): Promise<readonly StoredImage[]>;
  /** Prunes if the disk of the store is fuller than it should be. */
  makeRoom(): Promise<void>;
}
