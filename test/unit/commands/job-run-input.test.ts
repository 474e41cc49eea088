import { Parser } from '@oclif/core';
import { expect, it } from 'vitest';
import { runJob } from '../../../src/cli/workloads/job/run-job.js';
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
