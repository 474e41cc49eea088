/**
 * FAT and many network file systems have no hard links. A master must still run there, and save and restore snapshots.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire, syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { restoreSnapshot } from '../../../src/raft/sqlite/restore-snapshot.js';
import { KV_MIGRATIONS } from './kv-machine.js';
import { applyAll, batch, data, LogFixture, stateOf } from './log-fixture.js';

/** The mutable CommonJS module, from which the ES module bindings are synchronized. */
const fs = createRequire(import.meta.url)('node:fs') as { linkSync: unknown };
const { linkSync } = fs;

describe.each(['EPERM', 'EOPNOTSUPP', 'ENOSYS'])('a file system on which link(2) fails with %s', (code) => {
  let fixture: LogFixture;

  beforeEach(() => {
    fixture = new LogFixture();
    fs.linkSync = () => {
      throw Object.assign(new Error(`${code}: no hard links here`), { code });
    };
    syncBuiltinESMExports();
  });

  afterEach(() => {
    fs.linkSync = linkSync;
    syncBuiltinESMExports();
    fixture.dispose();
  });

  it('supports creating a log, and saving and restoring a snapshot', async () => {
    const store = fixture.openMember();
    store.persist(batch([data(1, 1, 'key value')]));
    store.commit();
    applyAll(store, 1);
    store.commit();
    const saved = join(fixture.root, 'saved');
    await store.saveSnapshot(saved);
    const file = fixture.newFile();
    const place = { file, migrations: KV_MIGRATIONS, name: 'b', address: 'b:1' };
    restoreSnapshot({ ...place, snapshotFile: saved, newId: () => 'next' });
    expect(stateOf(fixture.open({ file }))).toEqual({ key: 'value' });
    expect(readdirSync(dirname(file)).filter((name) => name.endsWith('.part'))).toEqual([]);
  });

  it('does not have an existing file overwritten by a snapshot', async () => {
    const store = fixture.openMember();
    store.persist(batch([data(1, 1, 'key value')]));
    store.commit();
    applyAll(store, 1);
    store.commit();
    const taken = join(fixture.root, 'taken');
    writeFileSync(taken, 'precious');
    await expect(store.saveSnapshot(taken)).rejects.toMatchObject({ code: 'REFUSED' });
    expect(readFileSync(taken, 'utf8')).toBe('precious');
  });
});
