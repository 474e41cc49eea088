/** Implements `framework reservations` and `framework unreserve`. */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { textColumn } from '../../../views/fields/field.js';
import type { Severity } from '../../../views/fields/rows.js';
import { formatReservationOwner, type ReservationOwner } from '../../../views/fields/services/volume-rows.js';
import {
  type ForeignReservation,
  foreignReservationsOf,
  formatReserved,
  portsOf,
  withFrameworks,
} from '../../../views/operations/reservations.js';
import { sendChange } from '../../../views/operations/send-change.js';
import { confirm } from '../../shared/input/confirm.js';
import { createListPrinter, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from '../../shared/sessions/session.js';

interface Row extends ForeignReservation {
  readonly framework?: ReservationOwner | undefined;
  readonly severity: Severity;
}

interface UnreserveFlags extends SessionFlags {
  readonly confirm?: string | undefined;
  readonly 'dry-run': boolean;
  readonly json: boolean;
  readonly 'no-input': boolean;
  readonly yes: boolean;
}

const COLUMNS = [
  textColumn<Row>('framework', 1, ({ frameworkId }) => frameworkId ?? '-'),
  textColumn<Row>('instance', 2, ({ instanceId }) => instanceId ?? '-'),
  textColumn<Row>('host', 1, ({ host }) => host),
  textColumn<Row>('role', 3, ({ role }) => role),
  textColumn<Row>('state', 1, stateOf),
  textColumn<Row>('resources', 2, ({ resources }) => formatReserved(resources)),
];

export function listReservations(reference: string | undefined, flags: ServicesListFlags): Promise<void> {
  const empty = {
    text: reference === undefined ? 'No reservations of other frameworks.' : `No reservations match "${reference}".`,
    hint: 'Those of apps belong to their volumes: mesoctl volume list',
  };
  const nameOf = ({ instanceId, role }: Row) => instanceId ?? role;
  const print = createListPrinter({ columns: COLUMNS, nameOf, recordOf, empty }, flags);
  return withSession(flags, async (session) => {
    const rows = await readRows(reference, session);
    await print(rows, session);
    const removed = rows.find(({ framework }) => framework?.isRemoved)?.frameworkId;
    if (removed !== undefined) session.console.hint(`\nNext: ${sh`mesoctl framework unreserve ${removed}`}`);
  });
}

/** Frees what a removed framework has reserved, except its volumes. Returns the exit status. */
export function unreserveFramework(reference: string, flags: UnreserveFlags): Promise<number> {
  return withSession(flags, async (session) => {
    const { console } = session;
    const rows = await readRows(reference, session);
    const framework = requireRemovedFramework(rows, reference);
    const freed = rows
      .map((row) => ({ ...row, resources: row.resources.subtract(row.resources.persistentVolumes()) }))
      .filter(({ resources }) => !resources.isEmpty);
    const items = freed.map(({ host, resources }) => `${formatReserved(resources)} on ${host}`);
    const what = `${formatCountWithNoun(freed.length, 'reservation')} of ${formatReservationOwner(framework)}`;
    const dryRun = flags['dry-run'];
    const options = { ...flags, noInput: flags['no-input'] };
    if (!dryRun && freed.length > 0 && !(await confirm({ text: `Free ${what}?`, items }, options, session))) return 1;
    const verifyCommand = sh`mesoctl framework reservations ${framework.id}`;
    for (const { agentId, resources } of freed) {
      const unreserve_resources = { agent_id: { value: agentId }, resources: resources.toWire() };
      await sendChange({ type: 'UNRESERVE_RESOURCES', unreserve_resources }, { dryRun, verifyCommand }, session);
    }
    const text = [`${dryRun ? 'Would free' : 'Freed'} ${what}`, ...items].join('\n  ');
    await console.print(`${flags.json ? JSON.stringify(freed.map(recordOf)) : text}\n`);
    const volumes = rows.flatMap(volumeIdsOf).map((id) => sh`mesoctl volume delete ${id}`);
    if (volumes.length > 0)
      console.printMessage(
        [
          'Its volumes keep their data and their disk space. To free that, delete them and repeat this command:',
          ...volumes,
        ].join('\n  '),
      );
    return 0;
  });
}

/** Returns the reservations of the frameworks that `reference` names, or all. A removed framework may be known only by their labels. */
async function readRows(
  reference: string | undefined,
  session: ClusterSession<OperatorClient>,
): Promise<readonly Row[]> {
  const { client, timeoutMs } = session;
  const agents = await withinTimeout(timeoutMs, 'the list of agents', (signal) => client.getAgents({ signal }));
  const matches = ({ id, name }: ReservationOwner, text: string) =>
    name === text || (text !== '' && (id.startsWith(text) || id.endsWith(text)));
  return (await withFrameworks(agents.flatMap(foreignReservationsOf), session))
    .filter(({ framework }) => reference === undefined || (framework !== undefined && matches(framework, reference)))
    .map((row) => ({ ...row, severity: row.framework?.isRemoved ? 'bad' : 'normal' }));
}

function requireRemovedFramework(rows: readonly Row[], reference: string): ReservationOwner {
  const suggestions = ['mesoctl framework reservations'];
  const [framework, other] = new Map(rows.map((row) => [row.frameworkId, row.framework])).values();
  if (framework === undefined)
    throw new MesoError('NOT_FOUND', `no framework with reservations matches "${reference}"`, { suggestions });
  if (other !== undefined)
    throw new MesoError('AMBIGUOUS', `"${reference}" matches several frameworks: use an ID`, { suggestions });
  if (framework.isRemoved) return framework;
  throw new MesoError(
    'REFUSED',
    `cannot free the reservations of ${formatReservationOwner(framework)}, because it is still registered: delete its apps there, or tear it down first`,
    { suggestions: [sh`mesoctl framework show ${framework.id}`] },
  );
}

function stateOf({ framework, isInUse }: Row): string {
  if (isInUse) return 'in-use';
  return framework?.isRemoved ? 'orphaned' : 'unused';
}

function volumeIdsOf({ resources }: Row): readonly string[] {
  return resources.entries.flatMap(({ kind }) => kind.disk?.persistence?.id ?? []);
}

/** JSON output, specified by docs/schemas/framework-reservations.json. */
function recordOf(row: Row): object {
  const { agentId, framework, host, instanceId, resources, role } = row;
  return {
    framework_id: framework?.id ?? null,
    framework_name: framework?.name ?? null,
    instance: instanceId ?? null,
    agent_id: agentId,
    hostname: host,
    role,
    state: stateOf(row),
    cpus: resources.scalar('cpus'),
    mem_mb: resources.scalar('mem'),
    disk_mb: resources.scalar('disk'),
    gpus: resources.scalar('gpus'),
    ports: portsOf(resources),
    volumes: volumeIdsOf(row),
  };
}
