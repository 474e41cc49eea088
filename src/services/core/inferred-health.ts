/** Earlier releases did not store which versions of an app had been healthy. This module infers it from the history and the rollout. */
import type { AppBook } from './app-book.js';
import type { Context } from './context.js';
import { storeApp } from './history.js';
import { lastHealthyOf, withInferredHealth } from './releases.js';
import { hasEnded } from './rollouts.js';

/** Call it once all records are loaded. */
export function inferHealth(context: Context): void {
  for (const appId of context.books.apps.keys()) {
    const book = context.books.book(appId);
    if (book !== undefined) inferHealthOf(context, book);
  }
}

function inferHealthOf(context: Context, book: AppBook): void {
  const stored = [book.app, ...book.older];
  if (stored.every(({ isUnproven }) => isUnproven !== undefined)) return;
  const versions = withInferredHealth(stored, book.rollout);
  const [app = book.app, ...older] = versions;
  context.books.setApp(app);
  const hasNewMarks = older.some(({ isUnproven }, at) => isUnproven === true && book.older[at]?.isUnproven !== true);
  book.older = older;
  // The rollout is part of the evidence, and it is deleted when it completes.
  if (hasNewMarks) context.outbox.put({ kind: 'versions', appId: app.spec.id, versions: older });

  // Earlier releases could make a version that had been rolled back the target of the next rollback.
  const { rollout } = book;
  if (rollout?.from === undefined || rollout.state === 'returning' || hasEnded(rollout)) return;
  const healthy = lastHealthyOf(versions);
  if (healthy === undefined || book.appOf(rollout.from)?.isUnproven !== true) return;
  book.rollout = { ...rollout, from: healthy.lastConfigChangeAt };
  storeApp(context, book);
}
