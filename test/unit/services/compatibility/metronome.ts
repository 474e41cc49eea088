/** Metronome's keys and routes, for docs/reference/marathon-compatibility.md. */

import { fileKeys, keys, SHARED_VOLUMES } from './marathon-keys.js';
import type { Json, KeyRow, Row, Section, Status } from './rows.js';

/** The simulated agent offers only CPUs. */
const job = (run: Json = {}, more: Json = {}): Json => ({
  id: 'report',
  run: { cmd: './report', mem: 0, ...run },
  ...more,
});
const PLAIN = job();
const ARTIFACT = job({ artifacts: [{ uri: 'http://files.test/a.tgz' }] });
const DOCKER = job({ hostUser: 'root', docker: { image: 'report:1', parameters: [{ key: 'label', value: 'a=1' }] } });
const LIMITED = job({ image: 'report:1', ulimits: { nofile: { soft: 1, hard: 3 } } });
const UCR = job({ ucr: { image: { id: 'report:1' } } });
const VOLUME = job({ volumes: [{ containerPath: '/data', hostPath: '/srv', mode: 'RO' }] });
const NETWORK = job({ networks: [{ mode: 'container', name: 'a' }] });
const CONSTRAINT = job({ placement: { constraints: [{ attribute: 'hostname', operator: 'LIKE', value: '.*' }] } });
const UNPLACEABLE = { cpus: 1000 };
const SCHEDULE = { id: 'default', cron: '1,2 0 * * *' };
const SCHEDULED = job({}, { schedules: [SCHEDULE] });

function key(name: string, base: Json, value: unknown, status: Status = 'supported', note?: string): KeyRow {
  return { name, base, value, status, ...(note === undefined ? {} : { note }) };
}

const secrets = { X: { source: '/a' } };
const SECRET = job({ secrets, env: { A: { secret: 'X' } } });

