/** Implements `app exec`: runs `task exec` in one instance of an app. */

import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { AppReport } from '../../../services/api/reports.js';
import { findAppAndInstance, instanceUuid, resolveMemberIndex } from '../../../views/fields/services/app-name.js';
import { INSTANCE_LABEL_LENGTH } from '../../../views/fields/services/log-tasks.js';
import { instanceTaskId, refuseUnknownContainer } from '../../../views/fields/services/pod-containers.js';
import { replaceControlChars } from '../../../views/text/width.js';
import {
  type ServicesSession,
  type ServicesSessionFlags,
  withServicesSession,
} from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { type ExecOptions, runInContainer, validateExecArgs } from '../task/exec-task.js';
import { findContainer, type TaskContainer } from '../task/task-container.js';

type Instance = NonNullable<AppReport['instances']>[number];

/** Runs the command in `reference` (APP or APP/INSTANCE) and returns the exit status. */
export function execInApp(
  options: Omit<ExecOptions, 'framework'>,
  flags: ServicesSessionFlags & { readonly container?: string | undefined },
): Promise<number> {
  validateExecArgs(options, 'app');
  return withServicesSession(flags, async (session) => {
    const task = await findAppContainer(options.reference, session, flags.container);
    if (task.choice !== undefined)
      session.console.printMessage(`mesoctl: using instance ${task.choice} on ${task.hostname}`);
    return runInContainer(options, task, session.cluster);
  });
}

/** Finds a container of APP or APP/INSTANCE. `choice` names the instance if it was chosen from several. */
export async function findAppContainer(
  reference: string,
  { cluster, services }: ServicesSession,
  container?: string,
): Promise<TaskContainer & { readonly choice: string | undefined }> {
  const { intended, report } = await withinTimeout(cluster.timeoutMs, 'the app', async (signal) => {
    const { app, instance } = findAppAndInstance(await services.apps(signal, reference), reference);
    return { report: (await services.app(app.id, signal)) ?? app, intended: instance };
  });
  refuseUnknownContainer(report, container);
  const chosen = chooseInstance(report, resolveMemberIndex(report, intended));
  const taskReference = { reference: instanceTaskId(chosen, container), framework: undefined };
  const task = await findContainer(taskReference, cluster).catch((error) => {
    throw translateTaskNotFoundError(error, chosen);
  });
  const name = `${workloadName(report.id)}/${instanceUuid(chosen.id).slice(0, INSTANCE_LABEL_LENGTH)}`;
  return { ...task, choice: intended === undefined && (report.instances?.length ?? 0) > 1 ? name : undefined };
}

/**
 * Converts NOT_FOUND to AGENT_UNREACHABLE if the instance's agent is disconnected. A new leader does not know an
 * agent's tasks until the agent reregisters.
 */
export function translateTaskNotFoundError(error: unknown, { isAgentAway, place, taskId }: Instance): unknown {
  if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND' || isAgentAway !== true || place === undefined)
    return error;
  const host = replaceControlChars(place.host);
  return new MesoError(
    'AGENT_UNREACHABLE',
    `${replaceControlChars(taskId)} is on ${host}, which is not connected to the master`,
    {
      cause: error,
      details: { task: taskId, agent: place.agentId },
      suggestions: [sh`mesoctl agent show ${host}`],
    },
  );
}

/**
 * Selects an instance by the UUID prefix `intended`. Without one, it picks the same instance for as long as that is ready.
 * Throws NOT_FOUND, AMBIGUOUS or REFUSED.
 */
export function chooseInstance(
  { id, instances = [] }: Pick<AppReport, 'id' | 'instances'>,
  instanceRef: string | undefined,
): Instance {
  const name = workloadName(id);
  if (instanceRef === undefined) {
    const running = instances.filter(({ phase }) => phase === 'running');
    const rank = ({ isAgentAway, isReady }: Instance): number => (isAgentAway === true ? 2 : Number(!isReady));
    const [best] = running.sort((a, b) => rank(a) - rank(b) || (a.id < b.id ? -1 : 1));
    if (best !== undefined) return best;
    throw new MesoError('REFUSED', `${name} has no running instances`, { suggestions: [sh`mesoctl why app ${name}`] });
  }
  const suggestions = [sh`mesoctl app show ${name}`];
  const [first, ...others] = instances.filter(
    (one) => one.id === instanceRef || instanceUuid(one.id).startsWith(instanceRef),
  );
  const shown = replaceControlChars(instanceRef);
  if (first === undefined) throw new MesoError('NOT_FOUND', `${name} has no instance ${shown}`, { suggestions });
  if (others.length > 0)
    throw new MesoError('AMBIGUOUS', `${others.length + 1} instances of ${name} begin with "${shown}"`, {
      suggestions,
    });
  // A draining instance is still running.
  if (first.phase === 'running' || first.phase === 'stopping') return first;
  throw new MesoError('REFUSED', `${name}/${shown} is not running: it is ${first.finished?.outcome ?? first.phase}`, {
    suggestions,
  });
}
