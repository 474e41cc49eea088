/** Implements `job delete`: deletes jobs and all their runs, including active ones. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import type { JobReport } from '../../../services/api/reports.js';
import { hasChildrenMessage, parentsFirst } from '../../../services/spec/rules/dependency-graph.js';
import { DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { type ServicesSessionFlags, withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { resolveWholeJobs } from './resolve-job.js';

export interface JobDeleteFlags extends ServicesSessionFlags {
  readonly yes: boolean;
  readonly confirm?: string | undefined;
  readonly 'no-input': boolean;
  readonly json: boolean;
}

/** Deletes the named jobs and returns the exit status. */
export function deleteJobs(names: readonly string[], flags: JobDeleteFlags): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { cluster, console, services } = session;
    const request = <T>(send: (signal: AbortSignal) => Promise<T>) =>
      withinTimeout(cluster.timeoutMs, 'the response', send);
    const named = new Set<string>();
    for (const name of names)
      for (const { spec } of await resolveWholeJobs(name, session, DESTRUCTIVE)) named.add(spec.id);
    const ids = childrenFirst(named, await request((signal) => services.jobs(signal)));
    const options: ConfirmOptions = { yes: flags.yes, noInput: flags['no-input'], confirm: flags.confirm };
    const question = {
      text: `Delete ${formatCountWithNoun(ids.length, 'job')} with all runs?`,
      items: ids.map(workloadName),
      hasDryRun: false,
    };
    const isExplicit = ids.length === 1 && cluster.context?.confirm !== 'name';
    if (!isExplicit && !(await confirm(question, options, { console, context: cluster.context }))) return 1;
    for (const id of ids) {
      await request((signal) => services.native.delete({ kind: 'job', name: id }, signal));
      console.printMessage(`${workloadName(id)} is deleted.`);
    }
    if (flags.json) await console.print(`${JSON.stringify(ids.map((id) => ({ id })))}\n`);
    return 0;
  });
}

/** Orders the jobs for deletion. Throws REFUSED if a job that remains depends on one of them. */
function childrenFirst(ids: ReadonlySet<string>, all: readonly JobReport[]): readonly string[] {
  const children = new Map([...ids].map((id): [string, string[]] => [id, []]));
  for (const { spec } of all) for (const parent of spec.dependencies ?? []) children.get(parent)?.push(spec.id);
  for (const [id, dependents] of children) {
    const remaining = dependents.filter((child) => !ids.has(child));
    if (remaining.length > 0)
      throw new MesoError('REFUSED', hasChildrenMessage(workloadName(id), remaining.map(workloadName)));
  }
  // With the edges reversed, the children come first.
  return parentsFirst(ids, (id) => children.get(id)).order;
}