export const jobKeys: readonly KeyRow[] = [
  key('id', PLAIN, 'team.report'),
  { ...key('description', PLAIN, 'Nightly'), scenario: 'metadata' },
  key('labels', PLAIN, { team: 'shop' }),
  {
    ...key(
      'dependencies[].id',
      PLAIN,
      'first',
      'different',
      'A failed job runs again the next time that its parent jobs succeed. If the parents succeed while the job is still running, mesoctl queues at most one more run.',
    ),
    scenario: 'batch',
  },
  key('activeRuns', PLAIN, [{ id: 'a' }], 'read-only'),
  key('history', PLAIN, { successCount: 1 }, 'read-only'),
  key('historySummary', PLAIN, { successCount: 1 }, 'read-only'),
  key('run.cmd', PLAIN, './other'),
  key(
    'run.args',
    job({ cmd: undefined, args: ['a'] }),
    ['b'],
    'different',
    "A job cannot have both `args` and `cmd`. Metronome's schema also forbids the combination, but Metronome does not enforce that rule.",
  ),
  key('run.cpus', PLAIN, 2),
  key('run.mem', PLAIN, 64),
  key('run.disk', PLAIN, 10),
  key('run.gpus', PLAIN, 1),
  key(
    'run.user',
    PLAIN,
    'www-data',
    'different',
    'Jobs have the same default user as apps. They do not default to the user that runs the scheduler.',
  ),
  key('run.env', PLAIN, { A: '1' }),
  key('run.env.*.secret', SECRET, 'X'),
  key(
    'run.secrets.*.source',
    SECRET,
    '/b',
    'supported',
    'As in Metronome, the job must use every secret that it declares.',
  ),
  key('run.artifacts[].uri', ARTIFACT, 'http://files.test/b'),
  key('run.artifacts[].extract', ARTIFACT, false),
  key('run.artifacts[].executable', ARTIFACT, true),
  key('run.artifacts[].cache', ARTIFACT, true),
  key('run.docker.image', DOCKER, 'report:2'),
  key('run.docker.forcePullImage', DOCKER, true),
  key('run.docker.privileged', DOCKER, true),
  key('run.docker.parameters[].key', DOCKER, 'env'),
  key('run.docker.parameters[].value', DOCKER, 'a=2'),
  key('run.ucr.image.id', UCR, 'report:2'),
  key('run.ucr.image.forcePull', UCR, true),
  key('run.ucr.image.kind', UCR, 'appc', 'ignored', 'Every image is pulled as a Docker image, as in Metronome.'),
  key('run.ucr.privileged', UCR, true, 'ignored', 'Metronome also ignores this key.'),
  key('run.volumes[].containerPath', VOLUME, '/other'),
  key(
    'run.volumes[].hostPath',
    VOLUME,
    '/other',
    'different',
    'The path is also mounted for a job without an image. Metronome ignores the path in that case.',
  ),
  key('run.volumes[].mode', VOLUME, 'RW'),
  {
    ...key(
      'run.volumes[].secret',
      PLAIN,
      'X',
      'different',
      'mesoctl also accepts a secret volume in a job with `docker`. Metronome refuses that combination.',
    ),
    along: job({ secrets, volumes: [{ containerPath: 'key' }] }),
  },
  key('run.networks[].mode', PLAIN, 'container/bridge'),
  key('run.networks[].name', NETWORK, 'b'),
  key('run.networks[].labels', NETWORK, { a: 'b' }),
  key('run.placement.constraints[].attribute', CONSTRAINT, 'absent'),
  key('run.placement.constraints[].operator', CONSTRAINT, 'UNLIKE'),
  key(
    'run.placement.constraints[].value',
    CONSTRAINT,
    'other',
    'different',
    'Values are validated like the constraints of apps. A constraint without a value is dropped with a warning.',
  ),
  key(
    'run.restart.policy',
    PLAIN,
    'ON_FAILURE',
    'different',
    'The delay between retries grows from 1 s to 60 s. Metronome retries immediately.',
  ),
  key(
    'run.restart.activeDeadlineSeconds',
    job({ restart: { policy: 'ON_FAILURE' } }),
    2,
    'supported',
    "The deadline stops further retries, but never kills a task. mesoctl's own key `timeout` does kill a run. If a job sets only `timeout`, responses show that time limit in this field. The job keeps its `timeout` as long as clients send the same value back.",
  ),
  key(
    'run.maxLaunchDelay',
    job(UNPLACEABLE),
    5,
    'different',
    "A manual run or a retry fails if it cannot be placed on an agent within this time. Metronome's schema describes the same limit, but Metronome does not enforce it. For a job with `wait: unlimited`, responses show the value 2147483647.",
  ),
  key('run.taskKillGracePeriodSeconds', PLAIN, 7),
  { ...key('schedules[].id', SCHEDULED, 'nightly'), scenario: 'metadata' },
  key(
    'schedules[].cron',
    SCHEDULED,
    '0/3 * * * *',
    'different',
    'As in Metronome, a date must match both the day of the month and the day of the week. Schedules from `--cron` and `app deploy` follow Vixie cron instead, where a match of either field is enough. mesoctl refuses these forms: `L-3`, a bare `L` as the day of the week, several patterns joined by a vertical bar, and descending ranges other than `FRI-MON`. A step such as `1/2` in the day of the week counts from the given day, whereas Metronome counts from Sunday.',
  ),
  key(
    'schedules[].timezone',
    SCHEDULED,
    'Europe/Berlin',
    'different',
    "Offsets such as `GMT+2` are accepted too. If the change to daylight saving time skips a run's fixed start time, the run starts right after the clocks change.",
  ),
  key(
    'schedules[].startingDeadlineSeconds',
    job(UNPLACEABLE, { schedules: [SCHEDULE] }),
    60,
    'different',
    'The deadline is at least 60 seconds. If runs were missed while no scheduler was running, only the newest one can start late, and only within this deadline.',
  ),
  key('schedules[].concurrencyPolicy', SCHEDULED, 'FORBID'),
  key('schedules[].enabled', SCHEDULED, false),
  key('schedules[].nextRunAt', SCHEDULED, '2030-01-01T00:00:00.000+0000', 'read-only'),
];

