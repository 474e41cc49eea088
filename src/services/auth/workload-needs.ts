/**
 * Computes the team policy grants that a definition requires. It builds sample tasks and inspects them as the masters
 * would, so that both reach the same result. Pure.
 */
import { seededRandom } from '../../base/random.js';
import { type ContainerNeed, needsOfTask } from '../../security/rules/team-policy.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { taskTemplateOf } from '../jobs/run-demand.js';
import { buildTaskOrTaskGroup } from '../placement/task/task-group.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { RunSpec } from '../spec/job-spec.js';

const TASK_ID = 'app.instance-00000000-0000-0000-0000-000000000000._app.1';
const AMPLE_RESOURCES = ['cpus', 'mem', 'disk', 'gpus'].map(
  (name): mesos.Resource => ({ name, type: 'SCALAR', scalar: { value: Number.MAX_SAFE_INTEGER } }),
);

/** Returns what the workload's tasks need a team's policy to allow. `defaultUser` is the framework's user. */
export function needsOfWorkload(workload: AppSpec | RunSpec, defaultUser: string): readonly ContainerNeed[] {
  const spec =
    'id' in workload
      ? workload
      : taskTemplateOf({ id: 'job', description: '', labels: {}, run: workload, schedules: [] });
  const { group, task } = buildTaskOrTaskGroup({
    demand: { spec, configId: '' },
    waiting: { taskId: TASK_ID },
    place: { agentId: '', host: '', ports: [] },
    resources: AMPLE_RESOURCES,
    random: seededRandom(0),
    features: { docker: true },
  });
  const tasks = group?.task_group.tasks?.map((member) => ({ ...member, executor: group.executor })) ?? [
    { ...task, resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: spec.mem } } as const] },
  ];
  return tasks.flatMap((one) => needsOfTask(one, { user: defaultUser }));
}
