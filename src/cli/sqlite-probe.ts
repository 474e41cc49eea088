/** A file of its own, so that a package that is missing fails an import that can be caught. */
import Sqlite from 'better-sqlite3';

/** The native part is loaded with the first database. Throws what keeps it from that. */
export function probeSqlite(): void {
  new Sqlite(':memory:').close();
}
