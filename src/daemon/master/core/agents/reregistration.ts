/**
 * Handles Reregister, in which an agent reports everything that it runs. The outcome depends on the agent's state:
 * - Registered: master and agent reconcile in both directions.
 * - Recovered from the registry, unreachable or unknown: the agent is readmitted and its tasks become live. In the last
 *   two cases their frameworks are notified.
 * - Gone: the agent is shut down and the frameworks are notified.
 *
 * If another process is connected with the same agent id, the newcomer is rejected. See
 * docs/protocol.md#agent-re-registration.
 */
import { isRejection } from '../../../../base/rejection.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as registry from '../../../../wire/gen/mesoctl-registry.js';
import type { AgentFacts, AgentRecord } from '../model/agent.js';
import { sameMessage } from '../model/equality.js';
import { rescindOffer } from '../offers/offer-book.js';
import { reconcileOperations } from '../operations/book.js';
import { settleTotal } from '../operations/totals.js';
import type { Context } from '../step/context.js';
import type { Channel } from '../step/state.js';
import { agentTurn } from '../step/turns.js';
import { GONE, type Loss, removed } from '../tasks/loss.js';
import { presentStatus } from '../tasks/status.js';
import { tellAgent } from '../tell/agent.js';
import { tellUpdate } from '../tell/framework.js';
import { agentComplaint } from '../validation/rights.js';
import { enterAgent } from './admission.js';
import { closeChannel, findChannel, moveAddress } from './channels.js';
import { connectAgent, disconnectAgent } from './connection.js';
import { logRefusal, removeAgent } from './departure.js';
import { domainComplaint, factsOf, type Sender } from './facts.js';
import { endReported, endShelved } from './lost-tasks.js';
import { downComplaint } from './machine-mode.js';
import { askForShelved, dropMissingExecutors, reconcileAgent } from './reconciliation.js';
import { acknowledge, shutDown } from './registration.js';
import { askRival } from './rivals.js';

const OF_ANOTHER_NODE =
  'was registered with another certificate: give this machine a work directory of its own, or join it again with a token of `mesoctl token create --join agent --replace AGENT`';

interface Return {
  readonly channel: Channel;
  readonly message: link.Reregister;
  readonly agentId: string;
  readonly facts: AgentFacts;
}

export function handleReregister(context: Context, channel: Channel, message: link.Reregister, sender: Sender): void {
  context.counters.add('messages_reregister_slave');
  const agentId = message.agent_info.id?.value ?? '';
  if (channel.registering) return;
  if (agentId === '') {
    shutDown(context, channel, 'an agent re-registers with its id');
    return;
  }
  const facts = factsOf(message, agentId, sender.remoteIp);
  const { config, masterInfo } = context;
  const complaint = isRejection(facts)
    ? facts.message
    : (domainComplaint(facts.info, masterInfo.domain, config.requireAgentDomain) ??
      agentComplaint(context.approver, sender.caller, facts.info));
  if (isRejection(facts) || complaint !== undefined) {
    // The agent may be running tasks, so reject it without shutting it down.
    const reason = complaint ?? 'the registration is invalid';
    context.outbox.log('warn', 're-registration ignored', { agentId, reason });
    turnAway(context, channel, reason);
    return;
  }
  if (!context.mayBe(sender.nodeId, agentId)) {
    context.outbox.log('error', 'agent turned away', { agentId, nodeId: sender.nodeId, reason: OF_ANOTHER_NODE });
    turnAway(context, channel, `agent ${agentId} ${OF_ANOTHER_NODE}`);
    return;
  }
  if (context.turns.isFull(agentTurn(agentId))) return;
  channel.registering = true;
  const returning = { channel, message, agentId, facts };
  const rival = findRival(context, returning);
  if (rival === undefined) takeTurn(context, returning);
  else askRival(context, rival, (isThere) => decide(context, returning, rival, isThere));
}

/**
 * Returns the agent record if a different process is connected with this id. Without an instance id, the process is
 * assumed to be the same.
 */
function findRival(context: Context, { agentId, channel, facts }: Return): AgentRecord | undefined {
  const known = context.state.agents.get(agentId);
  if (known?.link === undefined || known.link === channel.link) return undefined;
  const areTold = known.instance !== undefined && facts.instance !== undefined;
  return areTold && known.instance !== facts.instance ? known : undefined;
}

function decide(context: Context, returning: Return, rival: AgentRecord, isThere: boolean): void {
  const { agentId, channel } = returning;
  // The newcomer disconnected while the registered process was being pinged.
  if (findChannel(context, channel.link) !== channel) return;
  if (isThere) {
    channel.registering = false;
    const where = rival.address === undefined ? '' : ` at ${rival.address}`;
    const reason = `another process is agent ${agentId} (${rival.info.hostname}) already, and answers${where}`;
    context.outbox.log('error', 'agent turned away', { agentId, reason });
    turnAway(context, channel, reason, true);
    return;
  }
  // Disconnecting rescinds the offers, which carry the old address.
  if (rival.link !== undefined) {
    closeChannel(context, rival.link);
    disconnectAgent(context, rival);
  }
  takeTurn(context, returning);
}

function turnAway(context: Context, channel: Channel, message: string, is_duplicate = false): void {
  context.outbox.agentMessage(channel.link, { turned_away: { message, is_duplicate } });
}

