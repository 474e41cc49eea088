/** Formats scenario validation errors with the file, line, field path and expected value. */
import { MesoError } from '../../../base/error.js';

export type FieldPath = readonly (string | number)[];

export interface ScenarioIssue {
  readonly path: FieldPath;
  readonly message: string;
  /** The key that the mapping at `path` must not have. */
  readonly unknownKey?: string | undefined;
}

/** The origin of a scenario, used to locate errors. */
export interface ScenarioSource {
  /** File name, such as `cluster.yaml`. Undefined for a scenario generated from flags. */
  readonly file: string | undefined;
  /** Returns the line of a field, or of its parent if the field is missing. Undefined if unknown. */
  lineOf(path: FieldPath): number | undefined;
  /** Returns the flag that caused an issue, if any. */
  flagOf?(issue: ScenarioIssue): string | undefined;
}

const MAX_REPORTED_ISSUES = 3;

/** Formats a field path, such as `frameworks[0].tasks.length`. */
export function formatPath(path: FieldPath): string {
  return path.map((part, i) => (typeof part === 'number' ? `[${part}]` : i === 0 ? part : `.${part}`)).join('');
}

export function scenarioError(issues: readonly ScenarioIssue[], source: ScenarioSource): MesoError {
  const all = firstIssuePerFlag(issues, source);
  const reported = all.slice(0, MAX_REPORTED_ISSUES).map((issue) => describe(issue, source));
  const more = all.length > MAX_REPORTED_ISSUES ? [`and ${all.length - MAX_REPORTED_ISSUES} more`] : [];
  return new MesoError('BAD_INPUT', [...reported, ...more].join('\n'), {
    details: {
      problems: issues.map(({ path, message }) => ({ field: formatPath(path), message })),
    },
    suggestions: ['man mesoctl-simulate'],
  });
}

/** Keeps only the first error per flag, because one flag sets many fields. */
function firstIssuePerFlag(issues: readonly ScenarioIssue[], { flagOf }: ScenarioSource): readonly ScenarioIssue[] {
  const seen = new Set<string>();
  return issues.filter((issue) => {
    const flag = flagOf?.(issue);
    if (flag === undefined) return true;
    const isFirst = !seen.has(flag);
    seen.add(flag);
    return isFirst;
  });
}

function describe(issue: ScenarioIssue, source: ScenarioSource): string {
  const { path, message } = issue;
  const line = source.lineOf(path);
  const location =
    source.flagOf?.(issue) ?? [source.file, line === undefined ? undefined : `line ${line}`].filter(Boolean).join(' ');
  return [location, formatPath(path), message].filter((part) => part !== '').join(': ');
}
