/** Validates the arguments of `mesoctl why`, which name an object or describe a hypothetical task. */

import { MesoError } from '../../../base/error.js';
import { unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { sh } from '../../../base/text/shell-word.js';
import { parseMegabytes } from '../../../base/text/size.js';
import { parsePlacementConstraints, splitConstraints } from '../../../views/explain/placement-query.js';
import type * as extension from '../../../wire/gen/mesoctl-api.js';
import { validateRole } from '../../../wire/validation/roles.js';
import { buildScalarResource, parseCpus } from '../args/task-resources.js';
import type { OutputFormat } from '../output/output-format.js';
import type { ServicesSessionFlags } from './services-session.js';

export type WhySubjectKind = 'task' | 'framework' | 'role' | 'agent';
/** All subject kinds, including projects, apps, jobs and routes, which the master does not know. */
type AnyKind = WhySubjectKind | 'project' | 'app' | 'job' | 'route';

export interface WhyArgs {
  readonly kind?: string | undefined;
  readonly id?: string | undefined;
}

/** Flags that describe a task. */
export interface TaskFlags {
  readonly cpus?: string | undefined;
  readonly mem?: string | undefined;
  readonly disk?: string | undefined;
  readonly gpus?: string | undefined;
  readonly ports?: string | undefined;
  /** Whether the task's CPUs and memory are revocable. */
  readonly revocable?: boolean | undefined;
  readonly role?: string | undefined;
  readonly on?: string | undefined;
  readonly where?: readonly string[] | undefined;
}

const EXAMPLES = ['mesoctl why --cpus 4 --mem 8G --role eng', 'mesoctl why framework shop'];

/** Returns the named subject, or undefined for a hypothetical task. Throws BAD_INPUT. */
export function parseWhySubject({
  kind,
  id,
}: WhyArgs): { readonly kind: WhySubjectKind; readonly reference: string } | undefined {
  if (kind === undefined) return undefined;
  if (id === undefined)
    throw new MesoError('BAD_INPUT', `missing ${kind} ID or name`, {
      suggestions: [sh`mesoctl ${kind} list`],
    });
  return { kind: kind as WhySubjectKind, reference: id };
}

/** Builds the WHY call, except for IDs that need a lookup. Throws BAD_INPUT that names the flag. */
export function buildWhyCall(flags: TaskFlags): extension.Call_Why {
  const amounts = {
    cpus: amountFrom('cpus', flags.cpus, parseCpus),
    mem: amountFrom('mem', flags.mem, parseMegabytes),
    disk: amountFrom('disk', flags.disk, parseMegabytes),
    gpus: amountFrom('gpus', flags.gpus, parseCount),
    ports: amountFrom('ports', flags.ports, parseCount),
  };
  const resources = Object.entries(amounts).flatMap(([name, amount]) =>
    amount === 0 ? [] : [buildScalarResource(name, amount, flags.revocable)],
  );
  if (flags.role !== undefined) unwrapParsedFlag('--role', validateRole(flags.role) ?? true);
  const constraints = parsePlacementConstraints((flags.where ?? []).flatMap(splitConstraints));
  return { role: flags.role, resources, constraints: unwrapParsedFlag('--where', constraints) };
}

export function listGivenTaskFlags(flags: TaskFlags): readonly string[] {
  const names = ['cpus', 'mem', 'disk', 'gpus', 'ports', 'revocable', 'role', 'on', 'where'] as const;
  return names.filter((name) => flags[name] !== undefined);
}

/** Rejects task flags that do not apply to the subject. Tasks, apps and jobs define their own requirements. */
export function rejectInapplicableTaskFlags(kind: AnyKind, flags: TaskFlags): void {
  const given = listGivenTaskFlags(flags);
  const useless =
    kind === 'task' || kind === 'app' || kind === 'job' || kind === 'route'
      ? given
      : given.filter((name) => name === (kind === 'agent' ? 'on' : kind));
  const [first] = useless;
  if (first !== undefined)
    throw new MesoError('BAD_INPUT', `--${first} does not apply to "why ${kind}"`, { suggestions: EXAMPLES });
}

export function missingSubjectError(): MesoError {
  return new MesoError(
    'BAD_INPUT',
    'nothing to explain: specify a task, framework, role or agent, or the resources of a task',
    {
      suggestions: EXAMPLES,
    },
  );
}

/** Parses an amount, or returns 0 if the flag is absent. */
function amountFrom(name: string, text: string | undefined, parse: (text: string) => number | Rejection): number {
  return text === undefined ? 0 : unwrapParsedFlag(`--${name}`, parse(text));
}

function parseCount(text: string): number | Rejection {
  return /^\d{1,9}$/.test(text) ? Number(text) : reject('invalid', `"${text}" is not a whole number`);
}

/** The flags of `why` for an app, a job or a route. */
export interface WhyAppFlags extends ServicesSessionFlags {
  readonly json: boolean;
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
  readonly agents: boolean;
}
