/** Builds the available actions for an app, job or run, with confirmation prompts that match the web UI's wording. */

import { formatCount } from '../../../base/text/format.js';
import { appChangeWords, type ChangeWords, jobChangeWords, MOST_INSTANCES } from '../../facts/change-words.js';
import type { ListedApp } from '../../facts/service-fields.js';
import type { AppChange, JobChange, JobRow, RolloutStep, RunRow } from '../../facts/service-rows.js';
import { sanitize } from '../../text/width.js';
import type { Wish } from '../ui.js';
import { clusterOf } from './questions.js';
import type { Action, Effect, ScreenWorld } from './screen.js';

const STEP_KEYS: Readonly<Record<RolloutStep, string>> = { promote: 'g', pause: 'p', resume: 'u', abort: 'a' };

/** Returns the actions available for an app. `toVersions` opens the page for choosing a rollback version. */
export function appActions(app: ListedApp, world: ScreenWorld, toVersions: Effect): readonly Action[] {
  if (app.state === 'deleting') return [];
  const asking = (key: string, change: AppChange): Action => {
    const { about, name } = appChangeWords(app, change);
    return { key, name, about, effect: appQuestion(app, change, world) };
  };
  const back: Action = { key: 'b', name: 'Roll back', about: 'Bring back an older version.', effect: toVersions };
  return [
    ...app.steps.map((action) => asking(STEP_KEYS[action], { action })),
    { key: 's', name: 'Scale', about: 'Another number of instances.', effect: askForInstances(app, world) },
    ...(app.wanted > 0 ? [asking('r', { action: 'restart', force: app.isLocked })] : []),
    ...(app.hasOlderVersions ? [back] : []),
    asking('d', { action: 'delete' }),
  ];
}

function askForInstances(app: ListedApp, world: ScreenWorld): Effect {
  return {
    kind: 'input',
    input: {
      label: `instances (now ${formatCount(app.wanted)}): `,
      read: (text) => {
        const instances = Number(text);
        if (!/^\d+$/.test(text) || instances > MOST_INSTANCES) return `a number from 0 to ${MOST_INSTANCES}`;
        return appQuestion(app, { action: 'scale', instances, force: app.isLocked }, world);
      },
    },
  };
}

export function appQuestion(app: ListedApp, change: AppChange, world: ScreenWorld): Effect {
  const isForced = 'force' in change && change.force;
  return question(appChangeWords(app, change), world, {
    wish: { kind: 'change-app', app: app.key, change },
    more: isForced ? ['Another change is under way: this one ends it.'] : [],
    typed: change.action === 'delete' ? app.key.slice(1) : undefined,
  });
}

/** Returns the actions available for a job. `run` is the selected run, or the latest one. */
export function jobActions(job: JobRow, run: RunRow | undefined, world: ScreenWorld): readonly Action[] {
  const asking = (key: string, change: JobChange): Action => {
    const { about, name } = jobChangeWords(job.key, change);
    return { key, name, about, effect: jobQuestion(job, change, world) };
  };
  const ofSchedule = job.isSuspended ? asking('u', { action: 'resume' }) : asking('p', { action: 'suspend' });
  return [
    asking('n', { action: 'run' }),
    ...(run?.step == null ? [] : [asking(run.step === 'stop' ? 's' : 'r', { action: run.step, run: run.key })]),
    ...(job.schedule === '' ? [] : [ofSchedule]),
    asking('d', { action: 'delete' }),
  ];
}

export function jobQuestion({ key }: JobRow, change: JobChange, world: ScreenWorld): Effect {
  return question(jobChangeWords(key, change), world, {
    wish: { kind: 'change-job', job: key, change },
    typed: change.action === 'delete' ? key : undefined,
  });
}

function question(
  { about, what }: ChangeWords,
  world: ScreenWorld,
  {
    more = [],
    typed,
    wish,
  }: { readonly wish: Wish; readonly more?: readonly string[]; readonly typed: string | undefined },
): Effect {
  const title = sanitize(what);
  const lines = [about, ...more].map(sanitize);
  return {
    kind: 'confirm',
    question: { title, lines, question: `${title} on ${clusterOf(world)}?`, typed, wishes: [wish] },
  };
}

/** Returns the effect that opens the action menu, or an explanatory message if there are no actions. */
export function actionMenu(name: string, actions: readonly Action[]): Effect {
  if (actions.length === 0) return { kind: 'say', text: `${name} is being deleted.` };
  return { kind: 'actions', title: sanitize(name), actions };
}
