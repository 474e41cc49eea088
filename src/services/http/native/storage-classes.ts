/** The routes of `/mesoctl/v2` for storage classes. Administrators change them, and others read those that they may use. */
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { teamOf } from '../../../security/rules/teams.js';
import type { StorageClassRequest, StorageClassResource, StorageClassResponse } from '../../api/storage-classes.js';
import { measureTeamStorage, storageLimitOf } from '../../core/state/storage-usage.js';
import { hasSameSettings } from '../../core/storage/classes.js';
import type { StorageClass } from '../../records/storage-classes.js';
import type { ApiRequest } from '../api-request.js';
import { pageReply } from '../pages.js';
import { jsonReply, type Reply } from '../reply.js';
import { defineRoute, type NativeRoute } from './route.js';
import { submit } from './submit.js';

/** CSI's limit for the keys and values of a map. */
const MAX_PARAMETER_BYTES = 4096;
const PARAMETER_NAME = /^[A-Za-z0-9][\w./-]{0,127}$/;

export const STORAGE_CLASS_ROUTES: readonly NativeRoute[] = [
  defineRoute('listStorageClasses', (request, { query }) =>
    pageReply(query, {
      items: request.services.view.storageClasses.values(),
      keyOf: ({ name }) => name,
      isVisible: ({ name }) => mayUse(request, name),
      toResource: (storageClass) => toResource(request, storageClass),
    }),
  ),
  defineRoute('getStorageClass', (request, { name }) => jsonReply(toResource(request, requireClass(request, name)))),
  defineRoute('setStorageClass', (request, { body }) => changeClass(request, body.name, body)),
  defineRoute('deleteStorageClass', (request, { name }) => changeClass(request, name, null)),
];

function changeClass(request: ApiRequest, name: string, settings: StorageClassRequest | null): Reply | Promise<Reply> {
  const change = { type: 'storage-class', name, storageClass: null } as const;
  const { storageClasses } = request.services.view;
  // Authorize first, because the errors below describe the stored class.
  return (
    request.authorize(change) ??
    submit(request, () => {
      const basedOn = storageClasses.get(name) ?? null;
      const subject = settings === null ? requireClass(request, name) : applySettings(settings, basedOn);
      return {
        change: { ...change, storageClass: settings && subject, basedOn },
        respond: (_, warnings): StorageClassResponse => ({
          storage_class: toResource(request, storageClasses.get(name) ?? subject),
          warnings: warnings.map((message) => ({ message })),
        }),
      };
    })
  );
}

/** Returns the class with the given settings replaced. Throws BAD_INPUT if the result is invalid. */
function applySettings(settings: StorageClassRequest, before: StorageClass | null): StorageClass {
  const { failover, fs, name, parameters: added = {}, plugin = before?.plugin, remove_parameters = [] } = settings;
  const invalid = (why: string, ...suggestions: string[]) =>
    new MesoError('BAD_INPUT', `cannot store storage class ${name}: ${why}`, { suggestions });
  if (plugin === undefined)
    throw invalid('a new class needs a plugin', sh`mesoctl storage set ${name} --plugin PLUGIN`);
  if (!Object.keys(added).every((key) => PARAMETER_NAME.test(key)))
    throw invalid('the name of a parameter must be up to 128 letters, digits, ".", "_", "-" and "/"');
  const retained = Object.entries(before?.parameters ?? {}).filter(([key]) => !remove_parameters.includes(key));
  const parameters = { ...Object.fromEntries(retained), ...added };
  const bytes = Buffer.byteLength(Object.entries(parameters).flat().join(''));
  if (bytes > MAX_PARAMETER_BYTES)
    throw invalid(`its parameters have ${bytes} bytes, and CSI allows ${MAX_PARAMETER_BYTES}. Remove or shorten some`);
  const wanted = { name, plugin, parameters, fsType: fs ?? before?.fsType ?? 'xfs' };
  const { failsOver, test } = before !== null && hasSameSettings(before, wanted) ? before : {};
  return { ...wanted, failsOver: failover === undefined ? failsOver : failover === 'auto' || undefined, test };
}

function requireClass(request: ApiRequest, name: string): StorageClass {
  const storageClass = request.services.view.storageClasses.get(name);
  if (storageClass !== undefined && mayUse(request, name)) return storageClass;
  throw new MesoError('NOT_FOUND', `storage class "${name}" not found`, { suggestions: ['mesoctl storage list'] });
}

/** Whether one of the caller's roles has no team, or a team that lists the class. */
function mayUse({ permissions: { caller }, services: { view } }: ApiRequest, name: string): boolean {
  const teams = caller.roles?.map((role) => teamOf(view.teams, role));
  return teams?.some((team) => team === undefined || storageLimitOf(team, name) !== undefined) ?? true;
}

function toResource({ permissions, services: { view } }: ApiRequest, storageClass: StorageClass): StorageClassResource {
  const { failsOver, fsType, name, parameters, plugin, test } = storageClass;
  const volumes = view
    .networkReservations()
    .flatMap(({ networkVolumes = [], role }) => (permissions.maySeeRole(role) ? networkVolumes : []))
    .filter(({ className }) => className === name);
  const used = measureTeamStorage(view, name);
  const teams = [...view.teams.values()]
    .map((team) => ({ name: team.name, used_mb: used.get(team.name) ?? 0, limit_mb: storageLimitOf(team, name) }))
    .filter((team) => (team.used_mb > 0 || team.limit_mb !== undefined) && permissions.maySeeRole(team.name));
  return {
    name,
    plugin,
    parameters: permissions.isAdmin ? parameters : undefined,
    fs: fsType,
    failover: failsOver ? 'auto' : 'manual',
    test: test && { time: new Date(test.at).toISOString(), fences: test.fences },
    volumes: volumes.length,
    size_mb: volumes.reduce((sum, { size }) => sum + size, 0),
    teams: teams.sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
}
