// Generates docs/reference/task-fields.md, the table of task fields that agents support. It sets each field of the schema and
// runs the agent's own validation (src/runtime/validation/support.ts), so no result is hard-coded. `--check` only compares.
// Run by: npm run task-fields
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { relativeToReference } from './manual/links.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const path = join(root, 'docs/reference/task-fields.md');
const source = (name) => import(pathToFileURL(join(root, 'src', name)).href);

const { containerizerFor } = await source('runtime/containerizer-names.ts');
const { containerSize } = await source('daemon/agent/core/model/container-size.ts');
const { containerSpec } = await source('daemon/agent/shell/container-spec.ts');
const { effectiveTask } = await source('runtime/validation/effective-task.ts');
const { validateExecutorInfo } = await source('wire/validation/task.ts');
const { findUnsupported, findUnsupportedTaskField, findUnsupportedExecutorField } = await source(
  'runtime/validation/support.ts',
);
const wire = await source('wire/gen/mesos.ts');

const FRAMEWORK = { user: 'root', name: 'f', id: { value: 'F' } };
const TASK = { name: 't', task_id: { value: 't' }, agent_id: { value: 'A' } };
const COMMAND = { value: 'true' };

const INTRODUCTION = `# Supported task and executor fields

This page is for authors of frameworks. It lists the fields of \`TaskInfo\` and \`ExecutorInfo\` that mesoctl restricts in some way. A field that is not listed is supported.

Each column of the tables stands for one [way to run a task](docs/frameworks/executors.md):

- **command task**: the task has a \`command\`, and the agent runs it directly.
- **own executor**: the task has a custom executor. That executor is responsible for the task's \`data\`, \`command\`, \`container\` and checks.
- **task group**: the task is launched in a group, under the DEFAULT executor.
- **type DOCKER**: the task is a command task whose container has [the type DOCKER](docs/reference/containers.md).

The cells have these meanings:

- **yes**: the field is supported.
- **yes**, followed by a name: the field is supported only on agents that have the named [isolator](docs/reference/isolation.md). The name \`docker\` means that the agent needs \`docker\` in \`--containerizers\`. On other agents, the task fails.
  The exceptions are \`hostname\`, \`rlimit_info\` and \`linux_info\`. An agent without the isolator ignores these fields, as a Mesos agent does.
- **ignored**: the task runs, but the field has no effect. The agent logs a warning, and \`mesoctl task show\` lists the field.
- **no**: the task fails, and the message of its last status update names the field.
- **passed on**: your executor receives the field and decides how to handle it.

This page is generated from the task validation code by \`npm run task-fields\`. Do not edit it.
`;

const DOCKER = { type: 'DOCKER', docker: { image: 'x' } };

/**
 * The table's columns, one per launch mode. `refuse` returns a field that no agent supports. `passedOn` matches fields
 * that the executor handles, `notIts` matches inapplicable fields, and `has` lists implied requirements.
 */
const LAUNCH_MODES = [
  {
    title: 'command task',
    request: { task: { ...TASK, command: COMMAND } },
    refuse: ({ task }) => findUnsupportedTaskField(task),
  },
  {
    title: 'own executor',
    request: { task: TASK, executor: { executor_id: { value: 'e' }, command: COMMAND } },
    refuse: ({ executor, task }) =>
      validateExecutorInfo(executor) ?? findUnsupportedExecutorField(executor, task, false),
    passedOn: /^(data|command|container|check|health_check)\b/,
  },
  {
    title: 'task group',
    request: { task: { ...TASK, command: COMMAND }, executor: { executor_id: { value: 'e' }, type: 'DEFAULT' } },
    refuse: ({ executor, task }) =>
      validateExecutorInfo(executor) ?? findUnsupportedExecutorField(executor, task, true),
    // Each task of a group has a container nested in the executor's.
    launch: ({ executor, task }) => ({
      task,
      within: { executorId: 'e', containerId: 'o', networks: [], resources: executor.resources ?? [] },
      outerSize: containerSize(executor, [task]),
    }),
  },
  {
    title: 'type DOCKER',
    request: { task: { ...TASK, command: COMMAND, container: DOCKER } },
    refuse: ({ task }) => findUnsupportedTaskField(task),
    adapt: ({ task }) => {
      const docker = { ...DOCKER.docker, network: task.container.network_infos === undefined ? 'HOST' : 'USER' };
      return { task: { ...task, container: { ...task.container, ...DOCKER, docker } } };
    },
    has: ['docker'],
    notIts: /^container\.(type|mesos)\b/,
  },
].filter(({ refuse, request }) => refuse(request) === undefined);

