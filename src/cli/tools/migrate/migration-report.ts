/**
 * Reads a Mesos cluster, without changing it, and reports what mesoctl supports. docs/schemas/migrate-check.json
 * specifies the JSON output.
 */

import { MesoError } from '../../../base/error.js';
import { isJsonObject } from '../../../base/json-object.js';
import { sh } from '../../../base/text/shell-word.js';
import { type Address, splitAddress } from '../../../net/address.js';
import { FrameworkFeatureCollector, type FrameworkReport, scalarToString } from './framework-features.js';
import { MesosAgentCollector } from './mesos-agents.js';
import { type MesosDocumentSource, type ReadOptions, readDocument, readFlagsOfAgents } from './mesos-documents.js';
import { readQuotasAsCommands, readWeightsAsFlagValue } from './mesos-role-settings.js';
import {
  agentStartCommands,
  type DaemonStartCommand,
  masterStartCommands,
  translateAgentFlags,
  translateMasterFlags,
} from './start-commands.js';
import type { StreamedArrayHandlers } from './streaming-json.js';
import type { FeatureUse } from './task-features.js';
import type { TranslatedMesosFlag } from './translate-flags.js';

type Json = Readonly<Record<string, unknown>>;

export interface MigrationReport {
  readonly source: string;
  /** The Mesos version. */
  readonly version: string | undefined;
  readonly cluster: string | undefined;
  readonly tasks: number;
  readonly frameworks: readonly FrameworkReport[];
  /** Reservations and volumes of roles that currently have no framework. */
  readonly roles: readonly FeatureUse[];
  readonly masterFlags: readonly TranslatedMesosFlag[];
  readonly agentFlags: readonly TranslatedMesosFlag[];
  /** Number of masters, estimated from the quorum. */
  readonly masters: number;
  readonly agents: number;
  /** Number of agents whose flags could be read. */
  readonly agentsRead: number;
  readonly lines: readonly DaemonStartCommand[];
  /** Commands that recreate the quotas once the masters are running. */
  readonly quotas: readonly (readonly string[])[];
}

export interface Progress {
  update(text: string): void;
}

/**
 * Builds the report. Rejects with the errors of `openDocuments` and `readDocument`, or with PROTOCOL if the source is
 * not a Mesos master.
 */
export async function buildMigrationReport(
  documents: MesosDocumentSource,
  { progress, signal }: { readonly progress: Progress; readonly signal: AbortSignal },
): Promise<MigrationReport> {
  const { source } = documents;
  const reading = (name: string): ReadOptions => ({
    signal,
    onBytes: (size) => progress.update(`Reading /${name} of ${source}: ${Math.floor(size / 1024 ** 2)} MB`),
  });
  const flagsDocument = await readDocument(documents, 'flags', {}, reading('flags'));
  const { seen, state, ...inState } = await readState(documents, reading('state'));
  const flags = objectIn(flagsDocument, 'flags') ?? objectIn(state, 'flags') ?? {};
  refuseOthers(source, state, flags);
  const agents = (await readAgents(documents, reading('slaves'))) ?? inState.agents;
  const found = await readFlagsOfAgents(documents, agents.all, (count) =>
    progress.update(`Reading the flags of ${agents.all.length} agents: ${count} responded`),
  );
  const agentFlags = translateAgentFlags(found);
  const frameworks = listIn(state, 'frameworks').map((one) => seen.reportOf(one, (role) => agents.usesOfRole(role)));
  const masterFlags = translateMasterFlags(flags);
  const masters = mastersOf(documents, state, flags);
  const weights = await readWeightsAsFlagValue(documents, reading('weights'));
  return {
    source,
    version: textIn(state, 'version'),
    cluster: textIn(state, 'cluster') ?? textIn(flags, 'cluster'),
    tasks: frameworks.reduce((sum, { tasks }) => sum + tasks, 0),
    frameworks,
    roles: agents.roles
      .filter((role) => !frameworks.some((one) => one.roles.includes(role)))
      .flatMap((role) => agents.usesOfRole(role)),
    masterFlags,
    agentFlags: distinct([...new Set(agentFlags.values())].flat()),
    masters: Math.max(masters.length, countMasters(flags)),
    agents: agents.all.length,
    agentsRead: found.size,
    lines: [
      ...masterStartCommands({ addresses: masters, flags: masterFlags, weights }),
      ...agentStartCommands({ agents: agents.all, flags: agentFlags, masters, ...seen.needs }),
    ],
    quotas: await readQuotasAsCommands(documents, reading('quota')),
  };
}

