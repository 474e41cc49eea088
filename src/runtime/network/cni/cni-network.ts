/**
 * A network implemented by CNI plugins. Their input is computed once in `plan` and persisted, so DEL gets the same
 * configuration as ADD even if the file has changed.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isJsonObject } from '../../../base/json-object.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { AttachedInterface, AttachRequest, InterfaceRequest, Network, RecoveredInterface } from '../network.js';
import type { NetworkConfiguration } from './configuration.js';
import { killOrphanedPlugins } from './orphaned-plugins.js';
import { type PluginConfiguration, requiredPluginExecutables } from './plugin-configuration.js';
import { canMapPorts, describeUnassignedAddress, pluginInputs } from './plugin-input.js';
import type { CniPlugins, PluginCall } from './plugins.js';
import { parseCniResult } from './result.js';
import { chooseVersion, isOlder } from './versions.js';

/** The persisted plugin configuration of one interface. */
interface CniPlan {
  readonly cniVersion: string;
  readonly isCheckDisabled: boolean;
  /** The input of each plugin, in chain order. */
  readonly plugins: readonly PluginConfiguration[];
}

/** The first CNI version that has CHECK and passes `prevResult` to DEL. */
const FIRST_WITH_CHECK = '0.4.0';
/** Delays between retries after a transient plugin error. */
const RETRY_DELAYS_MS = [250, 1000, 3000];
/**
 * Matches the portmap error raised when a host's first containers race to create their shared iptables chains. It has
 * no dedicated error code.
 */
const LOST_RACE_FOR_CHAIN = /CHAIN_USER_ADD failed \(File exists\)/;

/** Runs before the plugins attach a container. `needsForwarding` is true if they would enable IP forwarding. */
export type PrepareHost = (request: AttachRequest, needsForwarding: boolean) => Promise<void>;

export class CniNetwork implements Network {
  /** Serializes CHECK calls. They are not urgent, and recovery issues many. */
  readonly #checks = new Semaphore(1);

  /**
   * Without `configuration`, which may have been removed, the network cannot attach new containers. `semaphore` limits
   * concurrent operations.
   */
  constructor(
    readonly name: string,
    private readonly configuration: NetworkConfiguration | undefined,
    private readonly plugins: CniPlugins,
    private readonly semaphore: Semaphore,
    private readonly prepareHost?: PrepareHost,
  ) {}

  recover(previous: readonly RecoveredInterface[]): Promise<void> {
    return killOrphanedPlugins(new Set(previous.map(({ containerId }) => containerId)), this.plugins.directories);
  }

  async plan(request: AttachRequest): Promise<CniPlan> {
    const { configuration } = this;
    if (configuration === undefined) throw this.#failed('the network is no longer configured');
    if (request.portMappings.length > 0 && !canMapPorts(configuration))
      throw this.#failed('cannot map ports: add a CNI plugin with the capability portMappings, such as portmap');
    const cniVersion = await this.#chooseVersion(configuration);
    const { isCheckDisabled } = configuration;
    return { cniVersion, isCheckDisabled, plugins: pluginInputs(configuration, cniVersion, request) };
  }

  attach(request: AttachRequest, plan: unknown): Promise<AttachedInterface> {
    const add = () => this.#add(request, planOf(plan));
    const attachWithRetry = async () => {
      await this.prepareHost?.(request, planOf(plan).plugins.some(enablesForwarding));
      for (const pause of RETRY_DELAYS_MS) {
        try {
          return await add();
        } catch (error) {
          if (!isTransient(error)) throw error;
          // CNI requires a DEL before ADD is repeated.
          await this.#delete(request, planOf(plan), undefined);
          await delay(pause, undefined, { signal: request.signal });
        }
      }
      return await add();
    };
    return this.semaphore.run(attachWithRetry, request.signal);
  }

