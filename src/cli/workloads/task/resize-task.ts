/**
 * Implements `task resize`: changes a running task's CPUs and memory. The master validates the change and responds once
 * it is applied.
 */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { sh } from '../../../base/text/shell-word.js';
import { outcomeUnknownError } from '../../../client/outcome-unknown.js';
import { formatExactAmounts, parseAmount } from '../../../offers/resources/amount-text.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { resolveFrameworkId, resolveReference, TASK_REFERENCE_KIND } from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';

export interface ResizeFlags extends SessionFlags {
  readonly cpus?: string | undefined;
  readonly mem?: string | undefined;
  readonly framework?: string | undefined;
  readonly 'dry-run': boolean;
  readonly json: boolean;
}

/** JSON output, specified by docs/schemas/task-resize.json. */
interface ResizeResult {
  readonly id: string;
  readonly framework_id: string;
  readonly framework_name: string | null;
  readonly hostname: string | null;
  readonly before: Size;
  readonly after: Size;
  readonly dry_run: boolean;
}

interface Size {
  readonly cpus: number;
  readonly mem_mb: number;
}

/** Runs `task resize`. Throws BAD_INPUT for invalid flags before sending any request. */
export async function runResize(reference: string, flags: ResizeFlags): Promise<void> {
  const cpus = amountFrom('cpus', flags.cpus);
  const mem_mb = amountFrom('mem', flags.mem);
  if (cpus === undefined && mem_mb === undefined)
    throw new MesoError('BAD_INPUT', 'nothing to change: specify --cpus or --mem', {
      suggestions: [sh`mesoctl task resize ${reference} --mem 2G`],
    });
  await withSession(flags, (session) => resizeTask(reference, { ...flags, cpus, mem_mb }, session));
}

function amountFrom(name: 'cpus' | 'mem', text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const amount = unwrapParsedFlag(`--${name}`, parseAmount(name, text));
  if (amount === 0) throw invalidFlagError(`--${name}`, 'must be greater than 0');
  return amount;
}

export interface ResizeOptions extends Pick<ResizeFlags, 'dry-run' | 'framework' | 'json'> {
  readonly cpus: number | undefined;
  readonly mem_mb: number | undefined;
}

export async function resizeTask(reference: string, options: ResizeOptions, session: ClusterSession): Promise<void> {
  const { client, console, timeoutMs } = session;
  const { cpus, 'dry-run': dry_run, framework, json, mem_mb } = options;
  const result = await withinTimeout(timeoutMs, 'the resize', async (signal): Promise<ResizeResult> => {
    const frameworkId = await resolveFrameworkId(session, framework, { ...NON_DESTRUCTIVE, signal });
    const found = await resolveReference(client, TASK_REFERENCE_KIND, reference, {
      signal,
      frameworkId,
      ...NON_DESTRUCTIVE,
      isStrict: true,
    });
    if (found.task === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no task');
    const { framework_id, task_id } = found.task;
    const { after, before } = await client
      .resizeTask({ task_id, framework_id, cpus, mem_mb, dry_run }, { signal })
      .catch((error: unknown) => Promise.reject(explained(error, task_id.value)));
    return {
      id: task_id.value,
      framework_id: framework_id.value,
      framework_name: found.framework?.name ?? null,
      hostname: found.agent?.hostname ?? null,
      before: sizeOf(before),
      after: sizeOf(after),
      dry_run,
    };
  });
  await console.print(json ? `${JSON.stringify(result, null, 2)}\n` : `${describe(result)}\n`);
}

function explained(error: unknown, id: string): unknown {
  if (!(error instanceof MesoError) || error.code !== 'OUTCOME_UNKNOWN') return error;
  return outcomeUnknownError(`the resize of ${id}`, error, sh`mesoctl task show ${id}`);
}

function sizeOf({ cpus = 0, mem_mb = 0 }: api.Amounts): Size {
  return { cpus, mem_mb };
}

/** Describes the change, such as `web.7f3a: cpus 1 to 2, mem 0.5G to 2G`. */
function describe({ after, before, dry_run, id }: ResizeResult): string {
  const changes = (['cpus', 'mem'] as const).flatMap((name) => {
    const [old, now] = name === 'mem' ? [before.mem_mb, after.mem_mb] : [before.cpus, after.cpus];
    return old === now ? [] : [`${name} ${formatExactAmounts(name, old, now).join(' to ')}`];
  });
  if (changes.length === 0) return replaceControlChars(`${id} already has these resources`);
  return replaceControlChars(`${dry_run ? 'would change ' : ''}${id}: ${changes.join(', ')}`);
}