async function readState(documents: MesosDocumentSource, options: ReadOptions) {
  const seen = new FrameworkFeatureCollector();
  const agents = new MesosAgentCollector();
  const lists: StreamedArrayHandlers = {
    slaves: (slave) => agents.add(slave),
    'frameworks.tasks': (task) => seen.addTask(task),
    'frameworks.executors': (executor) => seen.addExecutor(executor),
    'frameworks.completed_tasks': undefined,
    'frameworks.offers': undefined,
    'frameworks.unreachable_tasks': undefined,
    completed_frameworks: undefined,
    orphan_tasks: undefined,
  };
  return { agents, seen, state: await readDocument(documents, 'state', lists, options) };
}

/** Reads `/slaves`, which has more detail than `/state`. Returns undefined if it is unavailable. */
async function readAgents(
  documents: MesosDocumentSource,
  options: ReadOptions,
): Promise<MesosAgentCollector | undefined> {
  const agents = new MesosAgentCollector();
  const slaves = await readDocument(documents, 'slaves', { slaves: (slave) => agents.add(slave) }, options);
  return slaves === undefined ? undefined : agents;
}

/** Estimates the number of masters, assuming that the quorum is a majority. */
function countMasters({ quorum }: Json): number {
  return Math.max(1, 2 * (Number(quorum) || 1) - 1);
}

function refuseOthers(source: string, state: Json | undefined, flags: Json): void {
  const isAgent = state?.master_hostname !== undefined || flags.containerizers !== undefined;
  if (!isAgent && Array.isArray(state?.frameworks) && Array.isArray(state.slaves)) return;
  const master = textIn(state, 'master_hostname') ?? 'MASTER';
  throw new MesoError(
    'PROTOCOL',
    isAgent ? `${source} is a Mesos agent, not a master` : `${source} is not a Mesos master`,
    {
      suggestions: [sh`mesoctl migrate check http://${isAgent && master !== '' ? master : 'MASTER'}:5050`],
    },
  );
}

/** Returns the masters that the user listed if the list is complete, and otherwise only the leader. */
function mastersOf({ masters }: MesosDocumentSource, state: Json | undefined, flags: Json): readonly Address[] {
  if (masters.length > 1 && masters.length >= countMasters(flags)) return masters;
  const leader = splitAddress((textIn(state, 'leader') ?? textIn(state, 'pid') ?? '').replace(/^.*@/, ''));
  return [leader ?? masters[0] ?? { host: '127.0.0.1', port: 5050 }];
}

/** Deduplicates the agents' flags and sorts them by name. */
function distinct(flags: readonly TranslatedMesosFlag[]): readonly TranslatedMesosFlag[] {
  const byText = new Map(flags.map((flag) => [`${flag.name}=${flag.value}`, flag]));
  return [...byText].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, flag]) => flag);
}

function objectIn(document: Json | undefined, name: string): Json | undefined {
  const value = document?.[name];
  return isJsonObject(value) ? value : undefined;
}

function listIn(document: Json | undefined, name: string): readonly Json[] {
  const value = document?.[name];
  return Array.isArray(value) ? (value as Json[]) : [];
}

function textIn(document: Json | undefined, name: string): string | undefined {
  const value = scalarToString(document?.[name]);
  return value === '' ? undefined : value;
}
