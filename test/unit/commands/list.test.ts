/** Tests the list commands: column layout, truncation, options and the lines printed for changes. */
import { describe, expect, it } from 'vitest';
import { parseListOptions } from '../../../src/cli/shared/list/list-options.js';
import { LiveListRenderer } from '../../../src/cli/shared/list/list-renderer.js';
import { ListTable } from '../../../src/cli/shared/list/list-table.js';
import { printList } from '../../../src/cli/shared/list/print-list.js';
import { emptyListMessage, formatOmittedRowsFooter, listRowContext } from '../../../src/cli/shared/list/rows.js';
import { ListChangeFormatter } from '../../../src/cli/shared/list/watch-lines.js';
import { resolveOutputFormat } from '../../../src/cli/shared/output/output-format.js';
import {
  AGENT_ENTITY_TYPE,
  OFFER_ENTITY_TYPE,
  TASK_ENTITY_TYPE,
} from '../../../src/cli/shared/sessions/entity-types.js';
import { loadModel } from '../../../src/cli/shared/sessions/load-model.js';
import { getTableColumns } from '../../../src/views/fields/index.js';
import type { TaskRow } from '../../../src/views/fields/rows.js';
import { createClusterModel } from '../../../src/views/model/stream-model.js';
import { displayWidth } from '../../../src/views/text/width.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import {
  agentOf,
  FakeCluster,
  type FakeClusterState,
  frameworkOf,
  INFO,
  PREFIX,
  taskOf,
} from './support/fake-cluster.js';
import { FakeConsole, type FakeConsoleOptions } from './support/fake-console.js';

const FLAGS = { json: false, 'no-header': false };
const NOW_MS = 1_100_000;

const CLUSTER_STATE: FakeClusterState = {
  agents: [agentOf(1), agentOf(2)],
  frameworks: [frameworkOf(1, { name: 'shop' })],
  tasks: [
    taskOf('web.7f3a'),
    taskOf('web.11d0', { state: 'TASK_FAILED', place: 'COMPLETED', message: 'Command exited with status 3' }),
    taskOf('etl.44', { resources: { cpus: 4, mem_mb: 16_384 }, agent_id: { value: `${PREFIX}-S2` } }),
  ],
};

async function list(flags: object, console: FakeConsoleOptions = {}, things = CLUSTER_STATE) {
  const out = new FakeConsole(console);
  const session = { client: new FakeCluster(things), console: out, timeoutMs: 5000, nowMs: () => NOW_MS };
  await printList(TASK_ENTITY_TYPE, parseListOptions({ ...FLAGS, ...flags }, 'tasks'), session);
  return out;
}

