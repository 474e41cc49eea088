/** Injects scheduled faults into a development cluster and logs each with its time. */
import { getErrorMessage } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import type { DevFaultInjector } from '../../../daemon/dev/dev-faults.js';
import type { PlannedFault } from './fault-plan.js';

export interface FaultInjectionHandle {
  /** Cancels and reports the faults that have not started. The cluster waits for those in progress. */
  stop(): void;
}

/** Downtime of a killed agent: long enough for the master to mark it unreachable and for a scheduler to react. */
const AGENT_DOWNTIME_MS = 10_000;

export function startFaultInjection(
  plan: readonly PlannedFault[],
  faults: DevFaultInjector,
  print: (line: string) => void,
): FaultInjectionHandle {
  const startedMs = performance.now();
  const report = (line: string) => print(`after ${formatElapsedMs(performance.now() - startedMs)}: ${line}`);
  const stopping = new AbortController();
  const waiting = new Set(plan);
  const run = async (fault: PlannedFault) => {
    await pause(fault.atMs, stopping.signal);
    if (stopping.signal.aborted) return;
    waiting.delete(fault);
    await perform(fault, faults, { report, signal: stopping.signal }).catch((error: unknown) =>
      report(`failed to inject ${fault.text}: ${getErrorMessage(error)}`),
    );
  };
  for (const fault of plan) void run(fault);
  return {
    stop: () => {
      stopping.abort();
      if (waiting.size > 0) report(`finished before injecting ${[...waiting].map(({ text }) => text).join(', ')}`);
    },
  };
}

interface FaultContext {
  readonly report: (line: string) => void;
  readonly signal: AbortSignal;
}

async function perform(
  { kind }: PlannedFault,
  faults: DevFaultInjector,
  { signal, report }: FaultContext,
): Promise<void> {
  switch (kind) {
    case 'rescind':
      await faults.rescindOffers();
      report('all offers were rescinded');
      return;
    case 'leader': {
      report('killing the leading master');
      const address = await faults.replaceLeader();
      if (!signal.aborted) report(`a new leader is running at the same address, ${address}`);
      return;
    }
    case 'agent': {
      const name = await faults.stopBusiestAgent();
      report(`killed ${name}; its tasks keep running but send no status updates`);
      await pause(AGENT_DOWNTIME_MS, signal);
      if (signal.aborted) return;
      await faults.restartAgent(name);
      if (!signal.aborted) report(`restarted ${name}, which recovered its tasks`);
    }
  }
}
