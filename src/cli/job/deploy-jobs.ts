/** The jobs of files that `app deploy` reads: they have nothing to wait for. */
import { MesoError } from '../../base/error.js';
import { isSame } from '../../services/core/configuration.js';
import { nextDueOf } from '../../services/jobs/due-times.js';
import { nextDue } from '../../services/jobs/schedule/next-due.js';
import { isSpecErrors } from '../../services/spec/spec-errors.js';
import { dueTimeText } from '../../views/facts/job.js';
import type { FoundDefinition } from '../app/definition-files.js';
import { withinTimeout } from '../cluster/session.js';
import type { ServicesSession } from '../services/services-session.js';
import { keptJob } from './kept-job.js';

export async function deployJobs(
  found: readonly FoundDefinition[],
  { cluster, console, nowMs, services }: ServicesSession,
  { isDry }: { readonly isDry: boolean },
): Promise<void> {
  const ask = <T>(send: (signal: AbortSignal) => Promise<T>) => withinTimeout(cluster.timeoutMs, 'the answer', send);
  const jobs = found.map(({ definition: { id, json }, file }) => {
    const spec = keptJob(json, nowMs());
    if (!isSpecErrors(spec)) return { id, json, spec };
    throw new MesoError('BAD_INPUT', `${file}: ${id}: ${spec.faults.map(({ why }) => why).join('; ')}`);
  });
  for (const { id, json, spec } of jobs) {
    const known = await ask((signal) => services.job(id, signal));
    const hasChanged = known === undefined || !isSame(known.spec, spec);
    const what = known === undefined ? 'new job' : hasChanged ? 'changed job' : 'nothing changes';
    const report = isDry || !hasChanged ? known : await ask((signal) => services.putJob(id, json, signal));
    const dueAt = isDry && hasChanged ? nextDueOf(spec, nowMs(), nextDue) : report?.nextDueAt;
    const next = dueAt === undefined ? '' : `, next at ${dueTimeText(dueAt, spec.schedules)}`;
    console.say(`${id}: ${what}${next}.`);
  }
}
