import { expect, test } from 'vitest';
import { extractDefinitions } from '../../../src/cli/tools/import/extract-definitions.js';
import { orderJobs, planImport } from '../../../src/cli/tools/import/import-plan.js';
import { normalizeJobDefinition } from '../../../src/services/formats/metronome/normalize-job.js';
import { parseDefinitions } from '../../../src/services/formats/parse-definitions.js';
import { nextJobDueTime } from '../../../src/services/spec/schedule/job-due-time.js';
import { nextDue } from '../../../src/services/spec/schedule/next-due.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';

const NOW = Date.UTC(2026, 0, 1);
const JOB = { name: 'tidy', command: './tidy', schedule: 'R/2020-01-01T03:00:00Z/P1D' };

function convert(more: object) {
  const warnings: string[] = [];
  const [definition] = parseDefinitions(JSON.stringify({ ...JOB, ...more }), 'job.json', (one) => warnings.push(one));
  const spec = normalizeJobDefinition(definition?.json, NOW);
  if (isSpecErrors(spec)) throw new Error(spec.errors[0]?.why);
  return { spec, warnedKeys: warnings.map((warning) => /: ([\w.]+): /.exec(warning)?.[1]) };
}

test.each([
  ['R/2027-01-01T03:00:00Z/P1D', '', '2027-01-01T03:00 2027-01-02T03:00'],
  ['R/2026-07-01T03:00:00Z/PT30M', 'Europe/Berlin', '2026-07-01T01:00 2026-07-01T01:30'],
  ['R/2020-01-01T03:00:00.000-05:30/PT24H', '', '2026-01-01T08:30 2026-01-02T08:30'],
  ['R/2020-07-01T03:00:00.000-07:00/P1D', 'PST', '2026-01-01T11:00 2026-01-02T11:00'],
  ['R/2020-01-01T03:10:42Z/PT7200S', '', '2026-01-01T01:10 2026-01-01T03:10'],
  ['R/2020-01-01T03:00:00Z/P1W', '', '2026-01-07T03:00 2026-01-14T03:00'],
  ['R/2020-01-15/P1M', '', '2026-01-15T00:00 2026-02-15T00:00'],
  ['R//PT10M', '', '2026-01-01T00:10 2026-01-01T00:20'],
])('the schedule %s in the zone "%s" is due at %s', (schedule, scheduleTimeZone, expected) => {
  const { spec } = convert({ schedule, scheduleTimeZone });
  const first = nextJobDueTime(spec, NOW, nextDue) ?? 0;
  const times = [first, nextJobDueTime(spec, first, nextDue) ?? 0];
  expect(times.map((at) => new Date(at).toISOString().slice(0, 16)).join(' ')).toBe(expected);
});

test('a job stays the same, without warnings, when Chronos advances its start and adds its status', () => {
  const listed = {
    schedule: 'R/2026-01-01T03:00:00.000Z/P1D',
    successCount: 9,
    executor: '',
    softError: false,
    cpus: 0,
  };
  expect(convert(listed)).toEqual({ spec: convert({}).spec, warnedKeys: [] });
});

const docker = { image: 'tidy:1', network: 'BRIDGE', volumes: [{ containerPath: '/a', hostPath: '/b', mode: 'ro' }] };
const argv = { shell: false, arguments: ['tidy', 'a b'] };

