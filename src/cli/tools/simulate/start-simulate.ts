/** Provides `mesoctl simulate` with a console, a clock for progress, and a session if a cluster was named. */
import { systemClock } from '../../../base/system/clock.js';
import type { ClusterFlags } from '../../../client/contexts/choose-cluster.js';
import { openConsole } from '../../shared/output/console.js';
import { withSession } from '../../shared/sessions/session.js';
import { runSimulate, type SimulateOptions } from './run-simulate.js';

export interface StartOptions extends SimulateOptions, ClusterFlags {
  readonly timeout: string;
  readonly quiet: boolean;
}

export async function startSimulate(options: StartOptions): Promise<void> {
  const nowMs = () => systemClock.now().unixMs;
  const { context, master, timeout, quiet } = options;
  const { env } = process;
  if (master === undefined && context === undefined) {
    await runSimulate(options, { console: openConsole({ quiet }), nowMs, env, session: undefined });
    return;
  }
  await withSession({ context, master, timeout, quiet }, (session) =>
    runSimulate(options, { console: session.console, nowMs, env, session }),
  );
}
