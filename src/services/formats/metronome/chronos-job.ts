/** Converts a job of Chronos 2 or 3 to a job definition, with Chronos' defaults. Pure; `readJob` validates the result. */
import { z } from 'zod';
import { sh } from '../../../base/text/shell-word.js';
import {
  caseInsensitiveEnum,
  count,
  flag,
  lenientSchemaFactory,
  nonEmptyText,
  nonNegativeNumber,
  parseWithCoercion,
  text,
} from '../../spec/schemas/schema.js';
import { type FieldPath, SpecErrors } from '../../spec/spec-errors.js';
import { type SpecWarning, unknownKeyWarnings, withoutEmpty } from '../../spec/warnings.js';
import { convertChronosSchedule, parseIsoDuration } from './chronos-schedule.js';

const { fields } = lenientSchemaFactory;
const listOf = <Item extends z.ZodType>(item: Item) => z.array(item).default([]);
const pairs = listOf(fields({ key: nonEmptyText, value: text }));

/** The priority of a `highPriority` job. Any value above the default has the same effect. */
const HIGH_PRIORITY = 75;
const STATUS_KEYS = ['successCount', 'errorCount', 'errorsSinceLastSuccess', 'lastSuccess', 'lastError'];
/** The keys without an equivalent, and the consequence. */
const DROPPED_KEYS: Readonly<Record<string, string>> = {
  async: 'a run ends when its command exits',
  softError: 'dependent jobs do not run after a failure',
  dataJob: 'progress is not tracked',
  dataProcessingJobType: 'progress is not tracked',
  executorFlags: 'jobs have no custom executor',
  taskInfoData: 'jobs have no custom executor',
};
const UNSET_VARIABLES = /\b(CHRONOS_(RESOURCE|JOB_RUN)_\w+|mesos_task_id)\b/g;

const containerSchema = fields({
  type: caseInsensitiveEnum(['DOCKER', 'MESOS']).default('DOCKER'),
  image: nonEmptyText,
  forcePullImage: flag.default(false),
  parameters: pairs,
  network: z.enum(['HOST', 'BRIDGE', 'USER']).default('HOST'),
  networkName: text.optional(),
  networkInfos: listOf(fields({ name: nonEmptyText, labels: pairs })),
  volumes: listOf(
    fields({
      containerPath: nonEmptyText,
      hostPath: z.string({ error: 'a volume needs "hostPath": jobs support no external or anonymous volumes' }),
      mode: caseInsensitiveEnum(['RO', 'RW']).default('RW'),
    }),
  ),
});

const chronosJobSchema = fields({
  name: nonEmptyText,
  description: text.optional(),
  owner: text.default(''),
  ownerName: text.optional(),
  command: text.default(''),
  shell: flag.default(true),
  arguments: listOf(text),
  executor: z.literal('', { error: 'jobs cannot have a custom executor: remove "executor"' }).optional(),
  environmentVariables: listOf(fields({ name: nonEmptyText, value: text })),
  runAsUser: text.optional(),
  cpus: nonNegativeNumber.optional(),
  mem: nonNegativeNumber.optional(),
  disk: nonNegativeNumber.optional(),
  uris: listOf(nonEmptyText),
  fetch: listOf(
    fields({
      uri: nonEmptyText,
      executable: flag.optional(),
      cache: flag.optional(),
      extract: flag.optional(),
      output_file: text.optional(),
    }),
  ),
  container: containerSchema.optional(),
  constraints: listOf(z.tuple([nonEmptyText, z.enum(['EQUALS', 'LIKE', 'UNLIKE']), text])),
  retries: count.default(2),
  maxCompletionTime: count.optional(),
  highPriority: flag.default(false),
  parents: listOf(nonEmptyText),
  schedule: text.optional(),
  scheduleTimeZone: text.optional(),
  epsilon: text.optional(),
  concurrent: flag.default(false),
  disabled: flag.default(false),
});

