/** The root component of `top`. It owns the state that all screens share, and mounts the current screen. */

import { useReducer } from 'react';
import { currentRoute, initialState, reduce } from './app-state.js';
import { type Destination, type KeyResult, toast } from './effects.js';
import { type AppProps, TopContext, useLastDefined, useResults, useTop } from './hooks/use-top.js';
import { EntityScreen } from './screens/entity-screen.js';
import { EventsScreen } from './screens/events-screen.js';
import { ListScreen } from './screens/list-screen.js';
import { OverviewScreen } from './screens/overview/overview-screen.js';
import { ProblemsScreen } from './screens/problems-screen.js';
import { AppScreen } from './screens/services/app-screen.js';
import { JobScreen } from './screens/services/job-screen.js';
import { ProjectScreen } from './screens/services/project-screen.js';
import { APP_SCREEN_SPEC, JOB_SCREEN_SPEC, QUEUE_SCREEN_SPEC } from './screens/services/service-kinds.js';
import { ServicesScreen } from './screens/services/services-screen.js';
import { TaskScreen } from './screens/task-screen.js';

export function App(props: AppProps) {
  const { model, onCommand, unixMs } = props;
  const [state, dispatch] = useReducer(reduce, props.screen ?? 'overview', initialState);
  const route = currentRoute(state);
  const earlierLeader = useLastDefined(model.connection.kind === 'live' ? model.cluster.leader : undefined);

  function apply(effects: KeyResult): void {
    for (const effect of [effects ?? []].flat()) {
      if (effect.kind === 'command') onCommand(effect.command);
      else dispatch({ effect, nowMs: unixMs() });
    }
  }

  const top = {
    ...props,
    state,
    earlierLeader,
    now: model.masterTime(unixMs()),
    apply,
    changesDisabledReason: () => changesDisabledReason(props),
  };
  return (
    <TopContext value={top}>
      <CurrentScreen key={route.id} to={route.to} />
    </TopContext>
  );
}

function CurrentScreen({ to }: { readonly to: Destination }) {
  const { apply } = useTop();
  useResults({
    onActionDone: ({ ok, text, title }) =>
      apply(title ? { kind: 'show', title, lines: [text] } : { kind: 'toast', text, isBad: !ok }),
    onDrain(drain) {
      apply({ kind: 'drain-progress', drain });
      if (drain.end?.state === 'accepted') apply(toast(drain.end.outcome));
      if (drain.end?.state === 'cancelled') apply(toast(`The drain of ${drain.name} is cancelled.`));
    },
  });

  if (to.kind === 'open-problems') return <ProblemsScreen />;
  if (to.kind === 'open-service') {
    const WorkloadScreen = { project: ProjectScreen, app: AppScreen, job: JobScreen }[to.topic.kind];
    return <WorkloadScreen id={to.topic.id} />;
  }
  if (to.kind === 'open') {
    const { table, key } = to.subject;
    return table === 'tasks' ? <TaskScreen taskKey={key} /> : <EntityScreen table={table} rowKey={key} />;
  }
  switch (to.screen) {
    case 'overview':
      return <OverviewScreen />;
    case 'events':
      return <EventsScreen />;
    case 'apps':
      return <ServicesScreen spec={APP_SCREEN_SPEC} initialFilter={to.filter} />;
    case 'jobs':
      return <ServicesScreen spec={JOB_SCREEN_SPEC} initialFilter={to.filter} />;
    case 'queue':
      return <ServicesScreen spec={QUEUE_SCREEN_SPEC} initialFilter={to.filter} />;
    default:
      return <ListScreen table={to.screen} />;
  }
}

function changesDisabledReason({ model: { connection }, readonlyReason }: AppProps): string | undefined {
  if (readonlyReason !== undefined || connection.kind === 'live') return readonlyReason;
  if (connection.kind === 'stale') return 'Actions are disabled while the data is stale. Press r to reconnect.';
  return 'Actions are disabled until the cluster state has loaded.';
}
