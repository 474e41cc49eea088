/** Implements `volume list` and `volume show`. */

import { MesoError } from '../../../base/error.js';
import {
  formatBytes,
  formatMegabytes,
  formatPercent,
  formatTimeAndAge,
  workloadName,
} from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { detailFields } from '../../../views/fields/details/details.js';
import {
  formatReservationOwner,
  formatVolumeState,
  sortVolumes,
  VOLUME_COLUMNS,
  type VolumeRow,
  volumeToJson,
} from '../../../views/fields/services/volume-rows.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { AgentVolumes } from '../../../views/operations/volumes/agent-volumes.js';
import { withUsedBytes } from '../../../views/operations/volumes/used-bytes.js';
import { chooseVolume } from '../../../views/operations/volumes/volume-reference.js';
import type { AgentVolume } from '../../../wire/volume-transfer.js';
import { createListPrinter, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { type CliVolumeCatalog, type VolumeFlags, withVolumeCatalog } from './volume-catalog.js';

interface VolumeUsage extends Partial<AgentVolume> {
  readonly usedBytes?: number;
  /** Why the agent has not reported the usage. */
  readonly error?: string;
}

/** The states of a copy whose data another copy may have too. */
const COPY_STATES: readonly VolumeRow['state'][] = ['outdated', 'orphaned', 'lost', 'importing'];

export function listVolumes(
  app: string | undefined,
  flags: VolumeFlags & ServicesListFlags & { readonly orphaned: boolean },
): Promise<void> {
  let isTerminal = false;
  const hasStorage = ({ storage }: VolumeRow) => storage !== undefined;
  const spec = {
    columns: VOLUME_COLUMNS,
    nameOf: ({ reference }: VolumeRow) => reference,
    recordOf: (row: VolumeRow) => ({ ...volumeToJson(row), used_bytes: row.usedBytes ?? null }),
    empty: {
      text: `No ${flags.orphaned ? 'orphaned' : 'persistent'} volumes${app === undefined ? '' : ` match "${app}"`}.`,
      hint: 'An app gets a volume with: mesoctl app run NAME --image IMAGE -v data:/data',
    },
    explain: 'mesoctl volume show',
    // Scripts read BACKUP as the last column, so the others follow it only where they matter or are requested.
    optionalColumns: {
      framework: ({ framework }: VolumeRow) => framework !== undefined,
      used: ({ usedBytes }: VolumeRow) => usedBytes !== undefined,
      written: ({ isLeftBehind, state }: VolumeRow) => isTerminal || isLeftBehind || COPY_STATES.includes(state),
      class: hasStorage,
      provider_id: hasStorage,
      storage: hasStorage,
    },
  };
  const print = createListPrinter(spec, flags);
  return withVolumeCatalog(flags, async (catalog) => {
    const found = await catalog.find(app, { ...NON_DESTRUCTIVE, agent: flags.agent });
    // To the other commands, the name of a project means its volumes only if one of them is shared.
    const isOfProject = ({ appId }: VolumeRow) => appId?.startsWith(`/${app}/`);
    const all =
      app === undefined || found.length > 0
        ? found
        : (await catalog.find(undefined, { ...NON_DESTRUCTIVE, agent: flags.agent })).filter(isOfProject);
    const rows = sortVolumes(all.filter(({ state }) => !flags.orphaned || state === 'orphaned'));
    // For the same reason, a piped table has USED only on request.
    const format = resolveOutputFormat(flags);
    isTerminal = catalog.cluster.console.isTerminal === true;
    const showsUse = format === 'table' ? isTerminal || flags.columns !== undefined : format !== 'name';
    return print(showsUse ? await withUsedBytes(rows, catalog) : rows, catalog.cluster);
  });
}

export function showVolume(reference: string, flags: VolumeFlags & Pick<ServicesListFlags, 'output'>): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withVolumeCatalog(flags, async (catalog) => {
    const { console } = catalog.cluster;
    const row = chooseVolume(await catalog.find(reference, { ...NON_DESTRUCTIVE, agent: flags.agent }), reference);
    if (format === 'name') return console.print(`${row.reference}\n`);
    const usage = await readUsage(row, catalog);
    if (format === 'json' || format === 'yaml') {
      const { directory = null, error = null, used_by = null, usedBytes = null } = usage;
      const record = { ...volumeToJson(row), directory, used_by, used_bytes: usedBytes, usage_error: error };
      return console.print(await formatJsonOrYaml(format, record));
    }
    await console.print(formatVolume(row, usage));
    if (row.storage?.state === 'stranded' && !row.storage.failsOver)
      console.hint(
        `\nReconnect ${row.host}, or switch it off and run: ${sh`mesoctl agent gone ${row.agentId} --powered-off`}`,
      );
    if (row.hasNewerWrites)
      console.hint(
        `\nThis copy may have writes that its replacement lacks. Next: ${sh`mesoctl volume export ${row.reference} FILE`}`,
      );
    if (row.state === 'unused' && row.framework?.isRemoved === false)
      console.hint('\nNo task runs on this volume now, but its framework may start one, for example after a drain.');
    if (row.state === 'orphaned' && row.obstacle === undefined)
      console.hint(
        `\nNo app uses this volume. Next: ${sh`mesoctl volume export ${row.reference} FILE`} · ${sh`mesoctl volume delete ${row.reference}`}`,
      );
  });
}

async function readUsage(row: VolumeRow, catalog: CliVolumeCatalog): Promise<VolumeUsage> {
  let volume: AgentVolume | undefined;
  try {
    const agent = await AgentVolumes.of(row, catalog);
    volume = await agent.describe(row);
    return { ...volume, usedBytes: await agent.measure(row) };
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    return { ...volume, error: error.message };
  }
}

function formatVolume(row: VolumeRow, { directory, error, size_bytes, used_by, usedBytes }: VolumeUsage): string {
  const now = Date.now() / 1000;
  const fields = detailFields([
    [sharedVolumeIn(row) ? 'Shared as' : 'App', row.appId && workloadName(row.appId)],
    [
      'Framework',
      row.framework && `${formatReservationOwner(row.framework)}${row.framework.isRemoved ? ', removed' : ''}`,
    ],
    ['Instance', row.instanceId],
    ['Path', row.path],
    ['Size', row.size === undefined ? undefined : formatMegabytes(row.size)],
    [
      'Used',
      usedBytes === undefined
        ? `unknown: ${error}`
        : `${formatBytes(usedBytes)} (${formatPercent(usedBytes, size_bytes)})`,
    ],
    ['Last written', row.writtenAt === undefined ? 'unknown' : formatTimeAndAge(row.writtenAt / 1000, now)],
    ['In use by', used_by],
    ['Class', row.storage?.className],
    ['Provider ID', row.storage?.providerId],
    ['Storage', row.storage?.state],
    ['Error', row.reason ?? row.storage?.failure?.message],
    ['Agent', `${row.host} (${row.agentId})`],
    ['Directory', directory],
    ['Role', row.role],
    ['ID', row.id],
  ]);
  return formatDetails({ name: row.reference, status: formatVolumeState(row), fields, sections: [] }, now);
}
