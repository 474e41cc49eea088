/** Confirmation prompts and success messages for project, app and job changes, shared by the web UI and `top`. Pure. */

import { formatCount, formatCountWithNoun, workloadName } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import type { AppChange, AppRow, AppVersion, JobChange, ProjectChange, RolloutControlAction } from './service-rows.js';

/** Maximum instance count that a user can enter when scaling an app. */
export const MAX_APP_INSTANCES = 100_000;

export interface ChangePrompt {
  /** Label of the button or menu item. */
  readonly name: string;
  /** Title of the confirmation prompt, without the cluster name: `Restart shop/web`. */
  readonly summary: string;
  /** The effect of the change, in one or two sentences. */
  readonly description: string;
}

const STEPS: Readonly<
  Record<RolloutControlAction, { readonly name: string; readonly description: string; readonly done: string }>
> = {
  promote: {
    name: 'Promote',
    description: 'Replaces all remaining old instances with the new version.',
    done: 'is continuing',
  },
  pause: {
    name: 'Pause',
    description: 'Old and new instances run side by side until the rollout is resumed.',
    done: 'is paused',
  },
  resume: { name: 'Resume', description: 'Continues rolling out the new version.', done: 'is continuing' },
  abort: { name: 'Abort', description: 'Rolls back to the previous version.', done: 'was aborted' },
};

export function appChangePrompt(
  { hasData, key, wanted }: Pick<AppRow, 'hasData' | 'key' | 'wanted'>,
  change: AppChange,
  target?: AppVersion,
): ChangePrompt {
  const instances = formatCountWithNoun(wanted, 'instance');
  switch (change.action) {
    case 'scale': {
      const suspended = change.instances === 0 ? ' This suspends the app.' : '';
      return {
        name: 'Scale',
        summary: `Scale ${workloadName(key)}`,
        description: `From ${instances} to ${formatCount(change.instances)}.${suspended}`,
      };
    }
    case 'restart':
      return {
        name: 'Restart',
        summary: `Restart ${workloadName(key)}`,
        description: `Replaces ${instances} in a rolling restart.`,
      };
    case 'rollback':
      return {
        name: 'Roll back',
        summary: `Roll back ${workloadName(key)}`,
        description: `Deploys ${target ? `v${target.number}` : `version ${change.version}`}, a few instances at a time.`,
      };
    case 'delete': {
      const data = hasData === true ? ' All data in its persistent volumes is deleted.' : '';
      return {
        name: 'Delete',
        summary: `Delete ${workloadName(key)}`,
        description: `Stops ${instances} and deletes the version history.${data}`,
      };
    }
    default: {
      const { description, name } = STEPS[change.action];
      return { name, summary: `${name} the rollout of ${workloadName(key)}`, description };
    }
  }
}

export function appChangeAcceptedText(app: string, change: AppChange): string {
  switch (change.action) {
    case 'scale':
      return `scaling ${workloadName(app)} to ${change.instances}`;
    case 'restart':
      return `restarting ${workloadName(app)}`;
    case 'rollback':
      return `rolling back ${workloadName(app)}`;
    case 'delete':
      return `deleting ${workloadName(app)}`;
    default:
      return `the rollout of ${workloadName(app)} ${STEPS[change.action].done}`;
  }
}

export function jobChangePrompt(job: string, change: JobChange): ChangePrompt & { readonly outcome: string } {
  switch (change.action) {
    case 'run':
      return {
        name: 'Run now',
        summary: `Run ${workloadName(job)}`,
        description: 'Starts one run in addition to any scheduled runs.',
        outcome: `started a run of ${workloadName(job)}`,
      };
    case 'stop':
      return {
        name: 'Stop',
        summary: `Stop this run of ${workloadName(job)}`,
        description: `Stops ${change.run} without retrying it.`,
        outcome: `stopping a run of ${workloadName(job)}`,
      };
    case 'retry':
      return {
        name: 'Retry',
        summary: `Retry this run of ${workloadName(job)}`,
        description: `Starts a new run from the current job definition, with the command and environment variables of ${change.run}.`,
        outcome: `retrying a run of ${workloadName(job)}`,
      };
    case 'suspend':
      return {
        name: 'Suspend',
        summary: `Suspend ${workloadName(job)}`,
        description: 'Disables the schedule until the job is resumed. Active runs continue.',
        outcome: `suspended ${workloadName(job)}`,
      };
    case 'resume':
      return {
        name: 'Resume',
        summary: `Resume ${workloadName(job)}`,
        description: 'Enables the schedule. Runs that were due while the job was suspended are skipped.',
        outcome: `resumed ${workloadName(job)}`,
      };
    case 'delete':
      return {
        name: 'Delete',
        summary: `Delete ${workloadName(job)}`,
        description: 'Stops active runs and deletes the run history.',
        outcome: `deleted ${workloadName(job)}`,
      };
  }
}

export function projectChangePrompt(
  project: string,
  change: ProjectChange,
): ChangePrompt & { readonly outcome: string } {
  const release = `release ${change.from} of ${project}`;
  const superseding = 'force' in change && change.force ? ` This supersedes release ${change.from}.` : '';
  const prompt = (name: string, doing: string, object: string, description: string) => ({
    name,
    summary: `${name} ${object}`,
    description: description + superseding,
    outcome: `${doing} ${object}`,
  });
  switch (change.action) {
    case 'rollback': {
      const description = change.accept_data_risk
        ? 'Also restores services whose data may have been upgraded. The data stays as it is, and the old version may fail on it or corrupt it.'
        : `Restores the services of release ${change.release}, but no data. A service whose data may have been upgraded keeps its version, unless you accept the data risk.`;
      return prompt('Roll back', 'rolling back', `${project} to release ${change.release}`, description);
    }
    case 'promote':
      return prompt('Promote', 'promoting', release, STEPS.promote.description);
    case 'abort':
      return prompt('Abort', 'aborting', release, 'Ends the release, and rolls it back where possible.');
    case 'restart':
      return prompt(
        'Restart',
        'restarting',
        project,
        'Restarts every service with the same image and data. Expect a short outage: by default, a service from a Compose file or with a volume stops before it starts again.',
      );
    case 'stop':
      return prompt('Stop', 'stopping', project, 'Stops all instances and schedules. The data stays.');
    case 'start':
      return prompt('Start', 'starting', project, 'Starts the services and resumes the schedules.');
  }
}

export function projectChangeCommand(project: string, change: ProjectChange): string {
  const words = ['mesoctl', 'project', change.action, project];
  if (change.action === 'rollback') {
    words.push(String(change.release));
    if (change.keep_secrets) words.push('--keep-secrets');
    if (change.accept_data_risk) words.push('--accept-data-risk');
  } else if ('force' in change && change.force) words.push('--force');
  return shellCommand(words);
}