type ChronosJob = z.output<typeof chronosJobSchema>;
type Json = Readonly<Record<string, unknown>>;
type Warn = (key: string, why: string) => void;

export function isChronosJob(value: unknown): boolean {
  const { epsilon, id, name, parents, schedule } = (value ?? {}) as Json;
  return (
    id === undefined &&
    name !== undefined &&
    (epsilon !== undefined || parents !== undefined || (typeof schedule === 'string' && /^R\d*\//.test(schedule)))
  );
}

/** Chronos also allows capitals and underscores in names, and version 2 allows spaces. */
export function chronosNameToJobId(name: string): string {
  const segments = name.toLowerCase().split('.');
  return segments.flatMap((segment) => segment.match(/[a-z0-9]+(?:-+[a-z0-9]+)*/g)?.join('-') ?? []).join('.');
}

/** The paths of errors and warnings refer to the Chronos job. */
export function convertChronosJob(
  value: object,
): { readonly json: Json; readonly warnings: readonly SpecWarning[] } | SpecErrors {
  // Chronos accepts numbers and booleans as text.
  const read = parseWithCoercion(chronosJobSchema, value, (path) => scalarAt(value, path));
  if (Array.isArray(read)) return new SpecErrors('type', read);
  const job = read as ChronosJob;
  const warnings = unknownKeyWarnings(value, {
    ...job,
    ...DROPPED_KEYS,
    ...Object.fromEntries(STATUS_KEYS.map((key) => [key, true])),
  });
  const warn: Warn = (key, why) => warnings.push({ at: key.split('.'), why });
  for (const [key, consequence] of Object.entries(DROPPED_KEYS))
    if (!['', 'false'].includes(scalarAt(value, [key]) ?? ''))
      warn(key, `this key is not carried over: ${consequence}`);
  const id = chronosNameToJobId(job.name);
  if (id !== job.name) warn('name', `"${job.name}" is not a valid id, so the job is named ${id}`);
  if (job.owner !== '') warn('owner', 'it becomes a label: no email is sent when a run fails');
  const labels = withoutEmpty({ owner: job.owner, ownerName: job.ownerName });
  const trigger = job.parents.length > 0 ? convertParents(job, warn) : convertSchedule(job, warn);
  return {
    json: { id, ...withoutEmpty({ description: job.description, labels, ...trigger, run: convertRun(job, warn) }) },
    warnings,
  };
}

function convertParents(job: ChronosJob, warn: Warn): Json {
  for (const key of ['schedule', 'epsilon', 'concurrent'] as const)
    if (job[key]) warn(key, 'this key is not carried over for a job with parents');
  return { after: [...new Set(job.parents)].map(chronosNameToJobId), suspended: job.disabled || undefined };
}

function convertSchedule({ concurrent, disabled, epsilon, schedule, scheduleTimeZone }: ChronosJob, warn: Warn): Json {
  if (!schedule || /^R[01]\//.test(schedule)) {
    warn('schedule', 'the job does not repeat, so it gets no schedule. Start it with "mesoctl job run"');
    return {};
  }
  const catchUp = parseIsoDuration(epsilon ?? '');
  if (epsilon && catchUp === undefined)
    warn('epsilon', 'this key is not carried over: it must be a duration such as PT30M');
  return {
    schedule: withoutEmpty({
      ...convertChronosSchedule(schedule, scheduleTimeZone, (why) => warn('schedule', why)),
      catch_up: catchUp && Math.ceil(catchUp),
      overlap: concurrent ? 'allow' : 'forbid',
      enabled: !disabled,
    }),
  };
}

function convertRun(job: ChronosJob, warn: Warn): Json {
  if (job.maxCompletionTime && job.retries > 0)
    warn('maxCompletionTime', 'it becomes "timeout", which limits all attempts together instead of each one');
  for (const name of new Set([job.command, ...job.arguments].join(' ').match(UNSET_VARIABLES)))
    warn('command', `the variable ${name} is not set`);
  const env = Object.fromEntries(job.environmentVariables.map(({ name, value }) => [name, value]));
  return withoutEmpty({
    artifacts: [
      ...job.fetch.map(({ output_file, ...file }) => withoutEmpty({ ...file, destPath: output_file })),
      ...job.uris.map((uri) => ({ uri })),
    ],
    ...convertCommand(job, warn),
    // In Chronos, 0 selects the default too.
    cpus: job.cpus || 0.1,
    mem: job.mem || 128,
    disk: job.disk || 256,
    env: { ...env, CHRONOS_JOB_NAME: job.name, CHRONOS_JOB_OWNER: job.owner },
    user: job.runAsUser,
    ...(job.container && convertContainer(job.container, warn)),
    placement: withoutEmpty({ constraints: job.constraints.flatMap(convertConstraint) }),
    retries: job.retries,
    timeout: job.maxCompletionTime || undefined,
    priority: job.highPriority ? HIGH_PRIORITY : undefined,
  });
}

function convertCommand({ arguments: args, command, container, fetch, shell, uris }: ChronosJob, warn: Warn): Json {
  const fileName = command.slice(command.lastIndexOf('/') + 1);
  if (/^(http|ftp)s?:\/\//.test(command)) {
    for (const [key, list] of Object.entries({ arguments: args, fetch, uris }))
      if (list.length > 0) warn(key, 'this key is ignored if the command is a URL, as in Chronos');
    return { cmd: sh`${`./${fileName}`}`, artifacts: [{ uri: command, executable: true }] };
  }
  if (shell) {
    if (args.length > 0) warn('arguments', 'this key is ignored unless "shell" is false, as in Chronos');
    return { cmd: command };
  }
  if (command === '') return { args };
  if (container?.type === 'DOCKER') return { args: [command, ...args] };
  // Mesos executes `command` and passes `arguments` as the whole argv.
  const [name = command, ...rest] = args;
  if (name !== command && name !== fileName)
    warn('arguments', `"${name}" is dropped, because Mesos passed it as the program's name`);
  if (container === undefined) return { args: [command, ...rest] };
  warn('shell', "the command replaces the image's entrypoint through /bin/sh, which the image must have");
  return { cmd: ['exec', command, ...rest].map((word) => sh`${word}`).join(' ') };
}

function convertContainer(container: z.output<typeof containerSchema>, warn: Warn): Json {
  const { forcePullImage, image, network, networkInfos, networkName, parameters, type, volumes } = container;
  const networks: object[] = [...(networkName ? [{ name: networkName, labels: [] }] : []), ...networkInfos].map(
    ({ labels, name }) =>
      withoutEmpty({
        mode: 'container',
        name,
        labels: Object.fromEntries(labels.map(({ key, value }) => [key, value])),
      }),
  );
  if (type === 'MESOS') {
    if (parameters.length > 0) warn('container.parameters', 'this key is ignored for the type MESOS, as in Chronos');
    if (network === 'BRIDGE') warn('container.network', 'this key is ignored for the type MESOS, as in Chronos');
    return { ucr: { image: { id: image, forcePull: forcePullImage } }, networks, volumes };
  }
  if (networks.length === 0 && network !== 'HOST')
    networks.push({ mode: network === 'BRIDGE' ? 'container/bridge' : 'container' });
  return { docker: withoutEmpty({ image, forcePullImage, parameters }), networks, volumes };
}

function convertConstraint([attribute, operator, value]: ChronosJob['constraints'][number]): readonly Json[] {
  if (operator === 'EQUALS') return [{ attribute, operator: 'IS', value }];
  // Chronos' UNLIKE also rejects the agents that lack the attribute.
  const exists = operator === 'UNLIKE' ? [{ attribute, operator: 'LIKE', value: '.*' }] : [];
  return [{ attribute, operator, value }, ...exists];
}

function scalarAt(root: unknown, path: FieldPath): string | undefined {
  const value = path.reduce<unknown>((parent, step) => (parent as Json | undefined)?.[step], root);
  return value === undefined || typeof value === 'object' ? undefined : String(value);
}
