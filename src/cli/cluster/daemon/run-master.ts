/** Implements `mesoctl master start`: loads the configuration, starts the master and handles signals. */

import { tuneGcAsHeapGrows } from '../../../base/system/gc-tuning.js';
import { type ConfigSources, loadMasterConfig } from '../../../daemon/config/load-config.js';
import { runDaemon } from '../../../daemon/lifecycle/run-daemon.js';
import { startMaster } from '../../../daemon/master/main.js';
import { requireSqlite } from '../../machine-needs.js';
import { withDaemonExitStatus } from './daemon-failure.js';
import { createDaemonLogger } from './terminal-logger.js';

export async function runMaster(sources: ConfigSources, debug: boolean): Promise<void> {
  await withDaemonExitStatus(() => requireSqlite('master start'));
  const { config, warnings } = loadMasterConfig(sources);
  const logger = createDaemonLogger('mesoctl-master', debug ? 'debug' : config.logLevel);
  for (const warning of warnings) logger.warn({}, warning);
  tuneGcAsHeapGrows();
  // Without a handler, Node opens a debugger port on SIGUSR1, and any local user could run code in the master.
  const ignore = () => logger.warn({}, 'ignoring SIGUSR1, which only an agent handles; use SIGTERM to stop a master');
  process.on('SIGUSR1', ignore);
  try {
    await withDaemonExitStatus(() => runDaemon((signal) => startMaster(config, logger, { signal })));
  } finally {
    process.removeListener('SIGUSR1', ignore);
  }
}
