/** What the app commands print about images. */
import { expect, test } from 'vitest';
import { describeChange, formatAppSpecDiff } from '../../../src/services/api/messages/describe-change.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { explainAppState } from '../../../src/views/explain/explain-app.js';
import { collectTaskWarnings } from '../../../src/views/fields/services/task-warnings.js';
import { reportOf, specOf, VERSION } from './fixtures.js';

const container = { type: 'DOCKER', docker: { image: 'db' } };
const withVolumeAt = (containerPath: string) => ({
  container: {
    ...container,
    volumes: [
      { containerPath: 'pg', mode: 'RW', persistent: { size: 64 } },
      { containerPath, hostPath: 'pg', mode: 'RW' },
    ],
  },
});

test.each([
  ['/pg/data', "In the image's VOLUME /pg, only files under /pg/data survive a restart."],
  ['/pg2', "The image's VOLUME /pg has no persistent volume, so its data is lost at every restart."],
])('the VOLUME warning says what a volume at %s keeps', (path, message) => {
  const instances = [{ place: { unbackedVolumes: ['/pg'] } }] as unknown as NonNullable<AppReport['instances']>;
  expect(collectTaskWarnings(reportOf(withVolumeAt(path), { instances }))).toMatchObject([{ message }]);
});

test('a change names Mesos semantics and omits the recorded account defaults', () => {
  const before = { ...specOf({ container }), accountDefaults: { user: 'ann' } };
  expect(formatAppSpecDiff(before, specOf({ container, imageSemantics: 'mesos' }))).toBe(
    'marathon.imageSemantics default -> mesos',
  );
});

test('a change of the host user warns of file ownership only if the app has a volume', () => {
  const text = (json: object, hostUser: string) =>
    describeChange(reportOf({ ...json, hostUser: 'ann' }), specOf({ ...json, hostUser, mem: 99 })).text;
  expect(text(withVolumeAt('/pg'), 'bob')).toContain('keep their owners');
  expect(text(withVolumeAt('/pg'), 'ann')).not.toContain('keep their owners');
  expect(text({ container }, 'bob')).not.toContain('keep their owners');
});

test.each([
  [{ hostUser: 'ann' }, 0, true],
  [{ hostUser: 'ann' }, 1, false],
  [{ hostUser: 'root' }, 0, false],
  [{ hostUser: 'ann', networks: [{ mode: 'container/bridge' }] }, 0, false],
])('after a failure of %o with %i ready, why suggests --publish: %s', (json, ready, isSuggested) => {
  const lastFailure = {
    appId: '/web',
    taskId: 't',
    host: 'a1',
    state: 'TASK_FAILED',
    message: 'exit 1',
    version: VERSION,
    at: 1,
  } as const;
  const { summary } = explainAppState(reportOf({ container, ...json }, { lastFailure, ready, wanted: 1 }));
  expect(summary.includes('--publish')).toBe(isSuggested);
});
