/**
 * Follows a topic of the services scheduler while a screen is mounted. If the scheduler does not respond, the screen
 * keeps its last data, shows a banner and disables changes.
 */
import { useEffect, useState } from 'react';
import type { ServicesTopic, ServicesUpdate } from '../../../control/services-updates.js';
import { NO_SERVICES_MESSAGE, START_SERVICES_COMMAND } from '../../../fields/services/headlines.js';
import { Paragraph, Stack } from '../../components/layout.js';
import { type KeyResult, toast } from '../../effects.js';
import type { Keymap } from '../../hooks/use-keys.js';
import { useResults, useRetained, useRetainedState, useTop } from '../../hooks/use-top.js';

const UNAVAILABLE = 'Actions are disabled: the built-in scheduler is unavailable. Press r to retry.';

type Failure = Extract<ServicesUpdate, { kind: 'failed' | 'none' }>;

export function useServices(initialTopic: ServicesTopic, onData: (update: ServicesUpdate) => void) {
  const { changesDisabledReason, model, onCommand } = useTop();
  const topic = useRetained('topic', () => initialTopic);
  const [hasData, setHasData] = useRetainedState('has data', false);
  const [failure, setFailure] = useRetainedState<Failure | undefined>('failure', undefined);
  const [isSlow, setIsSlow] = useState(false);
  useEffect(() => {
    onCommand({ kind: 'follow-services', topic });
    return () => onCommand({ kind: 'stop-services' });
  }, [onCommand, topic]);
  useResults({
    onServices(update) {
      setIsSlow(update.kind === 'slow');
      if (update.kind === 'slow') return;
      if (update.kind === 'failed' || update.kind === 'none') return setFailure(update);
      setFailure(undefined);
      setHasData(true);
      onData(update);
    },
  });

  const refresh = (): KeyResult => [
    { kind: 'command', command: { kind: 'follow-services', topic } },
    toast('Refreshing apps and jobs.'),
  ];
  const keys: Keymap = model.connection.kind === 'live' ? { r: refresh } : {};
  return {
    hasData,
    keys,
    /** The reason why changes are disabled. Undefined if they are allowed. */
    disabledReason: changesDisabledReason() ?? (failure && UNAVAILABLE),
    banner: <Banner failure={failure} hasData={hasData} isSlow={isSlow} />,
  };
}

/** Returns the effects of `change`, or a message if there is a reason why changes are disabled. */
export function unlessDisabled(reason: string | undefined, change: () => KeyResult): KeyResult {
  return reason === undefined ? change() : { kind: 'toast', text: reason, isBad: true };
}

interface BannerProps {
  readonly failure: Failure | undefined;
  readonly hasData: boolean;
  readonly isSlow: boolean;
}

function Banner({ failure, hasData, isSlow }: BannerProps) {
  if (failure === undefined && isSlow)
    return <Paragraph severity="waiting">The built-in scheduler is responding slowly.</Paragraph>;
  if (failure === undefined) return !hasData && <Paragraph>Loading from the built-in scheduler.</Paragraph>;
  const absent = hasData ? 'The built-in scheduler is no longer running.' : NO_SERVICES_MESSAGE;
  return (
    <Stack>
      <Paragraph severity="unknown">
        {failure.kind === 'none' ? absent : `Cannot query the built-in scheduler: ${failure.reason}`}
      </Paragraph>
      {hasData && <Paragraph>Showing the last known state.</Paragraph>}
      {!hasData && failure.kind === 'none' && <Paragraph>{START_SERVICES_COMMAND}</Paragraph>}
    </Stack>
  );
}
