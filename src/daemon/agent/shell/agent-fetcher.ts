/** Creates the agent's fetcher from its flags. */
import { resolve as absolute, join } from 'node:path';
import type { Logger } from '../../../base/system/logger.js';
import { FetchCache } from '../../../runtime/fetcher/fetch-cache.js';
import { Fetcher } from '../../../runtime/fetcher/fetcher.js';
import type { AgentConfig } from '../../config/agent-config.js';

export function createAgentFetcher(config: AgentConfig, logger: Logger): Fetcher {
  const { fetcherCacheDir, fetcherCacheSizeBytes, frameworksHome, workDir } = config;
  const directory = absolute(fetcherCacheDir ?? join(workDir, 'fetcher-cache'));
  return new Fetcher({
    cache: new FetchCache(directory, fetcherCacheSizeBytes),
    stallTimeoutMs: config.fetcherStallTimeoutMs,
    commands: config.fetcherCommands,
    logger,
    frameworksHome: frameworksHome === undefined ? undefined : absolute(frameworksHome),
  });
}
