/**
 * Zod schema of a scenario file. It converts durations to milliseconds and parses resources. Checks across fields or
 * files are in build-scenario.ts.
 */
import { z } from 'zod';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { findNearest } from '../../../base/text/nearest.js';
import { parseAmount, validateResourceSpelling } from '../../../offers/resources/amount-text.js';
import { parseAttributes } from '../../../offers/resources/attributes.js';
import { Resources } from '../../../offers/resources/resources.js';
import { CLAIM_LEVELS } from '../../../simulator/scenario.js';
import { PRIORITY } from '../../../wire/claims.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { validateRole } from '../../../wire/validation/roles.js';

const MAX_AGENTS = 1_000_000;
const MAX_FRAMEWORKS = 100_000;
/** Maximum number of tasks per job. Each may need a stored input location. */
const MAX_TASKS = 10_000_000;

/** Returns a strict object schema that rejects unknown fields. */
function fields<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.strictObject(shape, {
    error: (issue) => {
      if (issue.code === 'invalid_type') return `expected a mapping (${Object.keys(shape).join(', ')})`;
      if (issue.code !== 'unrecognized_keys') return undefined;
      const keys = issue.keys ?? [];
      const [key = ''] = keys;
      const nearest = findNearest(key, Object.keys(shape));
      const guess = nearest === undefined ? `Known: ${Object.keys(shape).join(', ')}` : `Did you mean "${nearest}"?`;
      return `unknown field "${key}". ${guess}`;
    },
  });
}

/** Builds a schema from a function that returns either the parsed value or an error message in `validationError`. */
function readAs<Read>(read: (value: unknown) => Read | { readonly validationError: string }) {
  return z.unknown().transform((value, context): Read => {
    const made = read(value);
    if (typeof made !== 'object' || made === null || !('validationError' in made)) return made;
    context.addIssue({ code: 'custom', message: made.validationError });
    return z.NEVER;
  });
}

/** A duration such as `90s` or `10mins`, parsed into milliseconds. A bare number means seconds. */
export const durationSchema = readAs<number>((value) => {
  if (typeof value === 'number' && Number.isFinite(value) && value >= 0) return value * 1000;
  if (typeof value !== 'string') return { validationError: 'expected a duration such as 90s, or a number of seconds' };
  const ms = parseDuration(value, { bareMs: 1000 });
  return isRejection(ms) ? { validationError: ms.message } : ms;
});

const positiveDuration = durationSchema.refine((ms) => ms > 0, 'must be greater than 0');

export const resourcesSchema = readAs<Resources>((value) => {
  // Resources from a live cluster are already parsed.
  if (value instanceof Resources) return value;
  if (typeof value !== 'string') return { validationError: 'expected resources such as cpus:4;mem:8192' };
  const parsed = Resources.parse(value);
  if (isRejection(parsed)) return { validationError: parsed.message };
  return parsed.isEmpty ? { validationError: 'expected resources such as cpus:4;mem:8192' } : parsed;
});

export const taskResourcesSchema = resourcesSchema.refine(
  (own) => own.reserved().isEmpty,
  "task resources must not specify a role; the role's reservations are used first automatically",
);

const attributes = readAs<readonly mesos.Attribute[]>((value) => {
  const parsed = parseAttributes(typeof value === 'string' ? value : '');
  if (typeof value !== 'string') return { validationError: 'expected attributes such as rack:r1;zone:z2' };
  return isRejection(parsed) ? { validationError: parsed.message } : parsed;
});

const role = z.string().superRefine((name, context) => {
  const invalid = validateRole(name);
  if (invalid !== undefined) context.addIssue({ code: 'custom', message: invalid.message });
});