function takeTurn(context: Context, returning: Return): void {
  context.turns.take(agentTurn(returning.agentId), (done) => returnInTurn(context, returning, done));
}

function returnInTurn(context: Context, returning: Return, done: () => void): void {
  const { agentId, facts, channel } = returning;
  const known = context.state.agents.get(agentId);
  const loss = lossOf(context, agentId, facts);
  if (loss !== undefined) {
    channel.registering = false;
    shutDown(context, channel, loss.message);
    if (known !== undefined) removeAgent(context, known, 'machine-down');
    endShelved(context, agentId, loss);
    endReported(context, returning.message.tasks ?? [], loss);
    done();
    return;
  }
  const operation = operationFor(context, known, agentId, facts);
  if (operation === undefined) {
    finish(context, returning, known);
    done();
    return;
  }
  context.registry.propose(operation, (result) => {
    if (result.ok) finish(context, returning, known);
    else {
      channel.registering = false;
      logRefusal(context, agentId, result.message);
    }
    done();
  });
}

/**
 * Returns the outcome for the agent's tasks if it must shut down (gone, or machine down). A changed address or hostname
 * is allowed.
 */
function lossOf(context: Context, agentId: string, { info, ip }: AgentFacts): Loss | undefined {
  if (context.state.goneAgents.has(agentId)) return GONE;
  const down = downComplaint(context, info.hostname, ip);
  return down === undefined ? undefined : removed(down);
}

/** Returns the registry operation that the re-registration needs, or undefined if the registry is up to date. */
function operationFor(
  context: Context,
  known: AgentRecord | undefined,
  agentId: string,
  { info }: AgentFacts,
): registry.Operation | undefined {
  const admitted = known?.info ?? context.state.recoveredAgents.get(agentId);
  if (admitted === undefined) return { mark_agent_reachable: { agent_info: info } };
  return sameMessage(admitted, info) ? undefined : { update_agent: { agent_info: info } };
}

function finish(context: Context, returning: Return, known: AgentRecord | undefined): void {
  const { agentId, facts } = returning;
  context.counters.add('slave_reregistrations');
  context.outbox.log('info', 'agent re-registered', { agentId, hostname: facts.info.hostname, ip: facts.ip });
  if (known === undefined) readmit(context, returning);
  else meetAgain(context, returning, known);
}

/** Rebuilds the state of a recovered, unreachable or unknown agent from its report. */
function readmit(context: Context, { agentId, facts, message, channel }: Return): void {
  const wasRecovered = context.state.recoveredAgents.has(agentId);
  const { agent, tasks, superseded } = enterAgent(context, agentId, facts, message);
  agent.reregisteredAtUnixMs = context.now.unixMs;
  acknowledge(context, channel, agentId, true);
  connectAgent(context, agent, channel, 'REREGISTERED');
  for (const kill_task of superseded) tellAgent(context, agent, { kill_task });
  askForShelved(context, agent);
  greetFrameworks(context, agent, message);
  if (wasRecovered) return;
  for (const task of tasks) {
    const framework = context.state.frameworks.get(task.frameworkId);
    if (framework === undefined || task.isTerminal) continue;
    tellUpdate(context, framework, presentStatus(context, task, 'REASON_AGENT_REREGISTERED'));
  }
}

/** Reconnects a registered agent that lost its link or restarted during this term. */
function meetAgain(context: Context, { facts, message, channel }: Return, agent: AgentRecord): void {
  // A duplicate was sent before the agent received our response, so it may predate commands sent since.
  const isRepeated = agent.link === channel.link;
  const changed = !sameMessage(agent.info, facts.info) || !sameMessage(agent.capabilities, facts.capabilities);
  // Outstanding offers carry the old address.
  if (agent.ip !== facts.ip || agent.info.hostname !== facts.info.hostname)
    for (const offer of agent.offers.values()) rescindOffer(context, offer);
  moveAddress(context, agent, facts.address);
  agent.update({ ...facts, total: agent.total });
  agent.reregisteredAtUnixMs = context.now.unixMs;
  if (changed) {
    const { info, capabilitySet: capabilities } = agent;
    context.allocator.updateAgent(agent.id, { info, capabilities });
  }
  acknowledge(context, channel, agent.id, true);
  connectAgent(context, agent, channel, 'REREGISTERED');
  if (!isRepeated) {
    reconcileOperations(context, agent, message.operations ?? []);
    settleTotal(context, agent, facts.total);
  }
  reconcileAgent(context, agent, message, !isRepeated);
  if (!isRepeated) dropMissingExecutors(context, agent, message);
  greetFrameworks(context, agent, message);
}

/**
 * Shuts down the removed frameworks that the agent reports, and sends the current FrameworkInfo of the others if it
 * differs. Sending an unchanged one would cause a needless disk write and duplicate status updates.
 */
function greetFrameworks(context: Context, agent: AgentRecord, { frameworks }: link.Reregister): void {
  for (const info of frameworks ?? []) {
    const { id } = info;
    if (id === undefined) continue;
    const framework = context.state.frameworks.get(id.value);
    if (context.state.tombstones.has(id.value)) tellAgent(context, agent, { shutdown_framework: { framework_id: id } });
    else if (framework?.connected === true && !sameMessage(framework.info, info))
      tellAgent(context, agent, { update_framework: { framework_info: framework.info } });
  }
}
