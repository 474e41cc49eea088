/** Maps the phase of an instance to the `condition` in Marathon's events and responses. */
import type { Instance } from '../../records/instances.js';

export type MarathonCondition =
  'Scheduled' | 'Provisioned' | 'Staging' | 'Starting' | 'Running' | 'Unreachable' | 'UnreachableInactive' | 'Killing';

export function marathonConditionOf({ phase, task }: Pick<Instance, 'phase' | 'task'>): MarathonCondition {
  switch (phase) {
    case 'waiting':
      return 'Scheduled';
    case 'placed':
      return 'Provisioned';
    case 'starting':
      return task?.state === 'TASK_STARTING' ? 'Starting' : 'Staging';
    case 'running':
      return 'Running';
    case 'unreachable':
      return 'Unreachable';
    case 'replaced':
      return 'UnreachableInactive';
    case 'stopping':
      return 'Killing';
  }
}
