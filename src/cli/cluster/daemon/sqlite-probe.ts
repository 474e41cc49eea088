/** Test-loads SQLite. It is a separate module so that a missing package fails a dynamic import, which can be caught. */
import Sqlite from 'better-sqlite3';

/** Opens a database to force the native addon to load. Throws the loader's error. */
export function probeSqlite(): void {
  new Sqlite(':memory:').close();
}
