/** Connects the HTTP handlers to the agent's components. */
import { assertPresent } from '../../../base/assert.js';
import { systemClock } from '../../../base/system/clock.js';
import { readProductVersion } from '../../../base/system/product-version.js';
import { LogVerbosityController } from '../../http/verbosity.js';
import { sortByName } from '../../metrics/snapshot.js';
import { createFileAuthorizer } from '../auth/file-rules.js';
import { collectMetrics, type MetricSources } from '../http/agent-metrics.js';
import { ContainerWaiters } from '../http/containers/waits.js';
import { addAgentPrometheusMetrics } from '../http/exposed-metrics.js';
import type { AgentHandlerContext } from '../http/handler-context.js';
import type { AgentComponents } from './components.js';

export function createHandlerContext(agent: AgentComponents): AgentHandlerContext {
  return {
    config: agent.config,
    clock: systemClock,
    productVersion: readProductVersion(),
    startedAtUnixMs: agent.startedAt.unixMs,
    get endpoint() {
      return agent.endpoint;
    },
    files: agent.files,
    fileAuthorizerFor: (exchange, actions) =>
      createFileAuthorizer(exchange, { view: agent.core?.view, workDir: agent.config.workDir }, actions),
    verbosity: new LogVerbosityController(agent.logger, agent.config.logLevel),
    findView: () => agent.findView(),
    findExecutors: () => (agent.core?.view.recovered === true ? agent.shell?.executors : undefined),
    usage: async (containerId) => agent.containerizer?.usage(containerId),
    diagnose: async (containerId) => agent.containerizer?.diagnose?.(containerId),
    status: async (containerId) => agent.containerizer?.status(containerId),
    signal: async (containerId, signalNumber) => agent.containerizer?.signal(containerId, signalNumber),
    dial: (containerId, target) =>
      assertPresent(agent.containerizer, 'the containerizer must exist after recovery').dial(containerId, target),
    readWorkingSetBytes: async (containerId) => {
      const pid = (await agent.containerizer?.status(containerId))?.executor_pid;
      return pid && agent.shell?.usage.readWorkingSetBytes(pid, containerId);
    },
    findUsage: (containerId) => agent.shell?.usage.find(containerId) ?? [],
    findIoHistory: () => agent.shell?.io.history,
    fetchProgress: (containerId) => agent.fetcher.progressOf(containerId),
    clones: agent.clones,
    findOfferedArchive: (containerId, role) => agent.shell?.backups.findArchive(containerId, role),
    usedBytesOf: (directory) => agent.shell?.disks.usedBytesOf(directory),
    volumePathOf: (volume) => agent.volumes.path(volume),
    transfers: agent.transfers,
    volumeIdentities: agent.volumes.identities,
    images: agent.images,
    networks: agent.networks,
    get sessions() {
      return assertPresent(agent.sessions, 'the containerizer must exist after recovery');
    },
    get containers() {
      return assertPresent(agent.clientContainers, 'the containerizer must exist after recovery');
    },
    exits: agent.exits,
    waits: new ContainerWaiters(),
    sandboxPath: (run) => agent.sandboxPath(run),
    metrics: () => sortByName(collectMetrics(metricSources(agent))),
    expose: async (into) => {
      const sources = metricSources(agent);
      addAgentPrometheusMetrics(into, collectMetrics(sources), sources);
    },
  };
}

function metricSources(agent: AgentComponents): MetricSources {
  return {
    uptimeMs: systemClock.now().monotonicMs - agent.startedAt.monotonicMs,
    recoveryMs: agent.recoveryMs,
    view: agent.findView(),
    collector: agent.collector.counts(),
    commits: agent.store.counts,
    destroyErrors: agent.shell?.destroyErrors ?? 0,
    fetches: agent.fetcher.counts,
    images: agent.images,
    projects: agent.containerizer?.projects,
  };
}
