/** Finds the tasks that other machines cannot reach: on unanswered private ports, or on agents at loopback. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { isLoopback } from '../../../net/ip.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { agentNameOf } from '../../../wire/machine-name.js';
import { scopeIdsOf, scopeKey } from '../../../wire/scopes.js';
import { appIdOfTask } from '../core/model/task-evidence.js';
import type { AgentView, MasterView, TaskView } from '../core/model/view.js';
import type { Observation } from './observation.js';

/** A port that has been unanswered for this long does not explain requests that only then begin to fail. */
const MAX_LAG_SECONDS = 300;

const nameOf = ({ id, info }: AgentView) => agentNameOf(id, info);
const machineOf = ({ info, machineName }: AgentView) => machineName ?? info.hostname.toLowerCase();
const subjectOf = (agent: AgentView) => ({ kind: 'agent', id: agent.id, name: nameOf(agent) });

export function listReachabilitySymptoms({ now, view }: Observation): Symptom[] {
  const isolated = findIsolatedAgents(view);
  return [
    ...listPortSymptoms(view, isolated, now),
    ...[...isolated].flatMap((agent): Symptom[] => {
      if (agent.deactivation !== undefined) return [];
      const { advice, shared_cause } = explainIsolation(agent);
      const reason = 'agents, masters and ingresses on other machines cannot connect to it or its tasks';
      const id = `loopback/${agent.id}`;
      const fields = { id, code: 'loopback-address', severity: 'WARNING', since: now, reason, advice } as const;
      return [{ ...fields, ...shared_cause, shared_cause }];
    }),
  ];
}

/**
 * Gives an app's failing requests the cause and advice of a private port that does not answer the app's agent. Agents
 * count handshakes by port, so every member of the port's scope on that agent is assumed to be a client.
 */
export function traceToUnansweredPorts(view: MasterView, symptoms: readonly Symptom[]): readonly Symptom[] {
  const failing = new Map(
    symptoms.filter(({ code }) => code.startsWith('requests-')).map((one) => [one.subject.id, one]),
  );
  const ports = new Map(symptoms.filter(({ code }) => code === 'port-unreachable').map((one) => [one.id, one]));
  if (failing.size === 0 || ports.size === 0) return symptoms;
  const isolated = findIsolatedAgents(view);
  const causes = new Map<Symptom, Symptom>();
  for (const [client, failures] of groupBy([...listFailures(view)], (one) => one.client))
    for (const task of client.tasks) {
      const requests = isBuiltInFrameworkId(task.frameworkId) ? failing.get(appIdOfTask(task.id) ?? '') : undefined;
      // Skip failures that the scheduler has traced to other agents.
      if (requests === undefined || (requests.agent_ids?.length && !requests.agent_ids.includes(client.id))) continue;
      const scopes = scopeIdsOf(task.message).map(scopeKey);
      const cause = failures
        .filter(({ port }) => port.framework_id === task.frameworkId && scopes.includes(scopeKey(port.scope)))
        .map((one) => ports.get(symptomIdOf(one, isolated)))
        .find((port) => port !== undefined && requests.since - port.since <= MAX_LAG_SECONDS);
      if (cause !== undefined) causes.set(requests, cause);
    }
  return symptoms.map((symptom) => {
    const cause = causes.get(symptom);
    if (cause === undefined) return symptom;
    const { advice, agent_ids = [], reason, shared_cause } = cause;
    const agents = [...new Set([...(symptom.agent_ids ?? []), ...agent_ids])];
    return { ...symptom, advice, agent_ids: agents, reason, reason_without_output: reason, shared_cause };
  });
}

/** Returns the agents that advertise a loopback address, although an agent on another machine does not. */
function findIsolatedAgents({ agents }: MasterView): ReadonlySet<AgentView> {
  const local: AgentView[] = [];
  const machines = new Set<string>();
  for (const agent of agents.values()) {
    // An emulated agent has a host name in the reserved domain `invalid`, and no machine.
    if (!agent.connected || agent.info.hostname.endsWith('.invalid')) continue;
    if (isLoopback(agent.ip)) local.push(agent);
    // Two names suffice, because one of them differs from any given name.
    else if (machines.size < 2) machines.add(machineOf(agent));
  }
  return new Set(local.filter((agent) => [...machines].some((name) => name !== machineOf(agent))));
}

