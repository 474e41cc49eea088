/** Builds the available actions for a project, app, job or run, with confirmation prompts that match the web UI's wording. */

import { formatCount, workloadName } from '../../../../base/text/format.js';
import {
  appChangePrompt,
  type ChangePrompt,
  jobChangePrompt,
  MAX_APP_INSTANCES,
  projectChangePrompt,
} from '../../../fields/services/change-prompts.js';
import type { ListedApp } from '../../../fields/services/service-fields.js';
import type {
  AppChange,
  AppVersion,
  JobChange,
  JobRow,
  ListedProject,
  ProjectChange,
  RolloutControlAction,
  RunRow,
} from '../../../fields/services/service-rows.js';
import type { ConfirmationPrompt, MenuAction, ScreenContext, ScreenEffect } from '../../effects.js';
import { clusterLabel } from '../../overlays/confirmations.js';
import type { UiCommand } from '../../ui.js';

const STEP_KEYS: Readonly<Record<RolloutControlAction, string>> = { promote: 'g', pause: 'p', resume: 'u', abort: 'a' };

const PROJECT_KEYS = { ...STEP_KEYS, rollback: 'b', restart: 'r', stop: 'p', start: 'u' };

export function projectActions(
  { changes, key: project }: ListedProject,
  context: ScreenContext,
): readonly MenuAction[] {
  const withConfirmation = (change: ProjectChange, typed?: string): MenuAction => {
    const prompt = projectChangePrompt(project, change);
    const effect = confirmEffect(prompt, context, { command: { kind: 'change-project', project, change }, typed });
    return { key: PROJECT_KEYS[change.action], name: prompt.name, description: prompt.description, effect };
  };
  return changes.flatMap((change) => {
    if (change.action !== 'rollback') return withConfirmation(change);
    const risky = withConfirmation({ ...change, accept_data_risk: true }, project);
    return [withConfirmation(change), { ...risky, key: 'B', description: 'The same, with --accept-data-risk.' }];
  });
}

/** Returns the actions available for an app. `toVersions` opens the page for choosing a rollback version. */
export function appActions(app: ListedApp, context: ScreenContext, toVersions: ScreenEffect): readonly MenuAction[] {
  if (app.state === 'deleting') return [];
  const withConfirmation = (key: string, change: AppChange): MenuAction => {
    const { description, name } = appChangePrompt(app, change);
    return { key, name, description, effect: confirmAppChange(app, change, context) };
  };
  const back: MenuAction = {
    key: 'b',
    name: 'Roll back',
    description: 'Deploys an earlier version.',
    effect: toVersions,
  };
  return [
    ...app.steps.map((action) => withConfirmation(STEP_KEYS[action], { action })),
    {
      key: 's',
      name: 'Scale',
      description: 'Changes the number of instances.',
      effect: promptForInstances(app, context),
    },
    ...(app.wanted > 0 ? [withConfirmation('r', { action: 'restart', force: app.isLocked })] : []),
    ...(app.hasOlderVersions ? [back] : []),
    withConfirmation('d', { action: 'delete' }),
  ];
}

function promptForInstances(app: ListedApp, context: ScreenContext): ScreenEffect {
  return {
    kind: 'input',
    input: {
      label: `instances (currently ${formatCount(app.wanted)}): `,
      read: (text) => {
        const instances = Number(text);
        if (!/^\d+$/.test(text) || instances > MAX_APP_INSTANCES)
          return `enter a number from 0 to ${MAX_APP_INSTANCES}`;
        return confirmAppChange(app, { action: 'scale', instances, force: app.isLocked }, context);
      },
    },
  };
}

/** `version` is the target of a rollback. */
export function confirmAppChange(
  app: ListedApp,
  change: AppChange,
  context: ScreenContext,
  version?: AppVersion,
): ScreenEffect {
  const isForced = 'force' in change && change.force;
  return confirmEffect(appChangePrompt(app, change, version), context, {
    diff: version?.rollbackDiff,
    command: { kind: 'change-app', app: app.key, change },
    more: isForced ? ['This cancels the deployment that is in progress.'] : [],
    typed: change.action === 'delete' ? workloadName(app.key) : undefined,
  });
}

/** Returns the actions available for a job. `run` is the selected run, or the latest one. */
export function jobActions(job: JobRow, run: RunRow | undefined, context: ScreenContext): readonly MenuAction[] {
  const withConfirmation = (key: string, change: JobChange) => jobAction(key, job.key, change, context);
  const ofSchedule = job.isSuspended
    ? withConfirmation('u', { action: 'resume' })
    : withConfirmation('p', { action: 'suspend' });
  return [
    withConfirmation('n', { action: 'run' }),
    ...(run?.step == null
      ? []
      : [withConfirmation(run.step === 'stop' ? 's' : 'r', { action: run.step, run: run.key })]),
    ...(job.schedule === '' ? [] : [ofSchedule]),
    withConfirmation('d', { action: 'delete' }),
  ];
}

export function jobAction(key: string, job: string, change: JobChange, context: ScreenContext): MenuAction {
  const { description, name } = jobChangePrompt(job, change);
  return { key, name, description, effect: confirmJobChange({ key: job }, change, context) };
}

export function confirmJobChange(
  { key }: Pick<JobRow, 'key'>,
  change: JobChange,
  context: ScreenContext,
): ScreenEffect {
  return confirmEffect(jobChangePrompt(key, change), context, {
    command: { kind: 'change-job', job: key, change },
    typed: change.action === 'delete' ? workloadName(key) : undefined,
  });
}

function confirmEffect(
  { description, summary: title }: ChangePrompt,
  context: ScreenContext,
  {
    more = [],
    typed,
    diff,
    command,
  }: { readonly command: UiCommand; readonly more?: readonly string[] } & Pick<ConfirmationPrompt, 'diff' | 'typed'>,
): ScreenEffect {
  const lines = [description, ...more];
  return {
    kind: 'confirm',
    question: { title, lines, diff, question: `${title} on ${clusterLabel(context)}?`, typed, commands: [command] },
  };
}

/** Returns the effect that opens the action menu, or an explanatory message if there are no actions. */
export function openActionMenuEffect(name: string, actions: readonly MenuAction[]): ScreenEffect {
  if (actions.length === 0) return { kind: 'toast', text: `${name} is being deleted.` };
  return { kind: 'actions', title: name, actions };
}
