/** Implements `app history`: lists an app's versions with their author, changes and message. */

import { formatAgeSince, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { formatFileDiff } from '../../../services/api/messages/describe-files.js';
import { withVersionNumbers } from '../../../services/records/app-versions.js';
import type { App } from '../../../services/records/apps.js';
import { findApp } from '../../../views/fields/services/app-name.js';
import { describeVersionChange } from '../../../views/fields/services/versions.js';
import { formatJsonOrYaml, resolveOutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { withServicesSession } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import type { AppShowFlags } from './show-app.js';

export function showHistory(name: string, flags: AppShowFlags & { readonly diff: boolean }): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withServicesSession(flags, async ({ cluster, console, nowMs, services }) => {
    const { id, versions } = await withinTimeout(cluster.timeoutMs, 'the history', async (signal) => {
      const app = findApp(await services.apps(signal, name), name);
      return { id: app.id, ...(await services.history(app.id, signal)) };
    });
    const records = historyRecords(versions);
    if (format === 'json' || format === 'yaml') return console.print(await formatJsonOrYaml(format, records));
    if (format === 'name') return console.print(records.map(({ version }) => `${version}\n`).join(''));
    const rows = records.map(({ by, change, message, number, version }) => [
      version,
      `v${number}`,
      formatAgeSince(Date.parse(version) / 1000, nowMs() / 1000),
      by ?? '',
      change,
      message === change ? '' : (message ?? ''),
    ]);
    const heads = ['VERSION', 'NUMBER', { head: 'AGE', align: 'right' }, 'BY', 'CHANGE', 'MESSAGE'] as const;
    const [header, ...lines] = formatTable(heads, rows);
    const body = lines.map((line, i) => `${line}\n${flags.diff ? (records[i]?.file_diff ?? '') : ''}`);
    await console.print(`${header}\n${body.join('')}`);
    if (!flags.diff && records.some(({ file_diff }) => file_diff !== null))
      console.hint(`\nChanged lines of files: ${sh`mesoctl app history ${workloadName(id)} --diff`}`);
    if (records.length > 1) console.hint(`\nRoll back: ${sh`mesoctl app rollback ${workloadName(id)} NUMBER`}`);
  });
}

/** Returns the versions, newest first, as specified by docs/schemas/app-history.json. */
function historyRecords(versions: readonly App[]) {
  return withVersionNumbers(versions).map((app, at) => ({
    version: app.version,
    number: app.number,
    by: app.by?.principal ?? null,
    message: app.by?.message ?? null,
    change: describeVersionChange(versions[at + 1], app),
    secret_versions: app.secretVersions ?? {},
    file_diff: fileDiffText(versions[at + 1], app),
    definition: app.spec,
  }));
}

function fileDiffText(before: App | undefined, { spec }: App): string | null {
  const lines = before === undefined ? [] : formatFileDiff(before.spec, spec);
  return lines.length === 0 ? null : `${lines.join('\n')}\n`;
}