  /**
   * Runs CHECK and throws if the interface has changed since `attach`. Does nothing if CHECK is unsupported or
   * disabled.
   */
  check(request: InterfaceRequest, plan: unknown, result: unknown): Promise<void> {
    const { cniVersion, isCheckDisabled, plugins } = planOf(plan);
    if (isCheckDisabled || isOlder(cniVersion, FIRST_WITH_CHECK)) return Promise.resolve();
    return this.#checks.run(async () => {
      for (const input of plugins)
        await this.#call('CHECK', request, input, result).catch((error: unknown) => {
          if (!isFalseCheckFailure(error, result)) throw error;
        });
    });
  }

  detach(request: InterfaceRequest, plan: unknown, result: unknown): Promise<void> {
    return this.semaphore.run(() => this.#delete(request, planOf(plan), result));
  }

  async #add(request: AttachRequest, { plugins }: CniPlan): Promise<AttachedInterface> {
    let result: unknown;
    for (const input of plugins) result = await this.#call('ADD', request, input, result, request.signal);
    const attached = parseCniResult(result);
    if (attached === undefined) throw this.#failed('the CNI plugins returned an invalid result');
    const missing = describeUnassignedAddress(request.info, attached.addresses);
    if (missing !== undefined) throw this.#failed(`the CNI plugins did not assign ${missing}`);
    return { ...attached, result, ...(plugins.some(isAgentLocal) && { isAgentLocal: true }) };
  }

  /** Runs DEL on all plugins in reverse order, even if one fails. */
  async #delete(request: InterfaceRequest, { cniVersion, plugins }: CniPlan, result: unknown): Promise<void> {
    const previous = isOlder(cniVersion, FIRST_WITH_CHECK) ? undefined : result;
    const failures: unknown[] = [];
    for (const input of plugins.toReversed())
      await this.#call('DEL', request, input, previous).catch((error: unknown) => failures.push(error));
    if (failures.length > 0) throw new MesoError('LAUNCH_FAILED', failures.map(getErrorMessage).join('; '));
  }

  async #chooseVersion(configuration: NetworkConfiguration): Promise<string> {
    const programs = [...new Set(configuration.plugins.flatMap(requiredPluginExecutables))];
    const supported = await Promise.all(programs.map((program) => this.plugins.versionsOf(program)));
    const version = chooseVersion(configuration.versions, supported);
    if (version !== undefined) return version;
    const known = programs.map((program, index) => `${program}: ${supported[index]?.join(', ') ?? 'unknown'}`);
    throw this.#failed(`no CNI version is supported by both the configuration and its plugins (${known.join('; ')})`);
  }

  async #call(
    command: PluginCall['command'],
    { containerId, interfaceName, namespacePath }: InterfaceRequest,
    input: PluginConfiguration,
    prevResult: unknown,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const call = { command, containerId, interfaceName, namespacePath, signal };
    try {
      return await this.plugins.call(call, prevResult === undefined ? input : { ...input, prevResult });
    } catch (error) {
      throw this.#failed(getErrorMessage(error), error);
    }
  }

  #failed(reason: string, cause?: unknown): MesoError {
    const details = cause instanceof MesoError ? cause.details : {};
    return new MesoError('LAUNCH_FAILED', `network ${this.name}: ${reason}`, { cause, details });
  }
}

/**
 * Returns whether the network is unreachable from other hosts, because the plugin allocates addresses per host and
 * masquerades them.
 */
function isAgentLocal({ ipMasq, ipam }: PluginConfiguration): boolean {
  return ipMasq === true && isJsonObject(ipam) && ipam.type === 'host-local';
}

/** Whether the plugin makes the host the gateway of its containers, for which it enables IP forwarding. */
function enablesForwarding({ isDefaultGateway, isGateway, type }: PluginConfiguration): boolean {
  return type === 'ptp' || isGateway === true || isDefaultGateway === true;
}

/**
 * Detects a false CHECK failure: portmap before 1.2 expects rules for an IP family in which the container has no
 * address.
 */
function isFalseCheckFailure(error: unknown, result: unknown): boolean {
  const version = Number(/could not check ipv([46]) dnat/.exec(getErrorMessage(error))?.[1] ?? 0);
  return version !== 0 && !(parseCniResult(result)?.addresses ?? []).some((address) => address.version === version);
}

function isTransient(error: unknown): boolean {
  return error instanceof MesoError && (error.details.isTransient === true || LOST_RACE_FOR_CHAIN.test(error.message));
}

/** Parses a stored plan. An unreadable plan becomes an empty one, so nothing is undone. */
function planOf(plan: unknown): CniPlan {
  return parseStoredCniPlan(plan) ?? { cniVersion: '', isCheckDisabled: true, plugins: [] };
}

/** Parses a stored plan. Returns undefined if it is not a CNI plan. */
export function parseStoredCniPlan(plan: unknown): CniPlan | undefined {
  if (!isJsonObject(plan) || typeof plan.cniVersion !== 'string' || !Array.isArray(plan.plugins)) return undefined;
  const isComplete = plan.plugins.every((plugin) => isJsonObject(plugin) && typeof plugin.type === 'string');
  return isComplete ? (plan as unknown as CniPlan) : undefined;
}
