/** Reads the data of the overview from the model. */
import { useRef } from 'react';
import { useRetained, useTop } from '../../hooks/use-top.js';

const MAX_SUMMARY_PROBLEMS = 8;
const MAX_SCANNED_ROLES = 200;
const BY_SHARE = { order: { column: 'share', descending: true } };

/** Returns the current data, or a copy from the moment at which the user paused. */
export function useOverview() {
  const { model, now, rows, state } = useTop();
  const roles = useRetained('roles', () => model.tables.roles.open(BY_SHARE));
  const frameworks = useRetained('frameworks', () =>
    model.tables.frameworks.open({ ...BY_SHARE, filter: 'state!=COMPLETED' }),
  );
  const live = {
    now,
    isRestricted: model.cluster.visibility !== '',
    problems: model.problems(MAX_SUMMARY_PROBLEMS),
    services: model.servicesOverview,
    hasOtherFrameworks: model.hasOtherFrameworks,
    totals: model.totals,
    history: model.history,
    roles: roles.window(0, MAX_SCANNED_ROLES).filter(({ depth }) => depth === 0),
    frameworks: model.hasOtherFrameworks ? frameworks.window(0, rows) : [],
    events: model.events.slice(0, rows),
  };
  const paused = useRef<typeof live>(undefined);
  paused.current = state.isPaused ? (paused.current ?? structuredClone(live)) : undefined;
  return paused.current ?? live;
}

export type Overview = ReturnType<typeof useOverview>;