describe('list', () => {
  it('prints problems first, right-aligns numbers and shows - for empty cells', async () => {
    const { stdout, stderr } = await list({});
    expect(stdout.split('\n')).toEqual([
      'TASK          FRAMEWORK  STATE         CPU     MEM  HOST      SINCE  WHY',
      'web.11d0      shop       FAILED        1.0    512M  node-1     100s  exit 3',
      'etl.44        shop       RUNNING       4.0     16G  node-2     100s  -',
      'web.7f3a      shop       RUNNING       1.0    512M  node-1     100s  -',
      '',
    ]);
    expect(stderr).toBe('');
  });

  it.each([
    ['ACTIVE', 'services'],
    ['COMPLETED', 'marathon'],
  ] as const)('beside a Marathon that is %s, calls the built-in scheduler %s', async (state, label) => {
    const framework_id = { value: 'services-0123456789ab' };
    const frameworks = [
      frameworkOf(1, { name: 'marathon', state }),
      frameworkOf(2, { name: 'marathon', framework_id }),
    ];
    const things = { ...CLUSTER_STATE, frameworks, tasks: [taskOf('a'), taskOf('b', { framework_id })] };
    const { stdout } = await list({ columns: 'task,framework', sort: 'task', 'no-header': true }, {}, things);
    expect(stdout).toMatch(new RegExp(`^a +marathon\nb +${label}\n$`));
    expect((await list({ json: true }, {}, things)).stdout).not.toContain('"services"');
  });

  it('sorts, filters, limits, chooses columns', async () => {
    expect((await list({ output: 'name', sort: '-mem' })).stdout.split('\n')[0]).toBe('etl.44');
    expect((await list({ output: 'name', filter: 'state=RUNNING host=node-1' })).stdout).toBe('web.7f3a\n');
    expect((await list({ output: 'name', limit: 1 })).stdout).toBe('web.11d0\n');
    expect((await list({ columns: 'task,why', 'no-header': true })).stdout.split('\n')[0]).toBe('web.11d0      exit 3');
  });

  it('differs between a terminal and a pipe only in colour, truncation and the footer', async () => {
    const pipe = await list({});
    const terminal = await list({}, { columns: 80 });
    expect(terminal.stdout).toBe(pipe.stdout);
    const colored = await list({}, { columns: 80, color: true });
    expect(colored.stdout).toContain('\u001b[1m\u001b[31mFAILED');
    // biome-ignore lint/suspicious/noControlCharactersInRegex: colours are what is taken away
    expect(colored.stdout.replaceAll(/\u001b\[[0-9;]*m/g, '').replaceAll(/ +$/gm, '')).toBe(pipe.stdout);
    const limited = await list({ limit: 1 }, { columns: 80 });
    expect(limited.stderr).toBe('1 of 3, problems first; --limit 0 for all\n');
    expect((await list({ limit: 1 })).stderr).toBe('');
  });

  it('prints an empty array or nothing for an empty list, with a note on stderr', async () => {
    const nothing = await list({ json: true }, {}, {});
    expect(JSON.parse(nothing.stdout)).toEqual([]);
    expect(nothing.stderr).toBe('No tasks.\n');
    expect((await list({}, {}, {})).stdout).toBe('');
    expect((await list({ output: 'yaml' }, {}, {})).stdout).toBe('[]\n');
    expect((await list({ filter: 'zzz' })).stderr).toBe('No task matches "zzz".\n');
  });

  it('reports how many agents have not reregistered after a leader change', async () => {
    const agents = [agentOf(1, { state: 'RECOVERED' }), agentOf(2, { state: 'RECOVERED' }), agentOf(3)];
    const words = '2 agents have not re-registered with the new leader yet, so the list may be incomplete.\n';
    expect((await list({}, {}, { agents })).stderr).toBe(`No tasks.\n${words}`);
    expect((await list({}, {}, { agents, tasks: [taskOf('web.1')] })).stderr).toBe(words);
  });

  it('reports agents that have not reregistered in the live view too', async () => {
    const client = new FakeCluster({ agents: [agentOf(1, { state: 'RECOVERED' })] });
    const session = { client, console: new FakeConsole(), timeoutMs: 5000, nowMs: () => NOW_MS };
    const picture = new LiveListRenderer(TASK_ENTITY_TYPE, parseListOptions(FLAGS, 'tasks'), false);
    picture.show(await loadModel(session, TASK_ENTITY_TYPE.kinds, 'tasks'));
    expect(picture.frame({ columns: 100, rows: 10 }, NOW_MS).slice(1)).toEqual([
      'No tasks.',
      '1 agent has not re-registered with the new leader yet, so the list may be incomplete.',
    ]);
  });

  it.each([0, 4])('has a GPU column only if an agent has GPUs (%i)', async (gpus) => {
    const client = new FakeCluster({ agents: [agentOf(0, { total: { cpus: 8, gpus } })] });
    const console = new FakeConsole({ columns: 80 });
    const session = { client, console, timeoutMs: 5000, nowMs: () => NOW_MS };
    await printList(AGENT_ENTITY_TYPE, parseListOptions(FLAGS, 'agents'), session);
    expect(console.stdout).toMatch(gpus === 0 ? / AGE\n/ : / GPU\n.* 0\/4\n$/);
  });

  it("shows the full version of agents while any differs from the leader's", async () => {
    const table = async (versions: readonly (string | undefined)[], flags = {}) => {
      const client = new FakeCluster({ agents: versions.map((mesoctl_version, i) => agentOf(i, { mesoctl_version })) });
      const console = new FakeConsole({ columns: 80 });
      const session = { client, console, timeoutMs: 5000, nowMs: () => NOW_MS };
      await printList(AGENT_ENTITY_TYPE, parseListOptions({ ...FLAGS, ...flags }, 'agents'), session);
      return console.stdout;
    };
    const long = '0.9.0-dev.20261226084300+abc1234';
    expect(await table([INFO.version, undefined])).not.toContain('VERSION');
    expect(await table([INFO.version], { output: 'wide' })).toContain('VERSION');
    expect(await table([INFO.version, long])).toContain(long);
    expect(await table([long, INFO.version, long], { limit: 1, sort: '-version' })).toMatch(/ VERSION\n.* 0\.9\.1\n$/);
    expect(await table([long, INFO.version], { columns: 'host', filter: `!version==${long}` })).toBe('HOST\nnode-1\n');
    expect(await table([long], { columns: 'host' })).toBe('HOST\nnode-0\n');
  });

  it('prints full ids and all fields in JSON and YAML', async () => {
    const [task] = JSON.parse((await list({ json: true, filter: 'etl' })).stdout) as [Record<string, unknown>];
    expect(task).toMatchObject({
      id: 'etl.44',
      framework_id: `${PREFIX}-0001`,
      agent_id: `${PREFIX}-S2`,
      since: '1970-01-01T00:16:40.000Z',
      resources: { cpus: 4, gpus: 0, mem_mb: 16_384, disk_mb: 0 },
      limits: null,
    });
    expect((await list({ output: 'yaml', filter: 'etl' })).stdout).toContain('- id: etl.44\n');
  });
});

describe('list options', () => {
  it.each([
    [{ sort: 'size' }, '--sort: unknown column "size"'],
    [{ columns: 'task,size' }, '--columns: unknown column "size"'],
    [{ columns: 'task', json: true }, '--columns applies only to tables'],
    [{ json: true, output: 'yaml' }, '--json and -o yaml'],
  ])('%j is refused', (flags, message) => {
    expect(() => parseListOptions({ ...FLAGS, ...flags } as Parameters<typeof parseListOptions>[0], 'tasks')).toThrow(
      message,
    );
  });

  it('accept a column key or heading, and hidden columns for sorting', () => {
    expect(parseListOptions({ ...FLAGS, columns: 'TASK, Host,' }, 'tasks').columns.map(({ key }) => key)).toEqual([
      'task',
      'host',
    ]);
    expect(parseListOptions({ ...FLAGS, sort: '-launched' }, 'tasks').order).toEqual({
      column: 'launched',
      descending: true,
    });
    expect(resolveOutputFormat({ json: true, output: 'json' })).toBe('json');
  });

  it('reject an invalid filter', async () => {
    await expect(list({ filter: 'stat=x' })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  });

  it('determine the footer and the message for an empty list', () => {
    expect(formatOmittedRowsFooter(200, 98_311, { column: 'mem', descending: true })).toBe(
      '200 of 98,311, by mem, descending; --limit 0 for all',
    );
    expect(formatOmittedRowsFooter(3, 3, { column: 'problem', descending: false })).toBeUndefined();
    expect(emptyListMessage(OFFER_ENTITY_TYPE, '')).toBe('No offers.');
  });
});

describe('tables', () => {
  const row = (id: string): TaskRow => ({
    key: id,
    severity: 'normal',
    note: '',
    task: taskOf(id),
    frameworkName: 'a-framework-with-a-long-name',
    hostname: 'host.of.some.length.example',
  });
  const rows = [row('service-checkout-production-with-a-very-long-name-7f3a'), row('x')];
  const options = { ...parseListOptions(FLAGS, 'tasks') };
  const context = listRowContext(TASK_ENTITY_TYPE, rows, options, 1100);
  const lines = (available: number | undefined) => {
    const columns = getTableColumns('tasks').filter(({ isWide }) => isWide !== true);
    const table = new ListTable(rows, context, { columns, available, color: false });
    return [table.header(), ...rows.map((one) => table.line(one, context))];
  };

  it.each([40, 60, 72, 80, 100, 132])('fit %d columns', (available) => {
    for (const line of lines(available)) expect(displayWidth(line)).toBeLessThanOrEqual(available);
  });

  it('keep the end of a truncated id and never truncate the state', () => {
    const [head, first] = lines(80);
    expect(head).toContain('STATE');
    expect(first).toMatch(/^service-\S*…\S*7f3a /);
    expect(first).toContain('RUNNING');
    expect(lines(40)[0]).not.toContain('MEM');
  });

  it('are not truncated in a pipe', () => {
    const [, first] = lines(undefined);
    expect(first).toContain('service-checkout-production-with-a-very-long-name-7f3a');
    expect(first).toContain('a-framework-with-a-long-name');
    expect(first).not.toContain('…');
  });

  it('keep shortened ids from two masters distinct', () => {
    const ids = [`${PREFIX}-O1`, '9d4b1c22-0000-4000-8000-000000001234-O1'];
    const offers = ids.map((id) => ({
      key: id,
      severity: 'normal' as const,
      note: '',
      offer: { offer_id: { value: id } } as api.Offer,
      frameworkName: '',
      hostname: '',
    }));
    const { shortId } = listRowContext(OFFER_ENTITY_TYPE, offers, parseListOptions(FLAGS, 'offers'), 0);
    expect(ids.map(shortId)).toEqual(['f0ca-O1', '1234-O1']);
  });
});

describe('change lines', () => {
  const snapshot: readonly api.Event[] = [
    { type: 'SUBSCRIBED', time: 1100, subscribed: { info: INFO, heartbeat_interval_seconds: 1 } },
    {
      type: 'SNAPSHOT',
      time: 1100,
      snapshot: { tasks: [taskOf('a'), taskOf('b', { state: 'TASK_STAGING', launched_at: 1090 })] },
    },
    { type: 'SNAPSHOT_END', time: 1100 },
  ];
  const play = (flags: object, events: readonly api.Event[]) => {
    const model = createClusterModel();
    const changes = new ListChangeFormatter(
      TASK_ENTITY_TYPE,
      parseListOptions({ ...FLAGS, ...flags }, 'tasks'),
      (value) => `${JSON.stringify(value)}\n`,
    );
    return events.flatMap((event) => {
      model.apply(event, event.time * 1000);
      model.tick(event.time * 1000);
      return changes.take(event, model, event.time);
    });
  };
  const changed = (...tasks: api.Task[]): api.Event => ({ type: 'TASKS_UPDATED', time: 1101, tasks_updated: tasks });

  it('start with the existing rows, then report additions, changes and removals', () => {
    const gone = { framework_id: taskOf('a').framework_id, task_id: { value: 'a' } };
    const lines = play({}, [
      ...snapshot,
      changed(taskOf('b')),
      changed(taskOf('c')),
      { type: 'TASKS_REMOVED', time: 1101, tasks_removed: [gone] },
    ]);
    expect(lines[0]).toMatch(/^ {2}TASK /);
    expect(lines.slice(1).map((line) => line.split(/\s+/).slice(0, 2).join(' '))).toEqual([
      '+ a',
      '+ b',
      '~ b',
      '+ c',
      '- a',
    ]);
  });

  it('omit changes to fields that are not displayed', () => {
    const lines = play({ columns: 'task,state' }, [...snapshot, changed(taskOf('a', { message: 'new' }))]);
    expect(lines).toHaveLength(3);
  });

  it('report rows that start or stop matching the filter', () => {
    const lines = play({ filter: 'state=STAGING', 'no-header': true, output: 'name' }, [
      ...snapshot,
      changed(taskOf('a', { state: 'TASK_STAGING' })),
      changed(taskOf('b')),
    ]);
    expect(lines).toEqual(['+ b', '+ a', '- b']);
  });

  it('report a row that becomes a problem as time passes', () => {
    const lines = play({ columns: 'task,why', 'no-header': true, filter: 'task=b' }, [
      ...snapshot,
      { type: 'HEARTBEAT', time: 1120 },
      { type: 'HEARTBEAT', time: 1200 },
      { type: 'HEARTBEAT', time: 1201 },
    ]);
    expect(lines.map((line) => line.replaceAll(/ +/g, ' '))).toEqual(['+ b -', '~ b not started']);
  });

  it('report only the difference after a reconnection', () => {
    const again: readonly api.Event[] = [
      ...snapshot.slice(0, 1),
      { type: 'SNAPSHOT', time: 1200, snapshot: { tasks: [taskOf('b'), taskOf('d')] } },
      { type: 'SNAPSHOT_END', time: 1200 },
    ];
    expect(play({ output: 'name' }, [...snapshot, ...again])).toEqual(['+ a', '+ b', '- a', '+ d']);
  });

  it('are objects in JSON and YAML output', () => {
    const lines = play({ json: true }, [...snapshot, changed(taskOf('b'))]).map((line) => JSON.parse(line));
    expect(lines.map(({ change, task }) => [change, task.id, task.state])).toEqual([
      ['added', 'a', 'TASK_RUNNING'],
      ['added', 'b', 'TASK_STAGING'],
      ['changed', 'b', 'TASK_RUNNING'],
    ]);
    expect(play({ output: 'yaml' }, snapshot)[0]).toMatch(/^---\n\{"change":"added"/);
  });
});