const SANDBOX_PATH = { type: 'SANDBOX_PATH', sandbox_path: { type: 'SELF', path: 'x' } };
/** Fields that a sample message needs in order to be meaningful. */
const SEEDS = {
  CommandInfo: COMMAND,
  'Environment.Variable': { type: 'VALUE', value: 'x' },
  ContainerInfo: { type: 'MESOS' },
  Image: { type: 'DOCKER', docker: { name: 'x' } },
  HealthCheck: { type: 'HTTP', http: { port: 80 } },
  CheckInfo: { type: 'HTTP', http: { port: 80 } },
  Resource: { name: 'cpus', type: 'SCALAR', scalar: { value: 1 } },
  'Resource.DiskInfo': { persistence: { id: 'v' }, volume: { mode: 'RW', container_path: 'v' } },
  Volume: { mode: 'RW', source: SANDBOX_PATH },
  'Volume.Source': SANDBOX_PATH,
  'Volume.Source.CSIVolume': {
    static_provisioning: {
      volume_id: 'x',
      volume_capability: { mount: {}, access_mode: { mode: 'SINGLE_NODE_WRITER' } },
    },
  },
  'Volume.Source.CSIVolume.VolumeCapability': { mount: {} },
  NetworkInfo: { name: 'x' },
  RLimitInfo: { rlimits: [{ type: 'RLMT_NOFILE' }] },
  Secret: { type: 'VALUE', value: { data: Buffer.from('x') } },
};
/** Mutually exclusive fields that no `type` field selects. */
const ALTERNATIVES = { Volume: ['host_path', 'image', 'source'] };
/** Other fields that must be set for a field to have an effect. */
const COMPANIONS = {
  'CommandInfo.arguments': { shell: false },
  'LinuxInfo.shm_size': { ipc_mode: 'PRIVATE' },
  'Resource.shared': { name: 'disk', disk: SEEDS['Resource.DiskInfo'] },
};
/** Meaningful sample values that cannot be derived from the schema. */
const KNOWN_VALUES = {
  'Resource.name': ['cpus', 'mem', 'disk', 'ports', 'gpus'],
  'Resource.DiskInfo.volume': ['RW', 'RO'].map((mode) => ({ mode, container_path: 'v' })),
  'TaskInfo.limits': ['cpus', 'mem', 'disk'].map((name) => ({ [name]: { value: 1 } })),
  'HealthCheck.HTTPCheckInfo.path': ['/'],
  'HealthCheck.HTTPCheckInfo.scheme': ['http', 'https'],
  'CheckInfo.Http.path': ['/'],
  'Volume.Source.HostPath.mount_propagation': ['HOST_TO_CONTAINER', 'BIDIRECTIONAL'].map((mode) => ({ mode })),
};

const shortName = ({ fullName }) => fullName.replace('mesos.v1.', '');
/** Formats the distinguishing part of a value, as a suffix for its field name. */
function text(value) {
  if (typeof value !== 'object') return `=${value}`;
  return value.mode === undefined ? `.${Object.keys(value).join()}` : `.mode=${value.mode}`;
}

/** Builds a minimal message of the given type. */
function sampleOf(message) {
  const required = message.fields.filter(({ label }) => label === 'required');
  return {
    ...Object.fromEntries(required.map((field) => [field.name, valuesOf(message, field)[0]])),
    ...SEEDS[shortName(message)],
  };
}

