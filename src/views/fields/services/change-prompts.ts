/** Confirmation prompts and success messages for app and job changes, shared by the web UI and `top`. Pure. */
import { formatCount, formatCounted } from '../../../base/text/format.js';
import type { AppChange, AppRow, JobChange, RolloutStep } from './service-rows.js';

/** Maximum instance count that a user can enter when scaling an app. */
export const MAX_APP_INSTANCES = 100_000;

export interface ChangePrompt {
  /** Label of the button or menu item. */
  readonly name: string;
  /** Title of the confirmation prompt, without the cluster name: `Restart /shop/web`. */
  readonly what: string;
  /** The effect of the change, in one or two sentences. */
  readonly about: string;
}

const STEPS: Readonly<Record<RolloutStep, { readonly name: string; readonly about: string; readonly done: string }>> = {
  promote: { name: 'Promote', about: 'The new version takes over from all old instances.', done: 'goes on' },
  pause: {
    name: 'Pause',
    about: 'Old and new instances run side by side until somebody resumes it.',
    done: 'is paused',
  },
  resume: { name: 'Resume', about: 'The new version goes on to take over.', done: 'goes on' },
  abort: { name: 'Abort', about: 'It goes back to the version before.', done: 'goes back' },
};

export function appChangePrompt(
  { hasData, key, wanted }: Pick<AppRow, 'hasData' | 'key' | 'wanted'>,
  change: AppChange,
): ChangePrompt {
  const instances = formatCounted(wanted, 'instance');
  switch (change.action) {
    case 'scale': {
      const suspended = change.instances === 0 ? ' It is suspended then.' : '';
      return {
        name: 'Scale',
        what: `Scale ${key}`,
        about: `From ${instances} to ${formatCount(change.instances)}.${suspended}`,
      };
    }
    case 'restart':
      return {
        name: 'Restart',
        what: `Restart ${key}`,
        about: `New tasks take the place of ${instances}, a few at a time.`,
      };
    case 'rollback':
      return {
        name: 'Bring back',
        what: `Bring back an older ${key}`,
        about: `The version of ${change.version} takes over, a few instances at a time.`,
      };
    case 'delete': {
      const data = hasData === true ? ' All data in its persistent volumes is deleted.' : '';
      return {
        name: 'Delete',
        what: `Delete ${key}`,
        about: `${instances} will end, and its versions are forgotten.${data}`,
      };
    }
    default: {
      const { about, name } = STEPS[change.action];
      return { name, what: `${name} the change of ${key}`, about };
    }
  }
}

export function appChangeOutcome(app: string, change: AppChange): string {
  switch (change.action) {
    case 'scale':
      return `scaling ${app} to ${change.instances}`;
    case 'restart':
      return `restarting ${app}`;
    case 'rollback':
      return `${app} goes back to an older version`;
    case 'delete':
      return `deleting ${app}`;
    default:
      return `the change of ${app} ${STEPS[change.action].done}`;
  }
}

export function jobChangePrompt(job: string, change: JobChange): ChangePrompt & { readonly outcome: string } {
  switch (change.action) {
    case 'run':
      return { name: 'Run now', what: `Run ${job}`, about: 'Once, beside its schedule.', outcome: `${job} runs` };
    case 'stop':
      return {
        name: 'Stop',
        what: `Stop this run of ${job}`,
        about: `${change.run} is ended, and not tried again.`,
        outcome: `stopping a run of ${job}`,
      };
    case 'retry':
      return {
        name: 'Retry',
        what: `Retry this run of ${job}`,
        about: `A new run of the job as it is now, with the command and the variables that ${change.run} was given.`,
        outcome: `${job} runs again`,
      };
    case 'suspend':
      return {
        name: 'Suspend',
        what: `Suspend ${job}`,
        about: 'It does not run by its schedule until it is resumed. Runs that live go on.',
        outcome: `${job} is suspended`,
      };
    case 'resume':
      return {
        name: 'Resume',
        what: `Resume ${job}`,
        about: 'It runs by its schedule again. What was due meanwhile is not caught up with.',
        outcome: `${job} runs by itself again`,
      };
    case 'delete':
      return {
        name: 'Delete',
        what: `Delete ${job}`,
        about: 'All its runs are forgotten; those that live are ended.',
        outcome: `deleted ${job}`,
      };
  }
}
