/** Plans one document against at most one stored app or job. */
import { assertPresent } from '../../../src/base/assert.js';
import type { PlannedObject, PlanState } from '../../../src/services/plan/plan-state.js';
import { Planner } from '../../../src/services/plan/planner.js';

interface Stored extends Partial<Pick<PlanState, 'defaults'>> {
  readonly app?: ReturnType<PlanState['app']>;
  readonly job?: ReturnType<PlanState['job']>;
}

/** The document is copied through JSON, as it is in a request. */
export function planOf(document: object | undefined, { app, defaults, job }: Stored = {}): PlannedObject {
  const planner = new Planner({
    app: () => app,
    job: (id) => (id === job?.spec.id ? job : undefined),
    enforcesRole: () => false,
    defaults,
    nowMs: 0,
  });
  planner.add(JSON.parse(JSON.stringify(document)), []);
  return assertPresent(planner.finish().objects[0], 'the document defines an app or job');
}
