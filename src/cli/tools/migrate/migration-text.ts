/** Formats the `migrate check` report as text: the overall result, blockers, frameworks, flags and start commands. */
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import type { Severity } from '../../../views/fields/rows.js';
import { displayWidth, padEndTo, replaceControlChars } from '../../../views/text/width.js';
import { colorText } from '../../shared/output/severity-color.js';
import {
  formatFeatureUses,
  formatFrameworkReports,
  type ReportStyle,
  truncatedNameList,
  wrapWithPrefix,
} from './framework-text.js';
import { canMigrateCluster, canMigrateFramework } from './migration-record.js';
import type { MigrationReport } from './migration-report.js';
import type { DaemonStartCommand } from './start-commands.js';
import type { SupportLevel } from './task-features.js';
import type { TranslatedMesosFlag } from './translate-flags.js';

/** Wrap width for prose. Commands and names are never truncated. */
const MAX_WIDTH = 100;
const MIN_WIDTH = 60;
/** Width of the Mesos flag column. The translation of a longer flag is printed on the next line. */
const MAX_FLAG_WIDTH = 38;
const MAX_GROUPS = 12;
const UNSEEN =
  'Mesos does not expose the URIs, environment variables, secrets and checks of tasks, so they were not checked. A task with an unsupported field fails, and its status names the field. See "mesoctl help reference/task-fields".';
const COLOR_OF: Readonly<Record<SupportLevel, Severity>> = {
  no: 'bad',
  otherwise: 'waiting',
  ignored: 'waiting',
  works: 'normal',
};

/** Formats the report for a terminal that is `columns` wide. */
export function formatMigrationReport(
  report: MigrationReport,
  { color, columns = MAX_WIDTH }: { readonly color: boolean; readonly columns?: number | undefined },
): string {
  const style: ReportStyle = {
    width: Math.max(MIN_WIDTH, Math.min(MAX_WIDTH, columns)),
    paint: (text, verdict) => colorText(text, COLOR_OF[verdict], color),
  };
  const lines = [
    style.paint(headline(report), canMigrateCluster(report) ? 'works' : 'no'),
    ...blockerLines(report, style),
    '',
    `${identity(report)}.`,
    ...formatFrameworkReports(report.frameworks, style),
    ...(report.roles.length === 0 ? [] : ['', 'Roles without a framework', ...formatFeatureUses(report.roles, style)]),
    ...(report.tasks === 0 ? [] : ['', ...wrapWithPrefix('', UNSEEN, style)]),
    ...flagLines('MASTER FLAGS AND THEIR MESOCTL EQUIVALENTS', report.masterFlags, style),
    ...flagLines(`AGENT FLAGS AND THEIR MESOCTL EQUIVALENTS${readShare(report)}`, report.agentFlags, style),
    ...startLines(report),
  ];
  return `${lines.map((line) => line.trimEnd()).join('\n')}\n`;
}

function headline(report: MigrationReport): string {
  const refused = report.frameworks.filter((framework) => !canMigrateFramework(framework)).length;
  const count = report.frameworks.length;
  if (canMigrateCluster(report))
    return count === 0
      ? 'Yes: the cluster has no frameworks and can migrate to mesoctl.'
      : `Yes: all workloads can run on mesoctl (${formatCountWithNoun(count, 'framework')}).`;
  if (refused === 0) return 'Not quite: all workloads can run on mesoctl, but some cluster settings are not supported.';
  return `Not yet: ${refused} of ${formatCountWithNoun(count, 'framework')} cannot run on mesoctl.`;
}

/** Lists each blocker once, with the frameworks or flags that it affects. */
function blockerLines(
  { agentFlags, frameworks, masterFlags, roles }: MigrationReport,
  style: ReportStyle,
): readonly string[] {
  const who = new Map<string, Set<string>>();
  const add = (what: string, name: string) => who.set(what, (who.get(what) ?? new Set()).add(name));
  for (const { name, uses } of frameworks)
    for (const use of uses) if (use.verdict === 'no') add(`${use.what}: ${use.hint}`, name);
  for (const use of roles) if (use.verdict === 'no') add(`${use.what}: ${use.hint}`, 'no framework');
  for (const { isLost, name, remark } of [...masterFlags, ...agentFlags]) if (isLost) add(remark ?? name, `--${name}`);
  return [...who].flatMap(([what, names]) =>
    wrapWithPrefix('  - ', `${what} (${truncatedNameList([...names])})`, style),
  );
}

function identity({ agents, cluster, source, tasks, version }: MigrationReport): string {
  const name = cluster === undefined ? '' : `, cluster ${replaceControlChars(cluster)}`;
  const size = `${formatCountWithNoun(agents, 'agent')}, ${formatCountWithNoun(tasks, 'task')}`;
  return `${version === undefined ? 'Mesos' : `Mesos ${replaceControlChars(version)}`} at ${source}${name}: ${size}`;
}

function flagLines(head: string, flags: readonly TranslatedMesosFlag[], style: ReportStyle): readonly string[] {
  if (flags.length === 0) return [];
  const names = flags.map(({ name, value }) => replaceControlChars(`  --${name}=${value}`));
  const width = Math.min(MAX_FLAG_WIDTH, Math.max(...names.map(displayWidth)) + 2);
  const rows = flags.flatMap(({ remark, words }, at) => {
    const name = names[at] ?? '';
    const here = [words.length === 0 ? undefined : shellCommand(words), remark].filter((one) => one !== undefined);
    const isWide = displayWidth(name) > width - 2;
    return [
      ...(isWide ? [name] : []),
      ...wrapWithPrefix(isWide ? ' '.repeat(width) : padEndTo(name, width), here.join('; '), style),
    ];
  });
  return ['', head, ...rows];
}

function readShare({ agents, agentsRead }: MigrationReport): string {
  return agentsRead === agents ? '' : ` (${formatCount(agentsRead)} of ${formatCount(agents)} responded)`;
}

function startLines({ agents, agentsRead, lines, masters, quotas }: MigrationReport): readonly string[] {
  const ofMasters = lines.filter(({ daemon }) => daemon === 'master');
  const ofAgents = lines.filter(({ daemon }) => daemon === 'agent');
  const hidden = ofAgents.length - MAX_GROUPS;
  return [
    '',
    'START COMMANDS',
    ...ofMasters.flatMap(startLine),
    ...(ofMasters.length >= masters
      ? []
      : [
          `  # The cluster has ${masters} masters: pass them all as HOST:PORT,HOST:PORT,... to get a command for each.`,
        ]),
    ...ofAgents.slice(0, MAX_GROUPS).flatMap(startLine),
    ...(hidden > 0 ? [`  # ${hidden} more groups of agents: see --json.`] : []),
    ...(agentsRead < agents
      ? [
          `  # ${formatCount(agents - agentsRead)} of ${formatCountWithNoun(agents, 'agent')} did not report their flags.`,
        ]
      : []),
    ...(quotas.length === 0 ? [] : ['  # Once the masters are running']),
    ...quotas.map((words) => `  ${shellCommand(words)}`),
  ];
}

function startLine({ command, daemon, isComplete, machines }: DaemonStartCommand): readonly string[] {
  const on =
    daemon === 'master'
      ? machines.join()
      : `${formatCountWithNoun(machines.length, 'agent')}: ${truncatedNameList(machines)}`;
  return [`  # On ${replaceControlChars(on)}${isComplete ? '' : ' (flags could not be read)'}`, `  ${command}`];
}
