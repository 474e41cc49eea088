/** Describes the versions of an app, with their differences. Pure. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { diffLines } from '../../../base/text/line-diff.js';
import { formatAppSpecDiff } from '../../../services/api/messages/describe-change.js';
import { formatFileDiff } from '../../../services/api/messages/describe-files.js';
import { describeDigestChanges } from '../../../services/api/messages/image-messages.js';
import { describeSecretChanges } from '../../../services/api/messages/secret-messages.js';
import { previousReleaseOf, withVersionNumbers } from '../../../services/records/app-versions.js';
import type { App } from '../../../services/records/apps.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import { toRollbackSpec } from '../../../services/spec/completion/rollback-spec.js';
import { isDeepEqual } from '../../../services/spec/configuration.js';
import { mapFiles, withoutContent } from '../../../services/spec/secrets/file-map.js';
import { truncateEnd } from '../../text/width.js';
import { formatDefinition } from './definition.js';
import type { AppVersion } from './service-rows.js';

/** These limits apply to each diff, because a view receives the diffs of all versions at once. */
const MAX_DIFF_LINES = 200;
const MAX_DIFF_LINE_WIDTH = 500;

/** `history` is newest first and includes the current version. */
export function describeVersions(history: readonly App[]): readonly AppVersion[] {
  const rollbackTarget = previousReleaseOf(history)?.version;
  return withVersionNumbers(history).map((app, index) => {
    const [current = app, before] = [history[0], history[index + 1]];
    return {
      version: app.version,
      number: app.number,
      at: Date.parse(app.version) / 1000,
      by: app.by?.principal ?? '',
      message: app.by?.message ?? '',
      change: describeVersionChange(before, app),
      diff: before === undefined ? [] : diffDefinitions(before.spec, app.spec),
      // A rollback keeps the current instance count.
      rollbackDiff: diffDefinitions(current.spec, toRollbackSpec(app.spec, current.spec)),
      ...(index > 0 && app.version === rollbackTarget && { isRollbackTarget: true }),
    };
  });
}

/** Summarizes a version in one line, such as `mem 256 -> 512`. */
export function describeVersionChange(before: App | undefined, app: App): string {
  const { createdAt, lastConfigChangeAt, secretVersions, spec, version } = app;
  if (before === undefined) return createdAt === version ? 'created' : 'oldest retained version';
  const changes = [
    formatAppSpecDiff(before.spec, spec),
    describeDigestChanges(before, app),
    describeSecretChanges(before.secretVersions, secretVersions),
  ];
  return changes.filter(Boolean).join(', ') || (lastConfigChangeAt === version ? 'restart' : 'no change');
}

/** Each definition is part of several diffs. */
const yamlBySpec = new WeakMap<AppSpec, string>();

function yamlOf(spec: AppSpec): string {
  return getOrInsert(yamlBySpec, spec, () => formatDefinition(mapFiles(spec, withoutContent)));
}

function diffDefinitions(before: AppSpec, after: AppSpec): readonly string[] {
  if (isDeepEqual(before, after)) return [];
  const lines = [
    ...diffLines(yamlOf(before), yamlOf(after), MAX_DIFF_LINES),
    ...formatFileDiff(before, after, MAX_DIFF_LINES),
  ];
  const shown = lines.slice(0, MAX_DIFF_LINES).map((line) => truncateEnd(line, MAX_DIFF_LINE_WIDTH));
  return shown.length < lines.length ? [...shown, '@@ more lines are not shown @@'] : shown;
}
