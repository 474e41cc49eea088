/** Formats the `doctor` report as a table, with a suggested fix below each failed check. */
import { Chalk } from 'chalk';
import type { DoctorCheckStatus, DoctorReport, DoctorRow } from '../../../runtime/doctor/doctor-report.js';
import { describeFeature, featuresOfIsolation, listFeatures } from '../../../wire/agent-features.js';
import { wantsColor } from './color.js';
import { formatTable } from './table.js';

/** State labels with a symbol and a word, so that they are readable without colour. */
const STATE_LABELS: Readonly<Record<DoctorCheckStatus, string>> = {
  ok: 'ok',
  warning: '! warning',
  missing: 'x missing',
  unknown: '? unknown',
};

export function formatDoctorReport(report: DoctorReport, stream: NodeJS.WriteStream): string {
  const chalk = new Chalk({ level: wantsColor(stream) ? 1 : 0 });
  const colorOf: Readonly<Record<DoctorCheckStatus, (text: string) => string>> = {
    ok: (text) => text,
    warning: chalk.yellow,
    missing: chalk.red,
    unknown: chalk.yellow,
  };
  const section = (title: string, rows: readonly DoctorRow[]): string[] => {
    const [head = '', ...lines] = formatTable(
      [title, 'STATE', 'FOUND'],
      rows.map((row) => [row.name, STATE_LABELS[row.state], row.found]),
    );
    const colored = lines.map((line, i) => {
      const row = rows[i];
      return row === undefined ? line : colorOf[row.state](line);
    });
    return [head, ...colored.flatMap((line, i) => [line, ...remedyOf(rows, i)]), ''];
  };
  return [
    `${report.hostname}: ${report.operatingSystem}, Linux ${report.kernel}`,
    '',
    ...section(
      'MACHINE',
      report.rows.filter(({ group }) => group === 'machine'),
    ),
    ...section(
      'ISOLATOR',
      report.rows.filter(({ group }) => group === 'isolator'),
    ),
    ...conclusion(report),
    '',
  ].join('\n');
}

/** Returns the fix for row `i`. Consecutive rows with the same fix print it once. */
function remedyOf(rows: readonly DoctorRow[], i: number): string[] {
  const remedy = rows[i]?.remedy;
  return remedy === undefined || rows[i + 1]?.remedy === remedy ? [] : [`    fix: ${remedy}`];
}

function conclusion({ isolation, reduced }: DoctorReport): string[] {
  if (isolation.length === 0) return ['This machine cannot run tasks.'];
  if (reduced.length === 0) return ['This machine supports the default isolation.'];
  const missing = reduced.map(({ isolator }) => isolator).join(', ');
  const lacking = listFeatures(featuresOfIsolation(isolation), false).map(describeFeature).join(' or ');
  return [
    ...(lacking ? [`Apps and jobs that need ${lacking} are not placed here.`] : []),
    `Without ${missing}, the strongest isolation available is`,
    `  --isolation ${isolation.join(',')}`,
  ];
}
