/** Implements `storage set`, `list`, `show` and `delete`. */
import { isNotFound, MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { formatLocalDateTime, formatMegabytes } from '../../../base/text/format.js';
import type { StorageClassRequest, StorageClassResource } from '../../../services/api/storage-classes.js';
import { detailFields, tableSection } from '../../../views/fields/details/details.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';

interface SetFlags extends Pick<StorageClassRequest, 'failover' | 'fs' | 'plugin'> {
  readonly parameter?: readonly string[] | undefined;
}

/** Throws BAD_INPUT for a malformed `--parameter`. The last mention of a parameter decides. */
export function toStorageClassRequest(name: string, flags: SetFlags): StorageClassRequest {
  const { failover, fs, parameter = [], plugin } = flags;
  const changes = new Map<string, string | undefined>();
  for (const text of parameter) {
    const at = text.indexOf('=');
    if (at > 0) changes.set(text.slice(0, at), text.slice(at + 1));
    else if (/^[^=]+-$/.test(text)) changes.set(text.slice(0, -1), undefined);
    else throw invalidFlagError('--parameter', `"${text}" is neither NAME=VALUE nor NAME-`);
  }
  const parameters = Object.fromEntries(
    [...changes].flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
  const remove_parameters = [...changes.keys()].filter((key) => changes.get(key) === undefined);
  return { name, plugin, parameters, remove_parameters, fs, failover };
}

export async function setStorageClass(request: StorageClassRequest, json: boolean, session: ServicesSession) {
  const { storage_class } = await callStorageRoute(session, (signal) =>
    session.services.setStorageClass(request, signal),
  );
  const { failover, fs, name, plugin } = storage_class;
  await session.console.print(
    json
      ? await formatJsonOrYaml('json', storage_class)
      : `Stored storage class ${name}: plugin ${plugin}, ${fs}, ${failover} failover\n`,
  );
}

export async function listStorageClasses(format: OutputFormat, session: ServicesSession): Promise<void> {
  const { console, services } = session;
  const classes = await callStorageRoute(session, (signal) => services.storageClasses(signal));
  if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, classes));
  if (classes.length === 0)
    return console.printMessage('No storage classes that you may use. Try: mesoctl storage set NAME --plugin PLUGIN');
  const heads = ['NAME', 'PLUGIN', 'FS', 'FAILOVER', ...['VOLUMES', 'SIZE'].map(rightAligned)];
  const rows = classes.map(({ failover, fs, name, plugin, size_mb, volumes }) => [
    ...[name, plugin, fs, failover],
    ...[String(volumes), formatMegabytes(size_mb)],
  ]);
  const lines = format === 'name' ? classes.map(({ name }) => name) : formatTable(heads, rows);
  return console.print(`${lines.join('\n')}\n`);
}

export async function showStorageClass(name: string, format: OutputFormat, session: ServicesSession): Promise<void> {
  const found = await callStorageRoute(session, (signal) => session.services.storageClass(name, signal));
  if (format === 'json' || format === 'yaml') return session.console.print(await formatJsonOrYaml(format, found));
  return session.console.print(format === 'name' ? `${name}\n` : formatClass(found, session.nowMs() / 1000));
}

function formatClass(resource: StorageClassResource, now: number): string {
  const { failover, fs, name, parameters = {}, plugin, size_mb, teams, test, volumes } = resource;
  const testedAt = test && formatLocalDateTime(Date.parse(test.time) / 1000);
  const fields = detailFields([
    ['Plugin', plugin],
    ['File system', fs],
    ['Failover', failover],
    ['Fencing', test ? `${test.fences ? 'yes' : 'no'}, tested ${testedAt}` : 'not tested'],
    ['Volumes', String(volumes)],
    ['Size', formatMegabytes(size_mb)],
  ]);
  const usage = teams.map(({ limit_mb, name: team, used_mb }) => [
    team,
    formatMegabytes(used_mb),
    limit_mb === undefined ? 'not allowed' : formatMegabytes(limit_mb),
  ]);
  const sections = [
    tableSection('Parameters', ['Name', 'Value'], Object.entries(parameters)),
    tableSection('Teams', ['Team', 'Used', 'Limit'], usage),
  ];
  return formatDetails({ name, status: '', fields, sections }, now);
}

/** Returns the exit status. */
export async function deleteStorageClass(
  name: string,
  flags: ConfirmOptions & { readonly json: boolean },
  session: ServicesSession,
): Promise<number> {
  const { cluster, console, services } = session;
  const { plugin } = await callStorageRoute(session, (signal) => services.storageClass(name, signal));
  const items = [`its parameters for ${plugin}, and the result of its test`];
  if (!(await confirm({ text: `Delete the storage class ${name}?`, items, hasDryRun: false }, flags, cluster)))
    return 1;
  const { storage_class } = await callStorageRoute(session, (signal) => services.deleteStorageClass(name, signal));
  await console.print(flags.json ? await formatJsonOrYaml('json', storage_class) : `Deleted storage class ${name}\n`);
  return 0;
}

/** Sends a request, and distinguishes a scheduler without these routes from a missing class. */
export function callStorageRoute<T>(
  session: ServicesSession,
  request: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return send(session, (signal) =>
    request(signal).catch(async (error: unknown) => {
      if (!isNotFound(error) || (await session.services.native.info(signal)).features.includes('storage-classes'))
        throw error;
      throw new MesoError(
        'REFUSED',
        'cannot use storage classes: the scheduler is older than 0.5.0. Upgrade the masters',
      );
    }),
  );
}

function rightAligned(head: string) {
  return { head, align: 'right' } as const;
}
