/**
 * Implements `store list` and `store show` for the masters' key-value store, which holds framework state. Values are
 * printed unchanged.
 */

import { isUtf8 } from 'node:buffer';
import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import type { Entry, Read } from '../../../wire/gen/mesoctl-store.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export type StoreSession = ClusterSession<Pick<OperatorClient, 'callExtension' | 'getInfo'>>;

export interface StoreKey {
  readonly namespace: string;
  readonly key: string;
}

/** Control characters that a terminal would interpret. */
const CONTROL = /[^\P{Cc}\t\n]/u;

export async function listKeys(
  {
    format,
    namespace,
    prefix,
  }: { readonly namespace: string; readonly prefix?: string | undefined; readonly format: OutputFormat },
  session: StoreSession,
): Promise<void> {
  const { console } = session;
  const entries = await readEntries({ namespace, prefix, keys_only: true }, session);
  const records = entries.map(({ key, revision }) => ({ key, revision: Number(revision) }));
  if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, records));
  if (records.length === 0)
    return console.printMessage(`No keys in ${namespace}${prefix ? ` begin with ${prefix}` : ''}.`);
  const rows = records.map(({ key, revision }) => [key, String(revision)]);
  const lines =
    format === 'name'
      ? records.map(({ key }) => key)
      : formatTable(['KEY', { head: 'REVISION', align: 'right' }], rows);
  return console.print(`${lines.join('\n')}\n`);
}

/** Prints the value of a key. Throws NOT_FOUND. */
export async function showValue(
  { json, key, namespace }: StoreKey & { readonly json: boolean },
  session: StoreSession,
): Promise<void> {
  const { console } = session;
  const [entry] = await readEntries({ namespace, keys: [key] }, session);
  if (entry === undefined) throw keyNotFoundError({ namespace, key });
  const value = Buffer.from(entry.value ?? []);
  const revision = Number(entry.revision);
  if (json)
    return console.print(
      await formatJsonOrYaml('json', { namespace, key, revision, value_base64: value.toString('base64') }),
    );
  if (console.columns === undefined) return console.print(value);
  const size = formatCountWithNoun(value.length, 'byte');
  const text = value.toString();
  if (!isUtf8(value) || CONTROL.test(text))
    throw new MesoError('BAD_INPUT', `${key} contains ${size} of binary data, which cannot be printed to a terminal`, {
      suggestions: ['redirect the output with > FILE', '--json'],
    });
  await console.print(text.endsWith('\n') ? text : `${text}\n`);
  return console.hint(`${size}, revision ${revision}`);
}

/** Reads all matching entries, following pagination. */
export function readEntries(read: Read, { client, timeoutMs }: StoreSession): Promise<readonly Entry[]> {
  return withinTimeout(timeoutMs, `the entries of ${read.namespace}`, async (signal) => {
    const all: Entry[] = [];
    for (;;) {
      const store_read = { ...read, after: all.at(-1)?.key };
      const { store_entries: answer } = await client.callExtension({ type: 'STORE_READ', store_read }, { signal });
      all.push(...(answer?.entries ?? []));
      if (answer?.more !== true) return all;
    }
  });
}

export function keyNotFoundError({ key, namespace }: StoreKey): MesoError {
  return new MesoError('NOT_FOUND', `key ${key} not found in ${namespace}`, {
    details: { namespace, key },
    suggestions: [sh`mesoctl store list ${namespace}`],
  });
}
