/** Maps the phase of an instance to the `condition` in Marathon's events and responses. */
import type { Instance } from './model.js';

export type Condition =
  | 'Scheduled'
  | 'Provisioned'
  | 'Staging'
  | 'Starting'
  | 'Running'
  | 'Unreachable'
  | 'UnreachableInactive'
  | 'Killing';

export function conditionOf({ phase, task }: Pick<Instance, 'phase' | 'task'>): Condition {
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
