/** Implements `context list`, which includes invalid contexts. */
import { isRejection } from '../../../base/rejection.js';
import { loadContexts } from '../../../client/contexts/choose-cluster.js';
import { type ClusterContext, parseContext } from '../../../client/contexts/contexts.js';
import { formatAddress } from '../../../net/address.js';
import type { Console } from '../../shared/output/console.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { formatContextMasters, warnIfEnvOverrides } from './change-contexts.js';

interface Row {
  readonly name: string;
  readonly isCurrent: boolean;
  /** Undefined if the context is invalid. */
  readonly context: ClusterContext | undefined;
  readonly problem: string | undefined;
}

export async function listContexts(format: OutputFormat, env: NodeJS.ProcessEnv, console: Console): Promise<void> {
  const { current, entries } = await loadContexts(env);
  const rows = [...entries].map(([name, value]): Row => {
    const context = parseContext(name, value);
    const isWrong = isRejection(context);
    const problem = isWrong ? context.message : undefined;
    return { name, isCurrent: name === current, context: isWrong ? undefined : context, problem };
  });
  if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, rows.map(recordOf)));
  for (const { problem } of rows) if (problem !== undefined) console.printMessage(`! ${problem}`);
  if (rows.length === 0) console.printMessage('No contexts. Try: mesoctl context add lab --master m1:5050,m2:5050');
  else if (format === 'name') await console.print(rows.map(({ name }) => `${name}\n`).join(''));
  else await console.print(`${tableOf(rows).join('\n')}\n`);
  warnIfEnvOverrides(env, console);
}

function tableOf(rows: readonly Row[]): readonly string[] {
  const cells = rows.map(({ context, isCurrent, name }) => [
    name,
    isCurrent ? 'yes' : '',
    context === undefined ? '' : formatContextMasters(context),
    context?.readonly === true ? 'yes' : '',
    context?.confirm ?? '',
    context?.color ?? '',
  ]);
  return formatTable(['CONTEXT', 'CURRENT', 'MASTERS', 'READONLY', 'CONFIRM', 'COLOR'], cells);
}

/** Returns a context as specified by docs/schemas/context-list.json. */
function recordOf({ context, isCurrent, name, problem }: Row): object {
  return {
    name,
    current: isCurrent,
    masters: context?.masters.map(formatAddress) ?? [],
    readonly: context?.readonly ?? null,
    confirm: context?.confirm ?? null,
    color: context?.color ?? null,
    problem: problem ?? null,
  };
}
