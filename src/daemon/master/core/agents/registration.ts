/**
 * Handles Register. A new agent is admitted under a new id once the registry has committed it. An agent that retries
 * after a lost response gets the same id. See docs/protocol.md#agent-registration.
 */
import { merged } from '../../../../base/merged.js';
import { isRejection } from '../../../../base/rejection.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type { AgentFacts, AgentRecord } from '../model/agent.js';
import { sameMessage } from '../model/equality.js';
import { reconcileOperations } from '../operations/book.js';
import { settleTotal } from '../operations/totals.js';
import type { Context } from '../step/context.js';
import type { Channel } from '../step/state.js';
import { agentTurn } from '../step/turns.js';
import { agentComplaint } from '../validation/rights.js';
import { enterAgent } from './admission.js';
import { connectAgent } from './connection.js';
import { logRefusal, removeAgent } from './departure.js';
import { domainComplaint, factsOf, type Sender } from './facts.js';
import { downComplaint } from './machine-mode.js';

export function handleRegister(context: Context, channel: Channel, message: link.Register, sender: Sender): void {
  context.counters.add('messages_register_slave');
  if (channel.registering) return;
  const bound = channel.agentId === undefined ? undefined : context.state.agents.get(channel.agentId);
  if (bound !== undefined) {
    acknowledge(context, channel, bound.id, false);
    return;
  }
  const { config, masterInfo } = context;
  const facts = factsOf(message, '', sender.remoteIp);
  const complaint = isRejection(facts)
    ? facts.message
    : (domainComplaint(facts.info, masterInfo.domain, config.requireAgentDomain) ??
      agentComplaint(context.approver, sender.caller, facts.info) ??
      downComplaint(context, facts.info.hostname, facts.ip));
  if (isRejection(facts) || complaint !== undefined) {
    // A new agent runs no tasks, so shutting it down is the clearest response.
    shutDown(context, channel, complaint ?? 'the registration is invalid');
    return;
  }
  const predecessor = findPredecessor(context, facts);
  if (predecessor === undefined) {
    admit(context, channel, facts);
    return;
  }
  const isOwn = context.mayBe(sender.nodeId, predecessor.id);
  if (isOwn && isSameAgent(predecessor, facts)) {
    acknowledge(context, channel, predecessor.id, false);
    connectAgent(context, predecessor, channel, 'REGISTERED');
    // The agent missed everything sent to it since its first attempt.
    reconcileOperations(context, predecessor, []);
    settleTotal(context, predecessor, facts.total);
    return;
  }
  // The address is self-reported, so another node's agent is replaced only if the connection comes from its IP.
  if (predecessor.connected || !(isOwn || predecessor.ip === sender.remoteIp)) {
    shutDown(context, channel, takenAddress(predecessor));
    return;
  }
  channel.registering = true;
  removeAgent(context, predecessor, 'registered', () => admit(context, channel, facts));
}

/**
 * Builds the error for an address that is in use. The existing agent has running tasks, so a mere claim to its address
 * does not replace it.
 */
function takenAddress({ address, id, info }: AgentRecord): string {
  return `agent ${id} (${info.hostname}) is connected and has the address ${address} already: give this one another --port or --ip, or --advertise-port or --advertise-ip`;
}

/**
 * Returns the agent registered at the same address. Unless it is still connected, it can no longer be listening there.
 */
function findPredecessor(context: Context, { address }: AgentFacts): AgentRecord | undefined {
  const agentId = address === undefined ? undefined : context.state.agentsByAddress.get(address);
  return agentId === undefined ? undefined : context.state.agents.get(agentId);
}

/** Detects a retry after a lost response: the known agent runs nothing and has the same AgentInfo. */
function isSameAgent(known: AgentRecord, facts: AgentFacts): boolean {
  if (known.holdings.size > 0 || !sameMessage({ ...known.info, id: undefined }, { ...facts.info, id: undefined }))
    return false;
  // A connected agent may be a different process with an identical AgentInfo.
  return !known.connected || known.instance === facts.instance;
}

function admit(context: Context, channel: Channel, unnamed: AgentFacts): void {
  channel.registering = true;
  const agentId = context.state.newAgentId();
  const facts = { ...unnamed, info: merged(unnamed.info, { id: { value: agentId } }) };
  context.turns.take(agentTurn(agentId), (done) => {
    context.registry.propose({ admit_agent: { agent_info: facts.info } }, (result) => {
      channel.registering = false;
      if (result.ok) {
        const { agent } = enterAgent(context, agentId, facts, {});
        context.counters.add('slave_registrations');
        context.outbox.log('info', 'agent registered', { agentId, hostname: facts.info.hostname, ip: facts.ip });
        acknowledge(context, channel, agentId, false);
        connectAgent(context, agent, channel, 'REGISTERED');
      } else logRefusal(context, agentId, result.message);
      done();
    });
  });
}

export function acknowledge(context: Context, channel: Channel, agentId: string, reregistered: boolean): void {
  const forbids_root = context.config.rootSubmissions ? undefined : true;
  const registered = { agent_id: { value: agentId }, master_info: context.masterInfo, reregistered, forbids_root };
  context.outbox.agentMessage(channel.link, { registered });
}

export function shutDown(context: Context, channel: Channel, message: string): void {
  context.outbox.log('warn', 'agent told to shut down', { ...channel.link, reason: message });
  context.outbox.agentMessage(channel.link, { shutdown: { message } });
}
