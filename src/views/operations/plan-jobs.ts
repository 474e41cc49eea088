/** Decides what a deployment sends for each job, given the job as it is now. */

import { MesoError } from '../../base/error.js';
import { withinTimeout } from '../../client/within-timeout.js';
import { jobWarnings, normalizeJobDefinition, writeBatchSettings } from '../../services/api/definition-formats.js';
import {
  type AccountDefaults,
  cycleMessage,
  formatWarning,
  isDeepEqual,
  isSpecErrors,
  type JobSpec,
  parentsFirst,
  unknownParentMessage,
} from '../../services/api/definitions.js';
import { dueTimeText } from '../../services/api/messages/due-time.js';
import type { JobReport } from '../../services/api/reports.js';
import type { DefinitionWithFile, LocatedDefinition, Warn } from './parse-definitions.js';
import type { DeploySession } from './session.js';

export interface JobDeployPlan extends Pick<LocatedDefinition, 'id' | 'json' | 'locate'> {
  readonly known: JobReport | undefined;
  readonly spec: JobSpec;
  readonly hasChanges: boolean;
}

/** Validates the jobs against their stored definitions, and changes nothing. Parents come before their children. */
export async function planJobs(
  found: readonly DefinitionWithFile[],
  { cluster, nowMs, services }: DeploySession,
  defaults: AccountDefaults,
  warn: Warn,
): Promise<readonly JobDeployPlan[]> {
  const jobs: JobDeployPlan[] = [];
  for (const { definition, file } of found) {
    const { id, locate } = definition;
    const known = await withinTimeout(cluster.timeoutMs, 'the response', (signal) => services.job(id, signal));
    const { files, pullSecret, resourceLimits, scope } = known?.spec.run ?? {};
    // The API keeps these keys if a request omits them, but a file is the whole definition.
    const run = {
      ...(files && { files: null }),
      ...(pullSecret && { pull_secret: null }),
      ...(resourceLimits && { resourceLimits: null }),
      ...(scope && { scope: null }),
      ...Object.fromEntries(Object.keys(writeBatchSettings(known?.spec.run)).map((key) => [key, null])),
      ...(definition.json.run as object),
    };
    const json = { ...(known?.spec.suspended && { suspended: false }), ...definition.json, run };
    const spec = normalizeJobDefinition(json, nowMs(), { before: known?.spec, defaults });
    if (isSpecErrors(spec))
      throw new MesoError('BAD_INPUT', `${file}: ${id}: ${spec.errors.map(({ why }) => why).join('; ')}`);
    for (const warning of jobWarnings(json, spec)) warn(`${file}: ${id}: ${formatWarning(warning)}`);
    jobs.push({ id, json, known, locate, spec, hasChanges: !isDeepEqual(known?.spec, spec) });
  }
  if (jobs.every(({ hasChanges, spec }) => !hasChanges || spec.dependencies === undefined)) return jobs;
  return inDependencyOrder(jobs, await withinTimeout(cluster.timeoutMs, 'the jobs', (signal) => services.jobs(signal)));
}

/** Validates the graph that the plans result in. In this order, no intermediate graph has an unknown parent or a cycle. */
function inDependencyOrder(plans: readonly JobDeployPlan[], stored: readonly JobReport[]): readonly JobDeployPlan[] {
  const specs = new Map([...stored, ...plans].map(({ spec }) => [spec.id, spec]));
  const planned = new Map(plans.map((plan) => [plan.id, plan]));
  const { cycle, order } = parentsFirst(planned.keys(), (id) => specs.get(id)?.dependencies);
  for (const { id, known, locate, spec } of plans) {
    const invalid = (why: string) =>
      new MesoError('BAD_INPUT', locate([['after'], ['dependencies'], ['parents']], `${id}: ${why}`));
    // An existing parent may be hidden from this account.
    const unknown = spec.dependencies?.find(
      (parent) => !specs.has(parent) && !known?.spec.dependencies?.includes(parent),
    );
    if (unknown !== undefined) throw invalid(unknownParentMessage(unknown));
    if (cycle?.includes(id)) throw invalid(cycleMessage(cycle));
  }
  return order.flatMap((id) => planned.get(id) ?? []);
}

export function describeJobPlan({ hasChanges, id, known, spec }: JobDeployPlan, dueAt: number | undefined): string {
  const what = known === undefined ? 'new job' : hasChanges ? 'changed job' : 'no changes';
  if (spec.dependencies !== undefined)
    return `${id}: ${what}, ${spec.suspended ? 'suspended' : `runs after ${spec.dependencies.join(', ')}`}.`;
  return `${id}: ${what}${dueAt === undefined ? '' : `, next at ${dueTimeText(dueAt, spec.schedules)}`}.`;
}