test.each([
  [{}, { run: { cpus: 0.1, mem: 128, disk: 256, retries: 2 }, schedules: [{ concurrencyPolicy: 'FORBID' }] }],
  [
    { epsilon: 'PT1H30M', concurrent: true, disabled: true },
    { schedules: [{ startingDeadlineSeconds: 5400, concurrencyPolicy: 'ALLOW', enabled: false }] },
  ],
  [
    { name: '_My Job..v2', parents: ['A_b'], disabled: true },
    { id: 'my-job.v2', dependencies: ['a-b'], suspended: true, schedules: [] },
  ],
  [
    { cpus: '0.5', highPriority: 'true', maxCompletionTime: 9, runAsUser: 'ann' },
    { run: { cpus: 0.5, priority: 75, timeoutSeconds: 9, user: 'ann' } },
  ],
  [{ environmentVariables: [{ name: 'A', value: 1 }] }, { run: { env: { A: '1', CHRONOS_JOB_NAME: 'tidy' } } }],
  [
    { fetch: [{ uri: '/a', output_file: 'b' }], uris: ['/c'] },
    { run: { fetch: [{ destPath: 'b', extract: true }, { uri: '/c' }] } },
  ],
  [{ command: 'https://files.test/x.sh' }, { run: { cmd: './x.sh', fetch: [{ executable: true }] } }],
  [argv, { run: { args: ['./tidy', 'a b'] } }],
  [
    { ...argv, container: docker },
    {
      run: {
        args: ['./tidy', 'tidy', 'a b'],
        networks: [{ mode: 'container/bridge' }],
        container: { type: 'DOCKER', volumes: [{ mode: 'RO' }] },
      },
    },
  ],
  [
    { ...argv, container: { type: 'mesos', image: 'tidy:1', networkName: 'n' } },
    { run: { cmd: "exec ./tidy 'a b'", networks: [{ name: 'n' }], container: { type: 'MESOS' } } },
  ],
  [{ constraints: [['rack', 'EQUALS', 'r1']] }, { run: { constraints: [['rack', 'IS', 'r1']] } }],
  [
    { constraints: [['os', 'UNLIKE', 'x']] },
    {
      run: {
        constraints: [
          ['os', 'UNLIKE', 'x'],
          ['os', 'LIKE', '.*'],
        ],
      },
    },
  ],
])('converts %j', (chronos, expected) => {
  expect(convert(chronos).spec).toMatchObject(expected);
});

test.each(
  Object.entries({
    name: 'Tidy',
    owner: 'ann@shop.test',
    softError: true,
    async: true,
    arguments: ['-v'],
    command: 'echo $CHRONOS_JOB_RUN_TIME',
    schedule: 'R1//P1D',
    epsilon: 'soon',
    colour: 'red',
  }),
)('warns about %s: %j', (key, value) => {
  expect(convert({ [key]: value }).warnedKeys).toEqual([key]);
});

test.each([
  [{ schedule: 'R/2020-01-01T03:00:00Z/P2D' }, 'no equivalent cron pattern'],
  [{ schedule: 'R5/2020-01-01T03:00:00Z/P1D' }, 'repetitions'],
  [{ schedule: 'R/2020-13-01T03:00:00Z/P1D' }, 'start time is invalid'],
  [{ scheduleTimeZone: 'Mars/Base' }, 'unknown time zone'],
  [{ executor: '/bin/executor' }, 'custom executor'],
  [{ container: { image: 'a', volumes: [{ containerPath: '/a', external: {} }] } }, 'hostPath'],
  [{ name: '__' }, 'a job id must'],
])('refuses %j', (chronos, message) => {
  expect(() => convert(chronos)).toThrow(message);
});

test('an import puts parents first, and skips cycles, colliding names and the children of skipped jobs', () => {
  const graph = { last: ['tidy'], x: ['y'], y: ['x'], orphan: ['a_b'], a_b: ['tidy'], 'A-B': ['tidy'] };
  const list = [...Object.entries(graph).map(([name, parents]) => ({ name, parents, command: 'true' })), JOB];
  const present = { apps: [], groups: [], jobs: [], defaultUser: 'nobody', nowMs: NOW };
  const items = extractDefinitions(list, 'jobs.json').map((found) => planImport(found, present));
  expect(
    orderJobs(items, [], false)
      .map(({ fate, id }) => `${id} ${fate}`)
      .join(', '),
  ).toBe('tidy new, last new, y impossible, x impossible, a-b impossible, orphan impossible');
});
