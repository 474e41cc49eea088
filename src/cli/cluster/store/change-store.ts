/** Implements `store set` and `store delete`. Each is a single atomic write that is never retried. */
import { MesoError } from '../../../base/error.js';
import { readStreamUpTo } from '../../../base/system/read-bytes.js';
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import type { Change } from '../../../wire/gen/mesoctl-store.js';
import { MAX_READ_KEYS, MAX_VALUE_BYTES, SERVICES_NAMESPACE } from '../../../wire/validation/store-call.js';
import { confirm } from '../../shared/input/confirm.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import { keyNotFoundError, readEntries, type StoreKey, type StoreSession } from './read-store.js';

export interface ChangeStoreFlags {
  readonly 'if-revision'?: number | undefined;
  readonly json: boolean;
  readonly yes: boolean;
  readonly 'no-input': boolean;
  readonly confirm?: string | undefined;
}

/** Sets a store key to the value read from `input` and returns the exit status. */
export async function setValue(
  { key, namespace }: StoreKey,
  input: AsyncIterable<Uint8Array>,
  flags: ChangeStoreFlags,
  session: StoreSession,
): Promise<number> {
  const { console } = session;
  if (!(await confirmChange(`Set ${key}`, { namespace, keys: [key] }, flags, session))) return 1;
  if (console.canPrompt) console.printMessage('Type the value, then press Ctrl-D.');
  const value = await readValue(input);
  const revision = await write(namespace, [{ key, value, if_revision: flags['if-revision'] }], session);
  await console.print(
    flags.json
      ? await formatJsonOrYaml('json', { namespace, key, revision })
      : `Set ${key}: ${formatCountWithNoun(value.length, 'byte')}, revision ${revision}\n`,
  );
  return 0;
}

/** Deletes the keys and returns the exit status. Throws NOT_FOUND if any of them does not exist. */
export async function deleteKeys(
  { keys: given, namespace }: Keys,
  flags: ChangeStoreFlags,
  session: StoreSession,
): Promise<number> {
  const keys = [...new Set(given)];
  const { 'if-revision': if_revision, json } = flags;
  if (keys.length > 1 && if_revision !== undefined)
    throw new MesoError('BAD_INPUT', `--if-revision requires a single key, but ${keys.length} were given`);
  if (keys.length > MAX_READ_KEYS)
    throw new MesoError('BAD_INPUT', `at most ${formatCount(MAX_READ_KEYS)} keys can be deleted at once`, {
      suggestions: [`xargs -n ${MAX_READ_KEYS}`],
    });
  const found = new Set((await readEntries({ namespace, keys, keys_only: true }, session)).map(({ key }) => key));
  const missing = keys.find((key) => !found.has(key));
  if (missing !== undefined) throw keyNotFoundError({ namespace, key: missing });
  if (!(await confirmChange(`Delete ${formatCountWithNoun(keys.length, 'key')}`, { namespace, keys }, flags, session)))
    return 1;
  const changes = keys.map((key) => ({ key, delete: true, if_revision }));
  const revision = await write(namespace, changes, session);
  const records = keys.map((key) => ({ namespace, key, revision }));
  await session.console.print(
    json ? await formatJsonOrYaml('json', records) : keys.map((key) => `Deleted ${key}\n`).join(''),
  );
  return 0;
}

interface Keys {
  readonly namespace: string;
  readonly keys: readonly string[];
}

/**
 * Prompts before changing several keys, or any key of apps and jobs. Their scheduler would notice damage only on its
 * next read.
 */
async function confirmChange(
  what: string,
  { keys, namespace }: Keys,
  flags: ChangeStoreFlags,
  session: StoreSession,
): Promise<boolean> {
  const belongsToServices = namespace === SERVICES_NAMESPACE;
  if (keys.length === 1 && !belongsToServices) return true;
  const danger = belongsToServices ? ' This namespace stores apps and jobs, which may be lost.' : '';
  const text = `${what} in ${namespace} on ${await fetchClusterDisplayName(session)}?${danger}`;
  return await confirm({ text, items: keys, hasDryRun: false }, { ...flags, noInput: flags['no-input'] }, session);
}

/** Reads the value, and stops at the size limit because the input may be endless. */
async function readValue(input: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const value = await readStreamUpTo(input, MAX_VALUE_BYTES);
  if (value !== undefined) return value;
  throw new MesoError('BAD_INPUT', `the value on stdin exceeds the limit of ${MAX_VALUE_BYTES / 1024} KiB`, {
    suggestions: ['compress the value, or split it across several keys'],
  });
}

/** Writes the changes and returns the new revision. */
async function write(namespace: string, changes: Change[], { client, timeoutMs }: StoreSession): Promise<number> {
  const call = { type: 'STORE_WRITE', store_write: { namespace, changes } } as const;
  const { store_written: written } = await client.callExtension(call, { timeoutMs });
  if (written === undefined) throw new MesoError('PROTOCOL', 'the STORE_WRITE response contains no revision');
  return Number(written.revision);
}
