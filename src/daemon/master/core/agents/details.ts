/** Parses and validates the details in an agent's registration. See src/wire/proto/DESIGN.md#agent-registration. */

import { shallowMerge } from '../../../../base/merged.js';
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { isIpv4 } from '../../../../base/subnet.js';
import { DEFAULT_AGENT_PORT } from '../../../../net/address.js';
import { applyCheckpointed } from '../../../../offers/resources/checkpointed.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { validateResources } from '../../../../offers/resources/validation.js';
import type { Caller } from '../../../../security/caller.js';
import { featuresOfRegistration } from '../../../../wire/agent-features.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { parseMachineName } from '../../../../wire/machine-name.js';
import type { AgentCapabilities, AgentDetails } from '../model/agent.js';
import type { ParsedResources } from '../model/message-memo.js';
import type { Context } from '../step/context.js';

/** The identity of a frame's sender, as established by its connection. */
export interface FrameSender {
  readonly remoteIp: string;
  readonly nodeId?: string | undefined;
  readonly caller: Caller;
}

/**
 * Extracts the agent's details from a registration. `remoteIp`, the link's address, is used if the agent advertises
 * none.
 */
export function parseAgentDetails(
  { state }: Context,
  message: link.Register,
  agentId: string,
  remoteIp: string,
): AgentDetails | Rejection {
  const { agent_info, version, capabilities, checkpointed_resources, full, instance, ip } = message;
  const configured = state.agentResources.get(agent_info.resources ?? [], parseResources);
  if (isRejection(configured)) return configured;
  const checkpointed = checkpointed_resources ?? [];
  const oversubscribed = message.oversubscribed_resources ?? [];
  const invalid = validateResources(checkpointed) ?? validateResources(oversubscribed);
  if (invalid !== undefined) return invalid;
  if (agent_info.hostname === '') return reject('invalid', 'the hostname is empty');
  const total = applyCheckpointed(configured.resources, Resources.of(checkpointed));
  if (isRejection(total))
    return reject(
      'conflict',
      `the agent's resources do not cover its checkpointed reservations and volumes: ${total.message}`,
    );
  const info = shallowMerge(agent_info, { id: { value: agentId }, resources: agent_info.resources && configured.wire });
  const features = featuresOfRegistration(message);
  const ofMesos = state.agentCapabilities.get(capabilities ?? [], parseCapabilities);
  return {
    info,
    version,
    mesoctlVersion: message.mesoctl_version,
    machineName: parseMachineName(message.machine_name),
    platform: message.platform,
    ip: ip ?? remoteIp,
    localIp: isIpv4(message.local_ip ?? '') ? message.local_ip : undefined,
    address: ip === undefined ? undefined : `${ip}:${agent_info.port ?? DEFAULT_AGENT_PORT}`,
    instance,
    capabilities: features.teams ? { ...ofMesos, types: new Set(ofMesos.types).add('TEAMS') } : ofMesos,
    // Dynamic reservations and volumes are part of the configured resources. Oversubscribed resources are added on top.
    total: total.add(Resources.of(oversubscribed)),
    full,
    features,
    containerizers: message.containerizers ?? [],
    reportedPortRules: message.private_ports,
    volumeIdentities: message.volume_identities,
  };
}

function parseResources(wire: mesos.Resource[]): ParsedResources | Rejection {
  return validateResources(wire) ?? { wire, resources: Resources.of(wire) };
}

function parseCapabilities(wire: readonly mesos.AgentInfo_Capability[]): AgentCapabilities {
  return { wire, types: new Set(wire.flatMap(({ type }) => type ?? [])) };
}

/** Returns an error message if the agent lacks a required fault domain, or has one while the master has none. */
export function validateAgentDomain(
  agent: mesos.AgentInfo,
  masterDomain: mesos.DomainInfo | undefined,
  requireAgentDomain: boolean,
): string | undefined {
  if (agent.domain === undefined) return requireAgentDomain ? 'this master requires agents with a --domain' : undefined;
  return masterDomain === undefined ? 'the agent has a --domain but the master has none' : undefined;
}
