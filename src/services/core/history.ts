/** Apps as they were: the newest 50 older versions of each, and what its tasks still need to know. */
import type { AppBook } from './app-book.js';
import type { Context } from './context.js';
import type { App } from './model.js';

export const MAX_OLDER = 50;

/** Makes an app, or puts a new version in the place of today's, which goes into its history. The caller stores the app, with its rollout. */
export function putApp(context: Context, app: App): AppBook {
  const { books, outbox } = context;
  const before = books.book(app.spec.id);
  if (before !== undefined && before.app.version !== app.version) {
    before.older = withoutOldest([before.app, ...before.older], before);
    outbox.put({ kind: 'versions', appId: app.spec.id, versions: before.older });
  }
  context.changed.add(app.spec.id);
  return books.setApp(app);
}

/** Stores the app with everything about it that a successor needs. */
export function storeApp(context: Context, { app, endedTasks, lastFailure, rollout }: AppBook): void {
  context.outbox.put({ kind: 'app', app, rollout, endedTasks, lastFailure });
}

/** Of each configuration that tasks have, or that a rollout may go back to, the last version stays. */
function withoutOldest(versions: readonly App[], { census, rollout }: AppBook): readonly App[] {
  const needed = new Set([...census.versions(), rollout?.from]);
  return versions.filter(({ lastConfigChangeAt }, at) => needed.delete(lastConfigChangeAt) || at < MAX_OLDER);
}
