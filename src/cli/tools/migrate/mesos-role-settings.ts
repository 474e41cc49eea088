/** Converts the role weights and quotas of a Mesos cluster to mesoctl syntax. Older masters lack these endpoints. */
import * as quota from '../../../wire/gen/quota.js';
import { type MesosDocumentSource, type ReadOptions, readDocument } from './mesos-documents.js';
import { read } from './task-features.js';

/** Returns a `--weights` value such as `role=2,other=0.5`, which is empty if all weights are 1. */
export async function readWeightsAsFlagValue(documents: MesosDocumentSource, options: ReadOptions): Promise<string> {
  const weights = await readOptional(documents, 'weights', options);
  return (Array.isArray(weights) ? weights : [])
    .filter(({ role, weight }) => typeof role === 'string' && typeof weight === 'number' && weight !== 1)
    .map(({ role, weight }) => `${role}=${weight}`)
    .join();
}

/** Returns the argv of a `quota set` command for each role with a quota. */
export async function readQuotasAsCommands(
  documents: MesosDocumentSource,
  options: ReadOptions,
): Promise<readonly (readonly string[])[]> {
  const { configs = [], infos = [] } = read(quota.QuotaStatus, await readOptional(documents, 'quota', options)) ?? {};
  const configured = new Set(configs.map(({ role }) => role));
  return [
    ...configs.map(({ guarantees, limits, role }) => [role, amounts(guarantees), amounts(limits)] as const),
    // Before Mesos 1.9, quotas had only guarantees.
    ...infos
      .filter(({ role }) => role !== undefined && !configured.has(role))
      .map(({ guarantee = [], role }) => {
        const pairs = guarantee.map(({ name, scalar }) => [name, { value: scalar?.value ?? 0 }] as const);
        return [role ?? '*', amounts(Object.fromEntries(pairs)), ''] as const;
      }),
  ].map(([role, guarantee, limit]) => [
    ...['mesoctl', 'quota', 'set', role],
    ...(guarantee === '' ? [] : ['--guarantee', guarantee]),
    ...(limit === '' ? [] : ['--limit', limit]),
  ]);
}

function amounts(values: Readonly<Record<string, { readonly value: number }>> = {}): string {
  return Object.entries(values)
    .map(([name, { value }]) => `${name}=${value}`)
    .join();
}

async function readOptional(
  documents: MesosDocumentSource,
  name: 'quota' | 'weights',
  options: ReadOptions,
): Promise<unknown> {
  try {
    return await readDocument(documents, name, {}, options);
  } catch {
    options.signal.throwIfAborted();
    return undefined;
  }
}
