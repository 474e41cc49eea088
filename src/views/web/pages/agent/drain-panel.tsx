/** The progress and the obstacles of a drain, on the agent's page. */
import { useEffect, useState } from 'react';
import { formatElapsedMs } from '../../../../base/text/format.js';
import { Panel } from '../../components/panel.js';
import type { DrainProgress } from '../../drain-protocol.js';
import { Age, useTickingText } from '../../live/age.js';
import { masterNowSeconds, useIsPaused, useRequest } from '../../live/hooks.js';
import { PlanLines } from './plan-lines.js';

const POLL_INTERVAL_MS = 1_000;

/** Polls while the agent is out of service. `state` is undefined if the agent has left the cluster. */
export function useDrainProgress(agentId: string, state: string | undefined): DrainProgress | undefined {
  const isPolled = state !== undefined && !['ACTIVE', 'FULL', 'STUCK'].includes(state);
  const isPaused = useIsPaused();
  const [polls, setPolls] = useState(0);
  const response = useRequest(isPolled ? { ask: 'drainProgress', agentId } : undefined, polls);
  // The next poll is timed from the response, because it would cancel a request that is still pending.
  useEffect(() => {
    if (!isPolled || isPaused || response.state === 'pending') return;
    const timer = setTimeout(() => setPolls((before) => before + 1), POLL_INTERVAL_MS);
    return () => clearTimeout(timer);
  }, [isPaused, isPolled, response]);
  return isPolled && response.state === 'success' && response.value.agentId === agentId ? response.value : undefined;
}

export function DrainPanel({ progress, state }: { readonly progress: DrainProgress; readonly state: string }) {
  const { drain, isMoving, obstacles } = progress;
  const isDraining = state === 'DRAINING' || state === 'DRAINED';
  if (drain?.state === 'waiting')
    return (
      <Panel title="Drain" className="drain-panel">
        <p>
          {drain.awaited === '' ? 'Checking which apps and jobs are left.' : `Waiting for ${drain.awaited}.`}{' '}
          <Deadline at={drain.deadlineAt} />
        </p>
        <PlanLines warnings={drain.warnings} lines={obstacles} />
        <p className="muted">
          The drain continues if you close this tab. Stay signed in until it has finished. Reactivate cancels the drain.
          To stop waiting, press Drain and kill the tasks now.
        </p>
      </Panel>
    );
  if (drain?.state === 'failed' && !isDraining)
    return (
      <Panel title="Drain" className="drain-panel">
        <PlanLines errors={[`The drain failed: ${drain.reason}`]} lines={obstacles} />
        <p>
          It stopped <Age at={drain.endedAt} /> ago. Drain the agent again to finish, or reactivate it.
        </p>
      </Panel>
    );
  if (drain?.state === 'accepted' && isDraining && drain.warnings.length > 0)
    return (
      <Panel title="Drain" className="drain-panel">
        <PlanLines warnings={drain.warnings} />
      </Panel>
    );
  if (!isMoving || isDraining) return null;
  return (
    <Panel title="Drain" className="drain-panel">
      <p>
        Apps are moving off this agent, but this master is not running a drain. The drain was interrupted, or it runs in
        a terminal or on another master. It is safe to drain the agent again.
      </p>
      <PlanLines lines={obstacles} />
    </Panel>
  );
}

function Deadline({ at }: { readonly at: number }) {
  return useTickingText(() => {
    const seconds = Math.ceil(at - masterNowSeconds());
    return seconds > 0 ? `The deadline expires in ${formatElapsedMs(seconds * 1000)}.` : '';
  });
}
