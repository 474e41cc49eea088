/** Flags that describe a job's task: those of `task launch`, minus the ones that do not apply to jobs. */

import { Flags } from '../../oclif.js';
import { userFlag } from '../../shared/args/services-flags.js';
import { networkFlags, priorityFlag, rateLimitFlag } from '../app/app-flags.js';
import { taskFlags, whereFlag } from '../launch/request/task-flags.js';
import { taskSecretFlags } from '../secret/secret-flags.js';

const {
  name: _name,
  resources: _resources,
  args: _args,
  'image-secret-file': _secret,
  'volume-driver': _driver,
  'health-http': _http,
  'health-tcp': _tcp,
  'health-cmd': _cmd,
  'health-interval': _interval,
  'health-timeout': _timeout,
  'health-retries': _retries,
  'health-start-period': _startPeriod,
  ...flags
} = taskFlags;

export const jobFlags = {
  ...flags,
  ...userFlag,
  ...taskSecretFlags(),
  role: Flags.string({
    summary: 'role to allocate resources from (*, or the first role of your account)',
    helpValue: 'ROLE',
    default: '*',
  }),
  scope: networkFlags().scope,
  'rate-limit': rateLimitFlag,
  where: whereFlag,
  gpus: Flags.integer({ summary: 'number of dedicated GPUs', helpValue: 'N', min: 0, max: 1000 }),
  output: Flags.string({
    char: 'o',
    summary: 'file on the agent for stdout and stderr; %j is the run, %a the index, %t the rank',
    helpValue: 'FILE',
  }),
  error: Flags.string({ summary: 'separate file for stderr', helpValue: 'FILE' }),
  retries: Flags.integer({
    summary: 'number of retries after a failure (0)',
    helpValue: 'N',
    min: 0,
    max: 1_000_000,
  }),
};

/** Flags that `job run` may also override for one run of an existing job. */
export const batchFlags = {
  array: Flags.string({
    summary: 'run a task for each index; %N limits how many run at once: 0-999%50, 1,5,10-20:5',
    helpValue: 'INDEXES',
  }),
  'max-failures': Flags.integer({ summary: 'stop an array once this many indexes have failed', helpValue: 'N' }),
  nodes: Flags.integer({ summary: 'run a gang: one task on each of N agents, all or none', helpValue: 'N' }),
  priority: priorityFlag,
  preemptible: Flags.boolean({
    summary: 'let other work kill and requeue it; its default priority is then 10',
    allowNo: true,
  }),
  requeue: Flags.integer({ summary: 'return to the queue at the time limit, at most N times (0)', helpValue: 'N' }),
  'max-wait': Flags.string({
    summary: 'time in the queue after which a run is missed (unlimited)',
    helpValue: 'DURATION',
  }),
};

export const exportFlag = Flags.boolean({
  summary: 'pass your variables, home and umask, through a private file in your shared home',
});

export function parentJobsFlag(summary: string) {
  return Flags.string({ summary, helpValue: 'JOB', multiple: true, multipleNonGreedy: true });
}

export const runConditionFlags = {
  after: parentJobsFlag('start once the newest run of JOB, JOB/RUN, or all runs of a label have succeeded'),
  'after-any': parentJobsFlag('start once they have finished in any way'),
  'after-failure': parentJobsFlag('start once they have finished, if one did not succeed'),
};

/** Flags of commands that start a run and follow it. */
export const newRunFlags = {
  detach: Flags.boolean({ char: 'd', summary: 'print the run id and return once the run is accepted' }),
  timeout: Flags.string({
    summary:
      'stop waiting for a response, and if given for an agent, after this time; the run stays queued and is never killed',
    helpValue: 'DURATION',
    default: '5mins',
    helpGroup: 'GLOBAL',
  }),
};