/** Returns the sample values to try for a field. */
function valuesOf(message, field) {
  const known = KNOWN_VALUES[`${shortName(message)}.${field.name}`];
  if (known !== undefined) return known;
  const one = field.kind === 'message' ? [sampleOf(field.message)] : scalarsOf(field);
  if (field.label === 'map') return one.map((value) => ({ x: value }));
  return field.label === 'repeated' ? one.map((value) => [value]) : one;
}

function scalarsOf(field) {
  if (field.kind === 'enum') return [...field.enum.numberOf.keys()].filter((name) => name !== 'UNKNOWN');
  if (field.scalar === 'bool') return [true, false];
  if (field.scalar === 'string') return ['x'];
  return [field.scalar === 'bytes' ? Buffer.from('x') : 1];
}

/** Returns `value` with `field` set. In a tagged union, `type` and its member change together. */
function withField(message, value, field, its) {
  const alternatives = ALTERNATIVES[shortName(message)] ?? [];
  if (alternatives.includes(field.name))
    return {
      ...Object.fromEntries(Object.entries(value).filter(([name]) => !alternatives.includes(name))),
      [field.name]: its,
    };
  const names = message.byName.get('type')?.enum?.numberOf;
  const [type, member] =
    field.name === 'type' ? [its, String(its).toLowerCase()] : [field.name.toUpperCase(), field.name];
  if (names?.has(type) !== true)
    return { ...value, ...COMPANIONS[`${shortName(message)}.${field.name}`], [field.name]: its };
  const others = Object.entries(value).filter(([name]) => !names.has(name.toUpperCase()));
  const own = message.byName.get(member);
  const content = field.name === 'type' && own !== undefined ? valuesOf(message, own)[0] : its;
  return { ...Object.fromEntries(others), type, ...(own === undefined ? {} : { [member]: content }) };
}

/** Returns a field's table cell for each launch mode, such as `no`, or `yes` with its requirements. */
function evaluateField(name, change) {
  return LAUNCH_MODES.map(
    ({ adapt = (same) => same, has = [], launch = (same) => same, notIts, passedOn, refuse, request }) => {
      const changed = change(request);
      if (changed === undefined || notIts?.test(name) === true) return '';
      const { executor, task } = adapt(changed);
      const { ignored, ...asked } = effectiveTask(task, executor);
      if (refuse(asked) !== undefined) return 'no';
      if (passedOn?.test(name) === true) return 'passed on';
      if (ignored.some(({ field }) => isAbout(name, field))) return 'ignored';
      const needs = needsOf(launch(asked));
      return needs === undefined
        ? 'no'
        : ['yes', ...needs.filter((need) => !has.includes(need)).map((need) => `\`${need}\``)].join(', ');
    },
  );
}

/** Whether the field `name` is ignored together with `ignored`, because it lies in it. */
function isAbout(name, ignored) {
  return `${name}.`.startsWith(`${ignored}.`);
}

/** Returns the isolators or containerizer that a launch needs, or undefined if no agent supports it. */
function needsOf(launch) {
  const { executor, task } = launch;
  if (containerizerFor((executor ?? task).container) === 'docker') return ['docker'];
  const volumesOf = (resources = []) =>
    resources
      .filter(({ disk }) => disk?.persistence)
      .map(({ disk }) => ({ source: '/v', containerPath: 'v', readOnly: disk.volume?.mode === 'RO' }));
  const volumes = [...volumesOf(task.resources), ...volumesOf(executor?.resources)];
  const outerVolumes = volumesOf(launch.within?.resources);
  const spec = containerSpec(
    { ...launch, agentId: 'A', containerId: 'c', framework: FRAMEWORK },
    { environment: {}, sandboxDir: '/s', volumes, outerVolumes, switchUser: true },
  );
  const needs = [];
  for (;;) {
    const unsupported = findUnsupported(spec, needs);
    const name = /needs --isolation with (\S+)\)/.exec(unsupported ?? '')?.[1];
    if (name === undefined) return unsupported === undefined ? needs : undefined;
    needs.push(name);
  }
}

