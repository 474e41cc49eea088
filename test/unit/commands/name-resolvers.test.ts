/** Keeps new commands from matching partial names without the rule for deleted names (`deleted-names.ts`). */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const SOURCES = join(import.meta.dirname, '../../../src');
const CALL_OF_MATCHER = /\b(findApps?|findAppAndInstance|matchVolumes)\(/;

it('calls the matchers of apps and volumes only in the resolvers and in commands that destroy nothing', () => {
  const files = ['cli', 'commands', 'sdk', 'views'].flatMap((folder) =>
    readdirSync(join(SOURCES, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
  );
  const callers = files.filter(
    (file) => /\.tsx?$/.test(file) && CALL_OF_MATCHER.test(readFileSync(join(SOURCES, file), 'utf8')),
  );
  expect(callers.sort(), 'a command that changes something must use resolveApp or VolumeCatalog.find').toEqual([
    'cli/workloads/app/app-history.ts',
    'cli/workloads/app/app-logs.ts',
    'cli/workloads/app/exec-app.ts',
    'cli/workloads/app/show-app.ts',
    'cli/workloads/app/why-app.ts',
    'views/fields/services/app-name.ts',
    'views/operations/resolve-app.ts',
    'views/operations/volumes/volume-catalog.ts',
    'views/operations/volumes/volume-reference.ts',
  ]);
});
