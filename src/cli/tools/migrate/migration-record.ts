/** Builds the JSON output of `migrate check` (docs/schemas/migrate-check.json). Pure. */
import { shellCommand } from '../../../base/text/shell-word.js';
import type { CountedFeatureUse, FrameworkReport } from './framework-features.js';
import type { MigrationReport } from './migration-report.js';
import type { TranslatedMesosFlag } from './translate-flags.js';

/** The released `what` values that differ from the display names. Scripts identify a feature by `what` alone. */
const JSON_FEATURE_NAMES: ReadonlyMap<string, string> = new Map([
  ['custom executors', 'executors of its own'],
  ['Docker Engine containers', 'containers of a Docker engine'],
  ['host networking', 'the network of the machine'],
  ['host volumes', 'volumes of the machine'],
  ['registry images', 'images of registries'],
  ['sandbox volumes', 'volumes of the sandbox'],
  ['the legacy driver (libmesos)', 'the old driver (libmesos)'],
]);

/** Whether mesoctl supports all workloads and flags of the Mesos cluster. */
export function canMigrateCluster({ agentFlags, frameworks, masterFlags, roles }: MigrationReport): boolean {
  const isRefused =
    frameworks.some((one) => !canMigrateFramework(one)) || roles.some(({ verdict }) => verdict === 'no');
  return !isRefused && ![...masterFlags, ...agentFlags].some(({ isLost }) => isLost);
}

export function canMigrateFramework({ uses }: FrameworkReport): boolean {
  return uses.every(({ verdict }) => verdict !== 'no');
}

export function migrationReportToJson(report: MigrationReport): object {
  return {
    works: canMigrateCluster(report),
    source: report.source,
    version: report.version ?? null,
    cluster: report.cluster ?? null,
    masters: report.masters,
    agents: report.agents,
    agents_read: report.agentsRead,
    tasks: report.tasks,
    frameworks: report.frameworks.map((framework) => ({
      id: framework.id,
      name: framework.name,
      works: canMigrateFramework(framework),
      connected: framework.isConnected,
      driver: framework.driver,
      roles: framework.roles,
      principal: framework.principal ?? null,
      capabilities: framework.capabilities,
      tasks: framework.tasks,
      agents: framework.agents,
      uses: framework.uses.map(useRecord),
    })),
    other_roles: report.roles.map((use) => useRecord({ ...use, tasks: undefined })),
    flags: [
      ...report.masterFlags.map((flag) => flagRecord('master', flag)),
      ...report.agentFlags.map((flag) => flagRecord('agent', flag)),
    ],
    commands: [
      ...report.lines.map(({ command, daemon, isComplete, machines }) => ({
        starts: daemon,
        machines,
        command,
        flags_read: isComplete,
      })),
      ...report.quotas.map((words) => ({ starts: null, machines: [], command: shellCommand(words), flags_read: true })),
    ],
  };
}

function useRecord({ hint, tasks, verdict, what }: CountedFeatureUse): object {
  return {
    what: JSON_FEATURE_NAMES.get(what) ?? what,
    works: verdict !== 'no',
    ...(verdict === 'ignored' ? { ignored: true } : {}),
    hint: hint ?? null,
    tasks: tasks ?? null,
  };
}

function flagRecord(daemon: 'master' | 'agent', { isLost, name, remark, value, words }: TranslatedMesosFlag): object {
  return {
    of: daemon,
    name,
    value,
    here: words.length === 0 ? null : shellCommand(words),
    remark: remark ?? null,
    lost: isLost,
  };
}