/** Builds the rows for a message, merging fields with equal results. `put` embeds such a message in a full request. */
function rowsOf(message, prefix, put, above = []) {
  const rows = [];
  const add = (names, answers) => {
    const same = rows.find((row) => row.prefix === prefix && `${row.answers}` === `${answers}`);
    if (same === undefined) rows.push({ prefix, names, answers });
    else same.names.push(...names);
  };
  const sample = sampleOf(message);
  for (const field of message.fields.filter(({ name }) => `${prefix}${name}` !== 'executor')) {
    const values = valuesOf(message, field);
    const answers = values.map((value) =>
      evaluateField(`${prefix}${field.name}`, (request) => put(request, withField(message, sample, field, value))),
    );
    if (answers.some((each) => `${each}` !== `${answers[0]}`)) {
      for (const [at, value] of values.entries()) add([`${field.name}${text(value)}`], answers[at]);
      continue;
    }
    const below = rowsBelow(message, field, answers[0], { prefix, put, sample, above });
    if (below.every((row) => `${row.answers}` === `${answers[0]}`)) add([field.name], answers[0]);
    else rows.push(...below);
  }
  return rows;
}

function rowsBelow(message, field, answers, { above, prefix, put, sample }) {
  const isKnown = KNOWN_VALUES[`${shortName(message)}.${field.name}`] !== undefined;
  const isRefused = answers.every((answer) => answer === 'no' || answer === '');
  if (field.kind !== 'message' || field.label === 'map' || isKnown || isRefused || above.includes(field.message))
    return [];
  const wrap = (inner) => (field.label === 'repeated' ? [inner] : inner);
  const putInner = (request, inner) => put(request, withField(message, sample, field, wrap(inner)));
  return rowsOf(field.message, `${prefix}${field.name}.`, putInner, [...above, field.message]);
}

const ofTask = rowsOf(wire.TaskInfo, '', (request, task) => ({ ...request, task: { ...request.task, ...task } }));
const ofExecutor = rowsOf(wire.ExecutorInfo, 'executor.', (request, executor) =>
  request.executor === undefined ? undefined : { ...request, executor: { ...request.executor, ...executor } },
);
process.exitCode = write(
  [
    relativeToReference(INTRODUCTION),
    formatSection('TaskInfo', ofTask),
    formatSection('ExecutorInfo', ofExecutor),
  ].join('\n'),
);

/** Formats the restricted fields. Fields with equal results share a row, and empty columns are omitted. */
function formatSection(heading, rows) {
  const isUsed = (_, column) => rows.some(({ answers }) => answers[column] !== '');
  const groups = new Map();
  for (const { answers, names, prefix } of rows) {
    if (answers.every((answer) => ['', 'yes', 'passed on'].includes(answer))) continue;
    const results = answers.filter(isUsed).join(' | ');
    const fields = `${prefix.replace(/^executor\./, '')}${names.length > 1 ? `{${names.join(', ')}}` : names[0]}`;
    groups.set(results, [...(groups.get(results) ?? []), `\`${fields}\``]);
  }
  const heads = ['fields', ...LAUNCH_MODES.filter(isUsed).map(({ title }) => title)];
  const lines = [...groups].map(([results, fields]) => [fields.join(', '), results]);
  const table = [heads, heads.map(() => '---'), ...lines].map((cells) => `| ${cells.join(' | ')} |\n`);
  return `## ${heading}\n\n${table.join('')}`;
}

/** Returns the exit status. */
function write(text) {
  if (existsSync(path) && readFileSync(path, 'utf8') === text) return 0;
  if (process.argv.includes('--check')) {
    console.error('docs/reference/task-fields.md is out of date. Run: npm run task-fields');
    return 1;
  }
  writeFileSync(path, text);
  return 0;
}
