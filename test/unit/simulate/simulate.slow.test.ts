/** `mesoctl simulate` from scenario file to output, run in-process. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import type { ClusterClient } from '../../../src/cli/shared/sessions/session.js';
import { parseTrace } from '../../../src/cli/tools/simulate/recorded-trace.js';
import { runSimulate, type SimulateOptions } from '../../../src/cli/tools/simulate/run-simulate.js';
import { displayWidth } from '../../../src/views/text/width.js';
import type * as master from '../../../src/wire/gen/master.js';
import { projectRoot } from '../../harness/process.mjs';
import { schemaErrors } from '../../harness/schemas.js';
import { FakeConsole } from '../commands/support/fake-console.js';
import { res } from '../offers/fixtures.js';

const SCENARIO = `
name: test
duration: 10m
agents:
  - { name: node, count: 5, resources: "cpus:4;mem:4000", attributes: "rack:r1" }
roles:
  web: { weight: 2 }
frameworks:
  - name: web
    tasks: { resources: cpus:1;mem:500, length: 30s }
  - name: batch
    count: 2
    role: batch
    tasks: { resources: cpus:1;mem:500, length: { recorded: lengths.csv } }
    arrivals: { recorded: jobs.json }
`;

let directory: string;
let file: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'simulate-'));
  file = join(directory, 'test.yaml');
  await writeFile(file, SCENARIO);
  await writeFile(join(directory, 'lengths.csv'), '# from the night of the 3rd\nlength\n10s\n20\n');
  await writeFile(join(directory, 'jobs.json'), '[{"at": 0, "tasks": 3}, {"at": "2m", "length": "40s"}]');
});
afterEach(async () => {
  await rm(directory, { recursive: true });
});

async function run(options: Partial<SimulateOptions>, columns?: number): Promise<FakeConsole> {
  const console = new FakeConsole(columns === undefined ? {} : { columns });
  await runSimulate({ json: false, ...options }, { console, nowMs: () => 0, env: {}, session: undefined });
  return console;
}

async function runJson(options: Partial<SimulateOptions>) {
  return JSON.parse((await run({ ...options, json: true })).stdout);
}

async function scenarioError(text: string): Promise<string> {
  await writeFile(file, text);
  const failure = await run({ file }).catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(MesoError);
  expect(failure).toMatchObject({ code: 'BAD_INPUT' });
  return (failure as MesoError).message.replaceAll(`${directory}/`, '');
}

describe('simulate', () => {
  it('prints the same bytes for the same seed', async () => {
    const [first, second] = [await run({ file, json: true }), await run({ file, json: true })];
    expect(second.stdout).toBe(first.stdout);
    expect((await run({ file, json: true, seed: 2 })).stdout).not.toBe(first.stdout);
  });

  it('prints JSON that matches docs/schemas/simulate.json', async () => {
    const record = await runJson({ file });
    expect(schemaErrors('simulate', record)).toEqual([]);
    expect(record).toMatchObject({ name: 'test', seed: 1, duration_seconds: 600, agents: 5, partitions: null });
    expect(record.frameworks.map(({ name }: { name: string }) => name)).toEqual(['web', 'batch-1', 'batch-2']);
    // Each of the two frameworks runs the recorded jobs of three tasks and one task.
    expect(record.roles[1]).toMatchObject({ name: 'batch', frameworks: 2, launched: 8, jobs_done: 4 });
    expect(record.frameworks[1].job_seconds.max).toBeGreaterThanOrEqual(40);
  });

  it('compares the levels of claims', async () => {
    const options = {
      file: join(projectRoot, 'examples/simulate/preemption.yaml'),
      duration: '5m',
      set: ['frameworks.1.arrivals={at: [1m]}', 'sample_interval=1m'],
    };
    const record = await runJson(options);
    expect(schemaErrors('simulate', record)).toEqual([]);
    expect(record.claims[0]).toMatchObject({
      level: 'none',
      frameworks: [{ preempted: 0 }, { waiting: 4, longest_wait_seconds: 240 }],
    });
    expect(record.claims[3].frameworks).toMatchObject([{ preempted: 16 }, { waiting: 0 }]);
    expect((await run(options, 80)).stdout).toMatch(/^sweep +preemption .* 16 +1h\d+m$/m);
  });

  it.each([
    ['frameworks.1.jobs.gang=true', 'only the built-in scheduler runs gangs'],
    ['frameworks.0.scheduler={builtin: true, hold: 1s}', 'builtin cannot be combined with hold'],
    ['compare_claims=true', 'no framework makes claims'],
  ])('rejects %s', async (assignment, message) => {
    await expect(run({ file, set: [assignment] })).rejects.toThrow(message);
  });

  it('fits terminals of 60 to 200 columns, with an ASCII fallback', async () => {
    for (const columns of [60, 80, 120, 200]) {
      const lines = (await run({ file }, columns)).stdout.split('\n');
      expect({ columns, wide: lines.filter((line) => displayWidth(line) > columns) }).toEqual({ columns, wide: [] });
      expect(lines.join('')).toMatch(/^[\x20-\x7e]*$/);
    }
  });

  it('prints utilization, waiting times and fairness', async () => {
    const { stdout } = await run({ file }, 100);
    for (const text of [
      'test: 5 agents, 3 frameworks, 10m of virtual time, seed 1',
      'USED cpus',
      'RESOURCE ',
      'FRAMEWORK ',
      'ROLE ',
      'WAIT P50',
      'always',
      'Distance from ideal DRF:',
    ])
      expect(stdout).toContain(text);
  });

  it('builds a scenario from flags', async () => {
    const record = await runJson({ agents: 3, frameworks: 2, 'agent-resources': 'cpus:2;mem:4096', duration: '20m' });
    expect(record).toMatchObject({ agents: 3, duration_seconds: 1200 });
    expect(record.frameworks).toHaveLength(2);
    expect(record.resources[0].used_mean).toBeCloseTo(1, 3);
  });

  it('generates the utilization given by --load', async () => {
    const record = await runJson({ agents: 20, frameworks: 2, load: 50, duration: '3hrs' });
    // The cluster is still filling up during the first mean task length.
    expect(record.resources[0].used_mean).toBeGreaterThan(0.4);
    expect(record.resources[0].used_mean).toBeLessThan(0.6);
  });

  it('overrides fields with --set', async () => {
    const record = await runJson({ file, set: ['agents.0.count=2', 'frameworks.*.start=5m', 'seed=9'] });
    expect(record).toMatchObject({ agents: 2, seed: 9 });
    expect(record.frameworks[0].share[0]).toBe(0);
  });

  it.each([
    [{ set: ['agents.0.count=2', 'agents.*.count=many'] }, /^--set agents\.\*\.count=many: agents\[0\]\.count: /],
    [{ set: ['roles.web={weight: heavy}'] }, /^--set roles\.web=\{weight: heavy\}: roles\.web\.weight: /],
    [{ set: ['policies.role_sortr=drf', 'seed=1'] }, /^--set policies\.role_sortr=drf: policies: unknown field/],
    [{ set: ['polices.role_sorter=drf'] }, /^--set polices\.role_sorter=drf: unknown field "polices"/],
    [{ set: ['agents.00.count=1'] }, /^--set agents\.00\.count=1: invalid index/],
    [{ set: ['agents.-1.count=1'] }, /^--set agents\.-1\.count=1: invalid index/],
    [{ duration: 'soon', set: ['seed=1'] }, /^--duration: duration: /],
  ])('names the flag instead of the file for the bad value in %j', async (options, message) => {
    await expect(run({ file, ...options })).rejects.toThrow(message);
  });

  it('reports invalid YAML aliases and an empty trace', async () => {
    expect(await scenarioError('agents: *none\n')).toBe('test.yaml line 1, column 9: undefined anchor &none');
    const tens = (of: string) => `[${Array.from({ length: 10 }, () => of).join(', ')}]`;
    const bomb = `a: &a ${tens('x')}\nb: &b ${tens('*a')}\nc: &c ${tens('*b')}\nagents: ${tens('*c')}\n`;
    expect(await scenarioError(bomb)).toMatch(/^test.yaml: .*alias/);
    await writeFile(join(directory, 'lengths.csv'), '# nothing\n');
    expect(await scenarioError(SCENARIO)).toBe('lengths.csv: the trace is empty');
  });

  it('writes series as CSV', async () => {
    const csv = join(directory, 'out.csv');
    await run({ file, csv });
    const [head, ...lines] = (await readFile(csv, 'utf8')).trimEnd().split('\n');
    expect(head).toMatch(/^time_seconds,used_cpus,used_mem,fairness_error,share_web,share_batch-1,/);
    expect(lines).toHaveLength(240);
    expect(lines.at(-1)).toMatch(/^600,/);
    await expect(run({ file, csv: join(directory, 'no/such/dir.csv') })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });

  it('compares with partitions', async () => {
    const partitions = [
      { frameworks: ['web'], agents: 2 },
      { frameworks: ['batch'], agents: 3 },
    ];
    const record = await runJson({ file, set: [`compare_partitions=${JSON.stringify(partitions)}`] });
    expect(schemaErrors('simulate', record)).toEqual([]);
    expect(record.partitions.resources[0].used_shared).toBeGreaterThan(record.partitions.resources[0].used_partitioned);
    expect(record.partitions.frameworks[1]).toMatchObject({ name: 'batch', jobs_shared: 4, jobs_partitioned: 4 });
  });
});

describe('a live cluster', () => {
  const agent = (id: string, active: boolean): master.Response_GetAgents_Agent => ({
    agent_info: { id: { value: id }, hostname: 'host', attributes: [] },
    active,
    version: '1',
    total_resources: res('cpus:2;mem:1000;cpus(web):1').toWire(),
  });

  async function runOn(client: Pick<ClusterClient, 'call'>, options: Partial<SimulateOptions> = { file }) {
    const console = new FakeConsole();
    const session = { client: client as ClusterClient, timeoutMs: 5_000 };
    await runSimulate({ json: true, ...options }, { console, nowMs: () => 0, env: {}, session });
    return JSON.parse(console.stdout);
  }

  it('supplies its active agents, weights and quotas', async () => {
    const asked: string[] = [];
    const record = await runOn({
      call: ({ type = 'UNKNOWN' }) => {
        asked.push(type);
        return Promise.resolve({
          get_agents: { agents: [agent('S0', true), agent('S1', false), agent('S2', true)] },
          get_weights: { weight_infos: [{ role: 'batch', weight: 5 }] },
          get_quota: { status: { configs: [{ role: 'web', limits: { cpus: { value: 3 } } }] } },
        });
      },
    });
    expect(asked).toEqual(['GET_AGENTS', 'GET_WEIGHTS', 'GET_QUOTA']);
    expect(record).toMatchObject({
      agents: 2,
      resources: [
        { name: 'cpus', total: 6 },
        { name: 'mem', total: 2000 },
      ],
    });
    // The scenario file's settings for web take precedence: its weight, and the absence of a limit.
    expect(record.roles.map(({ weight }: { weight: number }) => weight)).toEqual([2, 5]);
  });

  it('cannot be combined with --agents', async () => {
    const nothing = { call: () => Promise.resolve({}) };
    await expect(runOn(nothing, { agents: 3 })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });

  it('is rejected if it has no agents', async () => {
    await expect(runOn({ call: () => Promise.resolve({}) })).rejects.toMatchObject({ code: 'REFUSED' });
  });
});

describe('scenario and trace file formats', () => {
  it.each([
    ['UTF-16', Buffer.from(`\uFEFF${SCENARIO}`, 'utf16le')],
    ['CRLF with a BOM', `\uFEFF${SCENARIO.replaceAll('\n', '\r\n')}`],
    ['other spellings', SCENARIO.replace('10m', '10 min').replace('weight: 2', 'weight: 2, limits: { mem: 1T }')],
  ])('gives the same result: a scenario in %s', async (_name, content) => {
    const expected = await runJson({ file });
    await writeFile(file, content);
    expect((await runJson({ file })).frameworks).toEqual(expected.frameworks);
  });

  it('names an unsupported encoding', async () => {
    await writeFile(join(directory, 'lengths.csv'), Buffer.from('# M\xFCnchen\nlength\n10s\n20\n', 'latin1'));
    expect(await scenarioError(SCENARIO)).toMatch(/^cannot read lengths.csv: .*0xFC in line 1.*Windows-1252/);
  });

  const ROWS = [
    { at: 0, tasks: 1, length: 30_000 },
    { at: 12_500, tasks: 2, length: 30_000 },
  ];

  it.each([
    ['commas', 'at,tasks,length\n0,1,30\n12.5,2,30s\n'],
    ['semicolons and decimal commas', 'at;tasks;length\n0;1;30\n12,5;2;30s\n'],
    ['tabs', 'at\ttasks\tlength\n0\t1\t30\n12.5\t2\t30s\n'],
    ['a named separator', 'sep=|\nAt|Tasks|Length\n0|1|30\n12.5|2|30s'],
    ['quotes, empty rows and columns', '"at","tasks","length",,\n0,1,30,,\n,,,,\n"12.5",2,"30s",,\n'],
    ['comments', '# of the 3rd\nat,tasks,length\n0,1,30\n#5,1,30\n12.5,2,30s\n'],
  ])('parses a trace with %s', (_name, text) => {
    expect(parseTrace(text, 'x.csv', ['at'])).toEqual(ROWS);
  });

  it('allows separators inside a quoted cell', () => {
    const [row] = parseTrace('at,resources\n0,"cpus:1;mem:512;ports:[1-2,4-5]"\n', 'x.csv', ['at']);
    expect(row?.resources?.toString()).toBe('cpus:1; mem:512; ports:[1-2, 4-5]');
  });

  it.each([
    ['at,tasks\n0,1\n#N/A,1\n', 'x.csv line 3: "#N/A" is a spreadsheet error, not a value'],
    ['at,tasks\n0,#DIV/0!\n', 'x.csv line 2: "#DIV/0!" is a spreadsheet error'],
    ['at,tasks\n0,1,2\n', 'x.csv line 2: expected 2 values, found 3'],
    ['at,tasks\n0\n', 'x.csv line 2: expected 2 values, found 1'],
    ['at,length\n"0\n",3\n\n1,soon\n', 'x.csv line 5: length: "soon" is not a duration'],
  ])('reports the invalid line of the trace %j', (text, expectedError) => {
    expect(() => parseTrace(text, 'x.csv', ['at'])).toThrow(expectedError);
  });
});

describe('scenario validation', () => {
  it.each([
    ['weight: 2', 'weigth: 2', 'test.yaml line 7: roles.web: unknown field "weigth". Did you mean "weight"?'],
    ['length: 30s', 'length: soon', 'test.yaml line 10: frameworks[0].tasks.length: "soon" is not a duration'],
    ['length: 30s', 'length: { normal: { mean: 3 } }', 'frameworks[0].tasks.length.normal.sd: expected a duration'],
    ['length: 30s', 'length: { normal: { mean: 3, sd: 1 }, constant: 3 }', 'expected exactly one of'],
    ['count: 5', 'count: 0', 'agents[0].count: must be at least 1'],
    ['cpus:4;mem:4000', 'cpus=4', 'agents[0].resources: invalid resource "cpus=4"'],
    ['cpus:1;mem:500, length: 30s', 'cpus(web):1, length: 30s', 'task resources must not specify a role'],
    ['role: batch', 'role: a//b', 'frameworks[1].role: '],
    ['name: web\n', 'name: batch-1\n', 'frameworks: duplicate name "batch-1"'],
    ['duration: 10m', 'duration: 0s', 'test.yaml line 3: duration: must be greater than 0'],
    ['duration: 10m', 'sample_interval: 1ms', 'sample_interval: produces more than 100000 samples'],
    ['duration: 10m', 'policies: { role_sorter: fifo }', 'policies.role_sorter: '],
    ['duration: 10m', 'policies: { min_allocatable_resources: x }', 'policies.min_allocatable_resources: '],
    ['duration: 10m', 'compare_partitions: [{ frameworks: [web], agents: 5 }]', '"batch" is in none of the partitions'],
    ['count: 2', 'start: 2s\n    end: 1s', 'frameworks[1].end: must be later than start'],
    ['length: 30s }', 'length: 30s }\n    scheduler: { locality: {} }', 'locality requires finite jobs'],
    ['length: 30s }', 'length: 30s }\n    jobs: { stages: 2 }', 'backlog arrivals do not support finite jobs'],
    ['duration: 10m', 'duration: [', 'test.yaml line '],
    ['mem:4000', 'memory:4000', 'agents[0].resources: unknown resource memory: did you mean mem?'],
    ['weight: 2', 'limits: { cpu: 1 }', 'line 7: roles.web.limits.cpu: unknown resource cpu: did you mean cpus?'],
    ['weight: 2', 'guarantees: { mem: -1 }', 'roles.web.guarantees.mem: '],
    ['duration: 10m', 'policies: { fair_sharing_excluded_resource_names: [gpu] }', 'did you mean gpus?'],
  ])('reports an error if %s is replaced by %s', async (from, to, expectedError) => {
    expect(SCENARIO).toContain(from);
    expect(await scenarioError(SCENARIO.replace(from, to))).toContain(expectedError);
  });

  it('names the line of a trace', async () => {
    await writeFile(join(directory, 'lengths.csv'), 'length\n10s\nlong\n');
    expect(await scenarioError(SCENARIO)).toContain('lengths.csv line 3: length: "long" is not a duration');
    await writeFile(join(directory, 'lengths.csv'), 'lenght\n10s\n');
    expect(await scenarioError(SCENARIO)).toContain('unknown column "lenght". Did you mean "length"?');
    await writeFile(join(directory, 'lengths.csv'), 'length\n10s\n');
    await writeFile(join(directory, 'jobs.json'), '[{"tasks": 3}]');
    expect(await scenarioError(SCENARIO)).toContain('jobs.json row 1: at is missing');
    await rm(join(directory, 'jobs.json'));
    await expect(run({ file })).rejects.toMatchObject({ code: 'NOT_FOUND' });
  });

  it('reports invalid flags', async () => {
    await expect(run({ file, agents: 3 })).rejects.toMatchObject({ code: 'BAD_INPUT' });
    await expect(run({ 'task-resources': 'x' })).rejects.toThrow('frameworks[0].tasks.resources');
    await expect(run({ 'task-length': '1,5h' })).rejects.toThrow(
      /^--task-length: frameworks\[0\]\S+: "1,5h" is not a duration[^\n]*$/,
    );
    await expect(run({ set: ['agents.7.count=1'] })).rejects.toThrow('invalid index "7" for a list of length 1');
    await expect(run({ set: ['nonsense'] })).rejects.toThrow('PATH=VALUE');
    await expect(run({ file: join(directory, 'none.yaml') })).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect(await scenarioError('just text')).toContain('expected a mapping (name, ');
  });
});