const IMAGE = job({ image: 'report:1' });
const ownScheduleKeys = [
  key('schedules[].dialect', job({}, { schedules: [{ cron: '1 0 1 * 1' }] }), 'vixie'),
  key('schedules[].timeZone', SCHEDULED, 'Europe/Berlin'),
  key('schedules[].start', SCHEDULED, '2090-01-01T00:00:00Z'),
  key('schedules[].overlap', SCHEDULED, 'forbid'),
  key('schedules[].catch_up', job(UNPLACEABLE, { schedules: [SCHEDULE] }), '1m'),
];

/** Keys that Metronome does not have. They are tested in the same way, but are not on the page. */
export const ownJobKeys: readonly KeyRow[] = [
  key('run.image', PLAIN, 'report:1'),
  ...[
    key('after', PLAIN, ['first']),
    key('suspended', job({}, { after: ['first'] }), true),
    key('run.array', PLAIN, '1-2'),
    key('run.max_failures', job({ array: '1-3%1' }), 1),
    key('run.nodes', PLAIN, 2),
    key('run.priority', PLAIN, 80),
    key('run.preemptible', PLAIN, true),
  ].map((row) => ({ ...row, scenario: 'batch' })),
  key('run.wait', job(UNPLACEABLE), '5s'),
  key('run.retries', PLAIN, 1),
  key('run.timeout', PLAIN, '2s'),
  key('run.role', PLAIN, 'team'),
  key('run.pull_secret', IMAGE, 's'),
  ...fileKeys(job, 'run.', { image: 'report:1' }),
  key('run.artifacts[].destPath', ARTIFACT, 'b'),
  key('run.volumes[].persistent', VOLUME, { size: 1 }, 'refused'),
  key('run.volumes[].external', VOLUME, { name: 'a', provider: 'dvdi' }, 'refused'),
  key('run.imageSemantics', IMAGE, 'mesos'),
  key('run.hostUser', IMAGE, 'www-data'),
  key('run.entrypoint', job({ cmd: undefined, image: 'report:1' }), '/bin/report'),
  key('run.workdir', IMAGE, '/srv'),
  ...keys(PLAIN, 'run.', { output: '%j.out', error: '%j.err' }),
  key('run.stop_signal', IMAGE, 'SIGINT'),
  key('run.shm_size', IMAGE, '1G'),
  key('run.hostname', IMAGE, 'report'),
  key('run.ulimits', IMAGE, { nofile: 64 }),
  key('run.ulimits.nofile.soft', LIMITED, 2),
  key('run.ulimits.nofile.hard', LIMITED, 2),
  key(
    'run.cap_add',
    IMAGE,
    ['NET_ADMIN'],
    'different',
    'A warning says that the agent needs `linux/capabilities` in `--isolation`.',
  ),
  key('run.cap_drop', IMAGE, ['KILL']),
  key('run.init', IMAGE, true),
  key('run.groups', IMAGE, ['audio']),
  ...keys(IMAGE, 'run.', { hosts: { db: '10.0.0.7' }, sysctls: { 'kernel.msgmax': '9000' }, read_only: true }),
  ...keys(IMAGE, 'run.dns.', { servers: ['10.0.0.2'], search: ['lan'], options: ['ndots:2'] }),
  ...keys(job({ image: 'report:1', tmpfs: { '/tmp': {} } }), 'run.tmpfs./tmp.', {
    sizeBytes: 4096,
    mode: '700',
    uid: 5,
    gid: 5,
    exec: true,
    readOnly: true,
  }),
  key('run.resourceLimits.cpus', PLAIN, 2),
  key('run.resourceLimits.mem', PLAIN, 'unlimited'),
  ...keys(PLAIN, 'run.', { sharedVolumes: SHARED_VOLUMES }),
  key('run.scope', PLAIN, 'shop'),
  key('run.grace', PLAIN, '7s'),
  key('run.misspelled', PLAIN, 1, 'ignored'),
  ...ownScheduleKeys,
  ...[...jobKeys, ...ownScheduleKeys].filter(({ name }) => name.startsWith('schedules[]')).map(asSingleSchedule),
];

