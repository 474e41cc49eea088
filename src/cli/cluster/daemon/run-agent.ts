/**
 * Implements `mesoctl agent join`: loads the configuration, starts the agent and handles signals. As in Mesos, SIGUSR1
 * kills the tasks and unregisters the agent. SIGUSR2 stops the tasks for a shutdown of the machine.
 */
import { unreachable } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import type { AgentExitReason } from '../../../daemon/agent/agent-handle.js';
import { startAgent } from '../../../daemon/agent/main.js';
import { type ConfigSources, loadAgentConfig } from '../../../daemon/config/load-config.js';
import { runDaemon } from '../../../daemon/lifecycle/run-daemon.js';
import { setAgentUmask } from '../../../daemon/lifecycle/umask.js';
import { requireLinux } from '../../machine-needs.js';
import { withDaemonExitStatus } from './daemon-failure.js';
import { createDaemonLogger } from './terminal-logger.js';

export async function runAgent(sources: ConfigSources, debug: boolean): Promise<void> {
  await withDaemonExitStatus(() => requireLinux('agent join'));
  setAgentUmask();
  const { config, warnings } = loadAgentConfig(sources);
  const logger = createDaemonLogger('mesoctl-agent', debug ? 'debug' : config.logLevel);
  for (const warning of warnings) logger.warn({}, warning);
  // Install the handler before startup. By default SIGUSR1 would terminate the process or open a debugger.
  let unregister: () => void = () => undefined;
  const onUnregister = () => unregister();
  process.on('SIGUSR1', onUnregister);
  try {
    await withDaemonExitStatus(() =>
      runDaemon(async (signal) => {
        const agent = await startAgent(config, logger, signal);
        unregister = () => void agent.unregister();
        // The handler is installed only after startup. Before that, SIGUSR2 terminates the process, so an agent that is
        // still waiting for a master cannot delay the machine's shutdown.
        process.on('SIGUSR2', () => agent.stopTasks());
        return { ended: agent.ended.then(throwIfAbnormalExit), stop: () => agent.stop() };
      }),
    );
  } finally {
    process.removeListener('SIGUSR1', onUnregister);
  }
}

/** Throws if the agent stopped for a reason that needs an operator's attention. */
function throwIfAbnormalExit(end: AgentExitReason): void {
  switch (end.kind) {
    case 'stopped':
    case 'unregistered':
      return;
    case 'shut-down':
      throw new MesoError('AGENT_REFUSED', `the master shut this agent down: ${end.message}`, {
        suggestions: [
          'restart it with the same --work-dir: it registers under a new ID, with its reservations and persistent volumes',
          'if its machine is down for maintenance, end the maintenance first',
        ],
      });
    case 'failed':
      throw end.error;
    default:
      unreachable(end);
  }
}
