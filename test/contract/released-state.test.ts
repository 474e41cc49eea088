/**
 * Today's code opens a copy of everything that a release stored, and must read back what the release itself read from the
 * same files. New keys are allowed. See test/fixtures/README.md.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BACKUP_PLAN_VARIABLE } from '../../src/wire/backup-task.js';
import type { Json } from '../harness/api.mjs';
import type { Daemon } from '../harness/cluster.mjs';
import { mesoctlPath, sweep } from '../harness/process.mjs';
import { RELEASES } from '../upgrade/released.js';
import { readStoredKeys } from '../upgrade/stored-keys.js';
import { copyFixture, fixtureDirectory, readFiles, readMaster, startStoredMaster } from '../upgrade/stored-state.js';
import { findBreaks, type Surface } from '../upgrade/written-surface.js';

/** Releases declared these keys in `AppSpec`, but set them only on the task templates of runs, which are not stored. */
const NEVER_STORED = /\.spec\.(borrows|isRun|uninterruptedMs)\b/;

let storedKeys: Surface | undefined;

/** Parses the plans of backup jobs, so that they too may have new keys. Adding those gives a job a new version. */
function withParsedPlans(report: Json): Json {
  return JSON.parse(JSON.stringify(report), (key, value) => {
    if (value?.spec?.run?.env?.[BACKUP_PLAN_VARIABLE] !== undefined) return { ...value, version: undefined };
    return key === BACKUP_PLAN_VARIABLE ? JSON.parse(value) : value;
  });
}

describe.each(RELEASES.filter(({ hasServices }) => hasServices).map(({ commit }) => commit))(
  'the state that %s stored',
  (commit) => {
    const readRecorded = (name: string): Json => JSON.parse(readFileSync(join(fixtureDirectory(commit), name), 'utf8'));

    // Stored JSON is cast to its type without validation, so a renamed optional field would otherwise be lost silently.
    // To rename one, keep the stored key in a type of its own, name that type in stored-types.ts, and convert when reading.
    test('has only keys and values that the stored types still declare', () => {
      storedKeys ??= readStoredKeys();
      const breaks = findBreaks(readRecorded('stored-keys.json'), storedKeys);
      expect(breaks.filter((one) => !NEVER_STORED.test(one))).toEqual([]);
    });

    describe('is read back as the release reported it', () => {
      const reported = readRecorded('reported.json');
      if (commit === '30911955') {
        // That release left out the last task of the spare volume, which Marathon lists.
        const { tasks } = reported.marathon['/v2/tasks'];
        const spare = { appId: '/shop/db', state: 'TASK_KILLED', ports: [] };
        tasks.splice(tasks.findIndex(({ appId }: Json) => appId === spare.appId) + 1, 0, spare);
      }
      let copy: string;
      let master: Daemon | undefined;
      let today: Json;

      beforeAll(async () => {
        copy = copyFixture(commit);
        const files = await readFiles(copy, mesoctlPath);
        master = await startStoredMaster(copy, mesoctlPath);
        today = { ...files, ...(await readMaster(copy, master)) };
      }, 300_000);

      afterAll(async () => {
        await master?.stop();
        await sweep(copy);
      });

      test.each(Object.keys(reported))('%s', (part) => {
        expect(withParsedPlans({ [part]: today[part] })).toMatchObject(withParsedPlans({ [part]: reported[part] }));
      });
    });
  },
);