function asSingleSchedule({ base: { schedules, ...base }, name, ...row }: KeyRow): KeyRow {
  return { ...row, name: name.replace('schedules[]', 'schedule'), base: { ...base, schedule: [schedules].flat()[0] } };
}

const row = (name: string, note?: string): Row =>
  note === undefined ? { name, status: 'supported' } : { name, status: 'different', note };

/** The test requests them in this order. */
export const routes: readonly Row[] = [
  row('GET /ping'),
  row('GET /info', '`config` is empty. A secured cluster requires credentials.'),
  row(
    'GET /leader',
    'A secured cluster requires credentials. If there is no leader, mesoctl returns 503 instead of 404.',
  ),
  row(
    'GET /v1/metrics',
    'The response has `metronome.jobs.*` and the uptime, and always comes from the leader. The counters cover all runs of existing jobs, so they drop when a job is deleted.',
  ),
  row('GET /v1/queue'),
  row(
    'POST /v1/jobs',
    'For an unknown key, mesoctl returns a warning, whereas Metronome returns 422. `cpus`, `mem` and `disk` are optional.',
  ),
  row('GET /v1/jobs', 'mesoctl ignores an unknown `embed` value, whereas Metronome returns 400.'),
  row('GET /v1/jobs/{job}', 'The history lists up to 50 successful and 70 failed or missed runs.'),
  {
    ...row('PUT /v1/jobs/{job}'),
    note: "As in Metronome, this route does not change the job's schedules. If the request contains changed schedules, mesoctl returns a warning.",
  },
  row('POST /v1/jobs/{job}/schedules', 'A job may have several schedules.'),
  row('GET /v1/jobs/{job}/schedules'),
  row('GET /v1/jobs/{job}/schedules/{schedule}'),
  row('PUT /v1/jobs/{job}/schedules/{schedule}'),
  row('DELETE /v1/jobs/{job}/schedules/{schedule}'),
  row('POST /v1/jobs/{job}/runs', 'Run IDs start with the job ID. The first status of a run is STARTING, not INITIAL.'),
  row(
    'GET /v1/jobs/{job}/runs',
    'The response lists the last 21 tasks of each run. The start time shown for each task is the start time of the run.',
  ),
  row(
    'GET /v1/jobs/{job}/runs/{run}',
    "mesoctl returns a finished run for as long as the run is in the job's history. Metronome returns 404 for a finished run.",
  ),
  row(
    'POST /v1/jobs/{job}/runs/{run}/actions/stop',
    'If the run has already ended, mesoctl returns 200 instead of 404.',
  ),
  row('DELETE /v1/jobs/{job}'),
  row('POST /v0/scheduled-jobs'),
  row('PUT /v0/scheduled-jobs/{job}'),
  {
    name: 'GET /public/api/api.raml',
    status: 'refused',
    note: "Metronome's static API description under `/public` is not served.",
  },
];

export const variables: readonly Row[] = [
  { ...row('MARATHON_APP_ID'), note: "The value is the job's path followed by the run ID, as in `/team/report/RUN`." },
  row('MARATHON_APP_VERSION', "The value is the time of the job's last change. Metronome gives its runs no version."),
  ...['DOCKER_IMAGE', 'RESOURCE_CPUS', 'RESOURCE_MEM', 'RESOURCE_DISK', 'RESOURCE_GPUS', 'LABELS', 'LABEL_NAME'].map(
    (name) => row(`MARATHON_APP_${name}`),
  ),
  row('MESOS_TASK_ID', 'The value consists of the run ID and the number of the task.'),
  row('HOST'),
];

export const sections: readonly Section[] = [
  { title: 'Metronome jobs and schedules', column: 'key', rows: jobKeys },
  { title: 'Metronome routes', introduction: 'Metronome has no event stream.', column: 'route', rows: routes },
  {
    title: 'Environment of job runs',
    introduction:
      'In addition to the variables below, a run gets `MESOCTL_JOB_ID`, `MESOCTL_RUN_ID` and `MESOCTL_RUN_ATTEMPT`.',
    column: 'variable',
    rows: variables,
  },
];
