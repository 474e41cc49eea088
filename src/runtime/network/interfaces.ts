/**
 * Attaches a network namespace to its requested networks concurrently, and detaches it. The data needed to detach is
 * persisted before anything is created.
 */
import { MesoError } from '../../base/error.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type {
  AttachedInterface,
  AttachRequest,
  InterfaceRequest,
  Network,
  NetworkLookup,
  PortMapping,
} from './network.js';

/** The persisted state of one interface. */
export interface StoredInterface {
  readonly network: string;
  readonly interfaceName: string;
  readonly info: mesos.NetworkInfo;
  /** Result of `Network.plan`. Undefined if planning failed. */
  readonly plan?: unknown;
  /** Result of attaching the interface. Undefined if the attach failed or has not finished. */
  readonly attached?: AttachedInterface | undefined;
}

interface RequestedInterface extends Pick<AttachRequest, 'info' | 'interfaceName' | 'portMappings'> {
  readonly network: Network;
}

/** Resolves the requested networks. Throws LAUNCH_FAILED for unknown or duplicate ones. */
export async function resolveRequestedNetworks(
  networks: NetworkLookup,
  infos: readonly mesos.NetworkInfo[],
): Promise<readonly RequestedInterface[]> {
  const wanted = await Promise.all(
    infos.map(async (info, index) => {
      const { name = '' } = info;
      const network = (await networks.find(name)) ?? (await unknown(name, networks));
      return { network, info, interfaceName: `eth${index}`, portMappings: portMappingsOf(info) };
    }),
  );
  const names = wanted.map(({ network }) => network.name);
  const duplicate = names.find((name, index) => names.indexOf(name) !== index);
  if (duplicate !== undefined) throw new MesoError('LAUNCH_FAILED', `the network "${duplicate}" is requested twice`);
  return wanted;
}

/**
 * Plans and attaches all interfaces. Throws the first error after all attempts have settled and their results are
 * persisted.
 */
export async function attachInterfaces(
  wanted: readonly RequestedInterface[],
  target: Pick<
    AttachRequest,
    'containerId' | 'limits' | 'namespacePath' | 'privatePorts' | 'role' | 'scopes' | 'signal'
  >,
  save: (interfaces: readonly StoredInterface[]) => Promise<void>,
): Promise<void> {
  const requests = wanted.map(({ network, ...own }) => ({ network, request: { ...own, ...target } }));
  const saveAll = (results: readonly Pick<StoredInterface, 'attached' | 'plan'>[]) =>
    save(
      wanted.map(({ info, interfaceName, network: { name } }, index) => {
        return { network: name, interfaceName, info, ...results[index] };
      }),
    );
  const planned = await Promise.allSettled(
    requests.map(async ({ network, request }) => {
      if (request.privatePorts !== undefined && network.supportsPrivatePorts !== true)
        throw new MesoError(
          'LAUNCH_FAILED',
          `the CNI network "${network.name}" cannot keep ports private: use the built-in bridge`,
        );
      if (request.limits !== undefined && network.supportsLimits !== true)
        throw new MesoError(
          'LAUNCH_FAILED',
          `the CNI network "${network.name}" cannot enforce network limits: use the built-in bridge`,
        );
      return (await network.plan(request)) ?? null;
    }),
  );
  const plans = planned.map((outcome) => ({ plan: resultOf(outcome) }));
  await saveAll(plans);
  throwFirst(planned);
  const attached = await Promise.allSettled(
    requests.map(({ network, request }, index) => network.attach(request, plans[index]?.plan)),
  );
  await saveAll(attached.map((outcome, index) => ({ ...plans[index], attached: resultOf(outcome) })));
  throwFirst(attached);
}

type NamespaceRef = Omit<InterfaceRequest, 'interfaceName'>;

/** Verifies the attached interfaces and throws the first problem. */
export async function checkInterfaces(
  networks: NetworkLookup,
  target: NamespaceRef,
  interfaces: readonly StoredInterface[],
): Promise<void> {
  for (const { attached, interfaceName, network: name, plan } of interfaces) {
    const network = await networks.find(name, plan);
    await network?.check?.({ ...target, interfaceName }, plan, attached?.result);
  }
}

/** Detaches all interfaces. Throws if any detach fails. */
export async function detachInterfaces(
  networks: NetworkLookup,
  target: NamespaceRef,
  interfaces: readonly StoredInterface[],
): Promise<void> {
  const outcomes = await Promise.allSettled(
    interfaces.map(async ({ attached, interfaceName, network: name, plan }) => {
      if (plan === undefined) return;
      const network = await networks.find(name, plan);
      if (network === undefined) throw new Error(`the network "${name}" is no longer configured on this agent`);
      await network.detach({ ...target, interfaceName }, plan, attached?.result);
    }),
  );
  throwFirst(outcomes);
}

async function unknown(name: string, networks: NetworkLookup): Promise<never> {
  const names = await networks.names();
  const known = names.length === 0 ? 'no networks are configured' : `available networks are ${names.join(', ')}`;
  throw new MesoError('LAUNCH_FAILED', `this agent has no network "${name}": ${known}`);
}

/** Parses a network's port mappings. Throws LAUNCH_FAILED for an unknown protocol. */
export function portMappingsOf({ port_mappings: mappings = [] }: mesos.NetworkInfo): readonly PortMapping[] {
  return mappings.map(({ container_port: containerPort, host_port: hostPort, protocol = 'tcp' }) => {
    const known = (['tcp', 'udp'] as const).find((name) => name === protocol.toLowerCase());
    if (known === undefined)
      throw new MesoError('LAUNCH_FAILED', `invalid port mapping protocol "${protocol}": use tcp or udp`);
    return { containerPort, hostPort, protocol: known };
  });
}

function resultOf<T>(outcome: PromiseSettledResult<T>): T | undefined {
  return outcome.status === 'fulfilled' ? outcome.value : undefined;
}

function throwFirst(outcomes: readonly PromiseSettledResult<unknown>[]): void {
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}
