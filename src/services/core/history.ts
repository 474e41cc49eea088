/** Version history of apps: the 50 newest previous versions, plus any that tasks still use. */
import type { AppBook } from './app-book.js';
import type { Context } from './context.js';
import type { App } from './model.js';
import { lastHealthyOf } from './releases.js';

export const MAX_OLDER = 50;

/**
 * Creates an app or replaces its current version, which moves into the history. The caller stores the app with its
 * rollout.
 */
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

/** Records that the current configuration has been healthy, in every version that has it. */
export function markHealthy(context: Context, book: AppBook): void {
  const { lastConfigChangeAt, spec } = book.app;
  const needsMark = (app: App): boolean => app.isUnproven === true && app.lastConfigChangeAt === lastConfigChangeAt;
  if (book.older.some(needsMark)) {
    book.older = book.older.map((app) => (needsMark(app) ? { ...app, isUnproven: false } : app));
    context.outbox.put({ kind: 'versions', appId: spec.id, versions: book.older });
  }
  storeApp(context, context.books.setApp({ ...book.app, isUnproven: false }));
}

/** Stores the app with everything about it that a successor needs. */
export function storeApp(context: Context, { app, endedTasks, lastFailure, rollout }: AppBook): void {
  context.outbox.put({ kind: 'app', app, rollout, endedTasks, lastFailure });
}

/** Trims the history, but keeps the last version of each configuration that has tasks or is a rollback target. */
function withoutOldest(versions: readonly App[], { census, rollout }: AppBook): readonly App[] {
  const needed = new Set([...census.versions(), rollout?.from, lastHealthyOf(versions)?.lastConfigChangeAt]);
  return versions.filter(({ lastConfigChangeAt }, at) => needed.delete(lastConfigChangeAt) || at < MAX_OLDER);
}
