import { Parser } from '@oclif/core';
import { expect, it } from 'vitest';
import { runJob } from '../../../src/cli/workloads/job/run-job.js';
import { describeWait } from '../../../src/cli/workloads/job/stop-job.js';
import { describeZeroTimeLimit } from '../../../src/cli/workloads/job/submission-checks.js';
import { splitEntrypoint } from '../../../src/cli/workloads/project/run-in-service.js';
import AppRun from '../../../src/commands/app/run.js';
import AppSet from '../../../src/commands/app/set.js';
import JobRun from '../../../src/commands/job/run.js';
import JobSchedule from '../../../src/commands/job/schedule.js';
import TaskLaunch from '../../../src/commands/task/launch.js';

it.each(['30', '1-12', '01:00:00'])("job run does not take Slurm's -t %s for a job name", (time) => {
  const flags = { tty: true, detach: true } as never;
  expect(() => runJob(time, { words: ['true'] } as never, [], flags)).toThrow('--kill-after');
});

it('the job examples with a relative program set a working directory', () => {
  const relative = [...JobRun.examples, ...JobSchedule.examples].filter((example) => example.includes('./'));
  expect(relative.filter((example) => !example.includes('--workdir'))).toEqual([]);
});

it.each([
  ['train', 'train', 'labels an unnamed job'],
  [undefined, 'a/b', 'must have at most 64'],
  [undefined, '$(id)', 'must have at most 64'],
  [undefined, '', 'must have at most 64'],
])('job run %s refuses --name "%s"', (name, label, message) => {
  expect(() => runJob(name, { words: ['true'], label } as never, [], {} as never)).toThrow(message);
});

it.each(Object.entries({ AppRun, AppSet, JobRun, JobSchedule, TaskLaunch }))(
  '%s accepts --gpus 0',
  async (_, { flags: { gpus } }) => {
    expect((await Parser.parse(['--gpus', '0'], { flags: { gpus } })).flags).toEqual({ gpus: 0 });
  },
);

it.each([
  ['0', 1],
  ['0d0h0m0s', 1],
  ['10', 0],
])('--kill-after %s gets %i warnings', (killAfter, count) => {
  expect(describeZeroTimeLimit({ killAfter } as never)).toHaveLength(count);
});

it.each([
  ['', ['']],
  ['sh', ['sh']],
  ["sh -c 'echo a b'", ['sh', '-c', 'echo a b']],
  ['python manage.py', ['python', 'manage.py']],
  ['/bin/sh -c', ['/bin/sh', '-c']],
  ['/opt/my app/run', ['/opt/my app/run']],
  ['"my app/run"', ['my app/run']],
])('project run splits --entrypoint "%s" into %j', (text, words) => {
  expect(splitEntrypoint(text)).toEqual(words);
});

it('project run refuses an entrypoint that Compose would cut at a shell operator', () => {
  expect(() => splitEntrypoint('migrate && serve')).toThrow('needs a shell');
});

it('job stop names the unreachable agent that it waits for', () => {
  expect(describeWait({ id: 'a.1', isAgentLost: true, place: { host: 'n7' } } as never)).toContain(
    'unreachable agent n7',
  );
});