const name = z
  .string()
  .min(1, 'must not be empty')
  .max(200, 'must have at most 200 characters')
  .refine(
    // biome-ignore lint/suspicious/noControlCharactersInRegex: they would reach terminals and files
    (text) => !/[\u0000-\u001f\u007f-\u009f,"]/.test(text),
    'must not contain commas, quotes or control characters',
  );

const wholeNumber = (max: number) =>
  z.int('expected an integer').min(1, 'must be at least 1').max(max, `must be at most ${max}`);

/** Amounts by resource name, as numbers or in `quota set` syntax: `{ cpus: 4, mem: 8G }`. */
const amounts = z
  .record(z.string(), z.union([z.number().min(0), z.string()], 'expected a non-negative amount'))
  .transform((given, context) => {
    const read: Record<string, number> = {};
    for (const [resource, value] of Object.entries(given)) {
      const parsed =
        validateResourceSpelling(resource) ?? (typeof value === 'number' ? value : parseAmount(resource, value));
      if (isRejection(parsed)) context.addIssue({ code: 'custom', path: [resource], message: parsed.message });
      else read[resource] = parsed;
    }
    return read;
  });
const resourceName = z.string().superRefine((resource, context) => {
  const misspelt = validateResourceSpelling(resource);
  if (misspelt !== undefined) context.addIssue({ code: 'custom', message: misspelt.message });
});

/** An object schema that requires exactly one of its fields. */
function oneOf<Shape extends z.ZodRawShape>(shape: Shape) {
  const names = Object.keys(shape).join(', ');
  return fields(shape).superRefine((value, context) => {
    const given = Object.values(value as object).filter((part) => part !== undefined).length;
    if (given !== 1) context.addIssue({ code: 'custom', message: `expected exactly one of: ${names}` });
  });
}

/** Schema of a probability distribution. A plain value is shorthand for a constant. */
function distribution<Value extends z.ZodType<number>>(value: Value) {
  const shape = oneOf({
    constant: value.optional(),
    uniform: fields({ min: value, max: value })
      .refine((range) => isRange(range as { readonly min: number; readonly max: number }), 'min must not exceed max')
      .optional(),
    exponential: value.optional(),
    normal: fields({ mean: value, sd: value }).optional(),
    lognormal: fields({ median: value, sigma: z.number().min(0).max(10) }).optional(),
    recorded: z.union([z.string(), z.array(value).min(1)], 'expected a file name or a list of values').optional(),
  });
  return z.preprocess((raw) => (typeof raw === 'object' && raw !== null ? raw : { constant: raw }), shape);
}

function isRange({ min, max }: { readonly min: number; readonly max: number }): boolean {
  return min <= max;
}

const recordedJob = fields({
  at: durationSchema,
  tasks: wholeNumber(MAX_TASKS).default(1),
  length: durationSchema.optional(),
  resources: taskResourcesSchema.optional(),
});

const limit = wholeNumber(MAX_TASKS).optional();
const backlog = 'backlog';

const arrivals = z.preprocess(
  (raw) => (raw === backlog ? { backlog: true } : raw),
  oneOf({
    backlog: z.literal(true).optional(),
    poisson: fields({ every: positiveDuration, limit }).optional(),
    fixed: fields({ every: positiveDuration, limit }).optional(),
    at: z.array(durationSchema).min(1).optional(),
    back_to_back: fields({ pause: durationSchema.default(0), limit }).optional(),
    recorded: z.union([z.string(), z.array(recordedJob).min(1)], 'expected a file name or a list of jobs').optional(),
  }),
);

const framework = fields({
  name,
  count: wholeNumber(MAX_FRAMEWORKS).default(1),
  role: role.optional(),
  capabilities: z.array(z.enum(['GPU_RESOURCES', 'SHARED_RESOURCES', 'REVOCABLE_RESOURCES'])).default([]),
  start: durationSchema.default(0),
  end: positiveDuration.optional(),
  tasks: fields({
    resources: taskResourcesSchema,
    length: distribution(durationSchema),
    timeout: positiveDuration.optional(),
    priority: wholeNumber(PRIORITY.max).optional(),
    preemptible: z.boolean().default(false),
    grace: durationSchema.default(0),
    long_running: z.boolean().default(false),
  }),
  jobs: fields({
    tasks: distribution(z.number().min(0).max(MAX_TASKS)).optional(),
    stages: wholeNumber(10_000).default(1),
    gang: z.boolean().default(false),
    parallelism: wholeNumber(MAX_TASKS).optional(),
  }).prefault({}),
  arrivals: arrivals.optional(),
  scheduler: fields({
    builtin: z.boolean().default(false),
    decline_filter: durationSchema.default(5_000),
    latency: durationSchema.default(0),
    hold: durationSchema.default(0),
    suppress: z.boolean().default(true),
    locality: fields({
      replicas: wholeNumber(1000).default(3),
      delay: durationSchema.default(0),
      remote_factor: z.number().min(1).max(1000).default(1),
    }).optional(),
  }).prefault({}),
});

const rolePolicy = fields({
  weight: z.number().positive('must be greater than 0').finite().default(1),
  guarantees: amounts.prefault({}),
  limits: amounts.prefault({}),
  preemptible: z.boolean().default(false),
});

const sorter = z.enum(['drf', 'random']);

export const scenarioSchema = fields({
  name: name.optional(),
  description: z.string().optional(),
  seed: z.int().min(0).max(0xffffffff).default(1),
  duration: positiveDuration.default(3_600_000),
  sample_interval: positiveDuration.optional(),
  agents: z
    .array(
      fields({
        name: name.optional(),
        count: wholeNumber(MAX_AGENTS).default(1),
        resources: resourcesSchema,
        attributes: attributes.optional(),
      }),
      'expected a list of agent groups',
    )
    .min(1, 'at least one agent group is required'),
  roles: z.record(role, rolePolicy).default({}),
  frameworks: z.array(framework, 'expected a list of frameworks').min(1, 'at least one framework is required'),
  policies: fields({
    role_sorter: sorter.default('drf'),
    framework_sorter: sorter.default('drf'),
    allocation_interval: positiveDuration.default(1_000),
    min_allocatable_resources: z.string().default('cpus:0.01|mem:32'),
    fair_sharing_excluded_resource_names: z.array(resourceName).default([]),
    filter_gpu_resources: z.boolean().default(true),
    max_offers_per_framework: wholeNumber(1_000_000).optional(),
    max_offer_fraction: z.number().min(0.001).max(1).optional(),
    rescind_held_offers_after: positiveDuration.optional(),
    claims: z.enum(CLAIM_LEVELS).default('preemption'),
  }).prefault({}),
  compare_claims: z.boolean().default(false),
  compare_partitions: z
    .array(fields({ frameworks: z.array(z.string()).min(1), agents: wholeNumber(MAX_AGENTS) }))
    .min(1)
    .optional(),
});

export type ScenarioDocument = z.infer<typeof scenarioSchema>;
export type TaskDurationDistribution = ScenarioDocument['frameworks'][number]['tasks']['length'];
export type TasksPerJobSpec = NonNullable<ScenarioDocument['frameworks'][number]['jobs']['tasks']>;
