/**
 * Container Network Interface (CNI) networks, loaded from the same operator configuration that Mesos and other runtimes
 * use.
 */

import { MesoError } from '../../../base/error.js';
import { getOrInsert } from '../../../base/get-or-insert.js';
import type { Logger } from '../../../base/system/logger.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { Network, NetworkLookup } from '../network.js';
import { CniNetwork, type PrepareHost, parseStoredCniPlan } from './cni-network.js';
import { CniPlugins } from './plugins.js';
import { type CniConfigError, type CniConfigurations, readConfigurations } from './read-configurations.js';

export interface CniOptions {
  /** Plugin directories, in search order. */
  readonly pluginDirs: readonly string[];
  readonly configDir: string;
  readonly logger?: Logger | undefined;
  readonly prepareHost?: PrepareHost | undefined;
}

export interface CniNetworks extends NetworkLookup {
  /** Returns the errors of invalid configuration files. */
  errors(): Promise<readonly CniConfigError[]>;
}

/** Concurrency limit per network. More would not help, because plugins contend for iptables and IPAM locks. */
const MAX_CONCURRENT_CONTAINERS = 16;

/** Returns the configured CNI networks. `find` throws LAUNCH_FAILED if the network's file is invalid. */
export function cniNetworks({ pluginDirs, configDir, logger, prepareHost }: CniOptions): CniNetworks {
  const plugins = new CniPlugins(pluginDirs);
  const semaphores = new Map<string, Semaphore>();
  /** Networks for stored plans. One instance per name lets `recover` receive all its interfaces together. */
  const previous = new Map<string, Network>();
  let logged: ReadonlySet<string> = new Set();

  async function read(): Promise<CniConfigurations> {
    const configurations = await readConfigurations(configDir, plugins);
    const texts = new Map(
      configurations.errors.map((configError) => [`${configError.path}: ${configError.message}`, configError]),
    );
    for (const [text, { message, path }] of texts)
      if (!logged.has(text)) logger?.warn({ path, reason: message }, 'ignoring invalid CNI configuration file');
    logged = new Set(texts.keys());
    return configurations;
  }

  function semaphoreOf(name: string): Semaphore {
    return getOrInsert(semaphores, name, () => new Semaphore(MAX_CONCURRENT_CONTAINERS));
  }

  async function find(name: string, plan?: unknown): Promise<Network | undefined> {
    if (plan !== undefined) {
      const make = () => new CniNetwork(name, undefined, plugins, semaphoreOf(name));
      return parseStoredCniPlan(plan) && getOrInsert(previous, name, make);
    }
    const { networks, errors } = await read();
    const configuration = networks.get(name);
    if (configuration !== undefined)
      return new CniNetwork(name, configuration, plugins, semaphoreOf(name), prepareHost);
    const configError = errors.find((configError) => configError.name === name);
    if (configError === undefined) return undefined;
    throw new MesoError('LAUNCH_FAILED', `network ${name}: ${configError.path}: ${configError.message}`);
  }

  return {
    find,
    names: async () => [...(await read()).networks.keys()].sort(),
    errors: async () => (await read()).errors,
  };
}