function explainIsolation(agent: AgentView) {
  const text = `On ${machineOf(agent)}, restart the agent with an --ip that the other machines reach, and then restart its apps.`;
  return {
    advice: { text, commands: [sh`mesoctl agent show ${agent.id}`] },
    shared_cause: {
      subject: subjectOf(agent),
      title: `the agent on ${machineOf(agent)} advertises the loopback address ${agent.ip}`,
    },
  };
}

function listPortSymptoms(view: MasterView, isolated: ReadonlySet<AgentView>, now: number): Symptom[] {
  const failures = [...listFailures(view)];
  const serverCounts = new Map(
    Array.from(
      groupBy(failures, ({ client }) => client),
      ([client, own]) => [client, new Set(own.map(({ server }) => server)).size],
    ),
  );
  const byTask = groupBy(failures, (one) => symptomIdOf(one, isolated));
  return Array.from(byTask, ([id, own]): Symptom => {
    const [{ client, port, server, task }] = own;
    const others = new Set(own.map((one) => one.client)).size - 1;
    const clients = `${nameOf(client)}${others === 0 ? '' : ` and ${formatCountWithNoun(others, 'other agent')}`}`;
    // A client that alone fails to reach several agents is their common cause.
    const blamed = others === 0 && (serverCounts.get(client) ?? 0) > 1 ? client : server;
    const app = isBuiltInFrameworkId(task.frameworkId) ? appIdOfTask(task.id) : undefined;
    const subject = app === undefined ? { kind: 'framework', id: task.frameworkId } : { kind: 'app', id: app };
    const text = port.withheld?.includes(client.ip)
      ? `The port drops connections from ${client.ip} until every agent there is connected, upgraded, and runs as root with nftables.`
      : `Check that no firewall is between ${client.ip} and ${port.ip}:${port.port}, and that the task accepts connections. They must arrive from ${client.ip}: remove a NAT that changes this address, or use 1:1 NAT and give that agent the outer address as --advertise-ip.`;
    const culprit = [client, server].find((agent) => isolated.has(agent));
    return {
      id,
      subject,
      code: 'port-unreachable',
      severity: 'CRITICAL',
      title: `${subject.kind} ${subject.id} on ${nameOf(server)} cannot be reached from ${clients}`,
      since: now,
      reason: `members of scope ${port.scope.name} on ${clients} get no answer from ${port.ip}:${port.port}`,
      advice: { text, commands: [sh`mesoctl agent show ${nameOf(blamed)}`] },
      role: port.scope.role,
      user: task.user,
      framework_id: task.frameworkId,
      agent_ids: [client, server].flatMap((agent) => (agent.firewallBlock === undefined ? [] : agent.id)),
      uses_bridge: true,
      shared_cause: {
        subject: subjectOf(blamed),
        title: `connections ${blamed === client ? 'from' : 'to'} services on agent ${nameOf(blamed)} get no answer`,
      },
      ...(culprit && explainIsolation(culprit)),
    };
  });
}

/** An isolated client has a cause of its own, which the task's other clients do not share. */
function symptomIdOf({ client, task }: { client: AgentView; task: TaskView }, isolated: ReadonlySet<AgentView>) {
  return `private-port/${task.frameworkId}/${task.id}${isolated.has(client) ? `/${client.id}` : ''}`;
}

function isResponsive(agent: AgentView | undefined): agent is AgentView {
  return agent?.connected === true && agent.silentSinceUnixMs === undefined;
}

/** Omits tasks that are not running, and disconnected or silent agents, which have their own problem. */
function* listFailures({ agents, frameworks }: MasterView) {
  for (const client of agents.values()) {
    if (client.unansweredPorts === undefined || !isResponsive(client)) continue;
    for (const port of client.unansweredPorts) {
      const task = frameworks.get(port.framework_id)?.tasks.get(port.task_id);
      const server = agents.get(port.agent_id);
      if (task?.state === 'TASK_RUNNING' && isResponsive(server)) yield { client, port, server, task };
    }
  }
}
