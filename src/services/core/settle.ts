/**
 * Reconciles every changed app and applies the decisions, then advances rollouts and deployments. Stops when nothing is
 * left or the step's budget is used up.
 */
import { hasPersistentVolumes } from '../spec/app-traits.js';
import type { AppBook } from './app-book.js';
import type { Context } from './context.js';
import { checkDeployment, removeApp } from './deployments.js';
import { addWaiting, drainMsOf, forget, stop } from './instances.js';
import { type Decision, reconcileApp } from './reconcile-app.js';
import { addResidents, tidyResidents } from './residents.js';
import { advanceRollout } from './rollouts.js';
import { applyTimerSettings } from './timer-settings.js';

/** Maximum number of launches, and of kills, in one reconciliation of an app. */
const MOST_AT_ONCE = 500;

/** Reconciles changed apps within `budget`. Returns whether any remain. */
export function settle(context: Context, budget: number): boolean {
  let left = budget;
  do {
    for (const appId of context.changed) {
      if (left <= 0) return true;
      context.changed.delete(appId);
      left -= 1 + lookAt(context, appId);
    }
    checkDeployments(context);
  } while (context.changed.size > 0);
  return false;
}

/**
 * Reconciles one app and returns the number of instances queued or stopped. The app is reconciled again if more remain.
 */
function lookAt(context: Context, appId: string): number {
  const book = context.books.book(appId);
  if (book === undefined) {
    context.placing.appChanged(context, appId);
    return 0;
  }
  applyTimerSettings(context, book);
  const isResident = hasPersistentVolumes(book.app.spec);
  if (isResident) tidyResidents(context, book);
  const { launch, end } = reconcileApp(book, MOST_AT_ONCE);
  for (const { instance, why } of end) {
    if (instance.phase === 'waiting') forget(context, book, instance, 'Killed');
    else stop(context, book, { ...instance, isRetired: true }, why === 'deleted' ? 0 : drainMsOf(book));
  }
  const added = isResident ? addResidents(context, book, launch) : addAll(context, book, launch);
  if (book.app.isDeleting && book.instances.size === 0) removeApp(context, appId);
  else advanceRollout(context, book);
  const done = end.length + added;
  if (done === 0) book.losses = 0;
  context.placing.appChanged(context, appId);
  return done;
}

function addAll(context: Context, book: AppBook, launch: Decision['launch']): number {
  for (const { version, count } of launch) for (let i = 0; i < count; i++) addWaiting(context, book, version);
  return launch.reduce((sum, { count }) => sum + count, 0);
}

function checkDeployments(context: Context): void {
  for (const { deploymentId } of context.endedRollouts.splice(0)) context.checked.add(deploymentId);
  for (const id of context.checked) {
    context.checked.delete(id);
    checkDeployment(context, id);
  }
}
