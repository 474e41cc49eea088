/** Turns the private ports that do not answer other members of their scope into symptoms. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { agentNameOf } from '../../../wire/machine-name.js';
import { appIdOfTask } from '../core/model/task-evidence.js';
import type { AgentView, MasterView } from '../core/model/view.js';
import type { Observation } from './observation.js';

export function listPrivatePortSymptoms({ now, view }: Observation): Symptom[] {
  const failures = [...listFailures(view)];
  const serverCounts = new Map(
    Array.from(
      groupBy(failures, ({ client }) => client),
      ([client, own]) => [client, new Set(own.map(({ server }) => server)).size],
    ),
  );
  const nameOf = ({ id, info }: AgentView) => agentNameOf(id, info);
  const byTask = groupBy(failures, ({ task }) => `private-port/${task.frameworkId}/${task.id}`);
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
      : `Check that no firewall or NAT is between ${client.ip} and ${port.ip}:${port.port}, and that the task accepts connections.`;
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
        subject: { kind: 'agent', id: blamed.id, name: nameOf(blamed) },
        title: `connections ${blamed === client ? 'from' : 'to'} services on agent ${nameOf(blamed)} get no answer`,
      },
    };
  });
}

/** Omits tasks that are not running, and disconnected agents, which have their own problem. */
function* listFailures({ agents, frameworks }: MasterView) {
  for (const client of agents.values()) {
    if (client.unansweredPorts === undefined || !client.connected) continue;
    for (const port of client.unansweredPorts) {
      const task = frameworks.get(port.framework_id)?.tasks.get(port.task_id);
      const server = agents.get(port.agent_id);
      if (task?.state === 'TASK_RUNNING' && server?.connected) yield { client, port, server, task };
    }
  }
}
