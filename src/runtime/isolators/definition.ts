import type { Logger } from '../../base/system/logger.js';
import type { RangeList } from '../../offers/resources/resource-value.js';
import type { Controller } from '../cgroups/hierarchy.js';
import type { CgroupRoot } from '../cgroups/root.js';
import type { ContainerStateStore } from '../state/container-state-store.js';
import type { Isolator } from './isolator.js';
import type { IsolatorName } from './names.js';

/** What every factory receives in addition to the values of its flags. */
export interface IsolatorContext {
  /** The enabled isolators. */
  readonly isolation: readonly IsolatorName[];
  readonly workDir: string;
  /** The ports that the agent offers. */
  readonly offeredPorts: RangeList;
  readonly supervisorPath: string;
  /** The capabilities that the agent can grant. */
  readonly ownCapabilities: bigint;
  /** Root directory for NVIDIA driver discovery, for tests. */
  readonly nvidiaRoot?: string | undefined;
  readonly logger: Logger;
}

/** The host resources that are available once the agent has locked its runtime directory and cgroup root. */
export interface IsolatorHostDeps {
  /** Undefined if containers have no cgroup. */
  readonly cgroupRoot?: CgroupRoot | undefined;
  readonly offeredMemMb?: number | undefined;
  /** Cgroup v1 mounts to hide on a hybrid host. See `cgroups/hierarchy.ts`. */
  readonly v1MountsAboveOwn: readonly string[];
  readonly stateStore: ContainerStateStore;
  /** The agent's directories that tasks must not see. */
  readonly maskedDirs: readonly string[];
  /** Finds directories of other processes to hide at each launch. */
  readonly findForeignMaskedDirs?: (() => Promise<readonly string[]>) | undefined;
}

/** Finishes creating an isolator that needs host resources. It must not throw. */
export type HostIsolatorFactory = (host: IsolatorHostDeps) => Isolator;

export type ConfiguredIsolator = Isolator | HostIsolatorFactory;

/**
 * Creates an isolator, or throws BAD_INPUT for settings that do not fit this host. It runs before the agent has locked
 * anything and must not acquire resources, so that a failed start needs no cleanup.
 */
export type IsolatorFactory<Values> = (
  settings: Values & IsolatorContext,
) => ConfiguredIsolator | Promise<ConfiguredIsolator>;

/** A kernel feature that `mesoctl-supervisor --probe` tests. */
export interface FeatureRequirement {
  readonly kind: 'feature';
  /** The probe's name in supervisor/probe.c. */
  readonly probe: string;
  /** The message for a failed probe. */
  readonly problem: string;
  /** The suggested fix for an agent that already runs as root. */
  readonly remedy: string;
  /** The required privilege: host root with cgroups, host root, or root in a user namespace. */
  readonly privilege: 'cgroups' | 'root' | 'namespace';
}

/** What an isolator needs from the host. `requirements.ts` evaluates it for the agent and for `mesoctl doctor`. */
export type HostRequirement =
  | { readonly kind: 'controller'; readonly controller: Controller }
  | { readonly kind: 'namespace'; readonly namespace: string }
  | { readonly kind: 'nvidia-driver' }
  | FeatureRequirement;
