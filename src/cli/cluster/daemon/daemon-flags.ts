/** Converts daemon flag tables to oclif flags. This is the only link between the two. */

import { defaultTextOf, type FlagGroup, type FlagTable } from '../../../base/flags/flag.js';
import {
  findUnimplementedMesosFlag,
  isBooleanFlag,
  type UnimplementedMesosFlagTable,
} from '../../../daemon/config/mesos-flags.js';
import type { FlagInput } from '../../../daemon/config/resolve-flags.js';
import { FLAGS_WITHOUT_EFFECT, OTHER_FLAGS } from '../../help-groups.js';
import { Flags } from '../../oclif.js';
import { normalizeFlagSpelling } from '../../shared/args/arguments.js';

const HELP_CONTEXT = { isRoot: true, env: {} };

/** The titles of the help sections, in the order in which they are shown. */
const SECTION_TITLES: Readonly<Record<FlagGroup, string>> = {
  network: 'Network',
  cluster: 'Cluster',
  raft: 'Several masters',
  storage: 'Storage',
  services: 'Built-in scheduler',
  tasks: 'Tasks',
  images: 'Images',
  isolation: 'Isolation',
  security: 'Security',
  tls: 'Your own TLS certificates',
  offers: 'Offers and fair sharing',
  revocable: 'Revocable resources',
  limits: 'Limits',
  other: OTHER_FLAGS,
  'no-effect': FLAGS_WITHOUT_EFFECT,
};

/**
 * Builds the oclif flags for a table. They have no defaults, which would override the environment and the configuration
 * file. Help shows the defaults for root.
 */
export function buildOclifFlags(table: FlagTable) {
  const rows = Object.keys(SECTION_TITLES).flatMap((group) =>
    Object.values(table).filter(({ spec }) => spec.group === group),
  );
  const entries = rows.map((row) => {
    const { spec } = row;
    const text = defaultTextOf(row, HELP_CONTEXT);
    const summary =
      text === undefined || text === '' || spec.kind.isBoolean ? spec.summary : `${spec.summary} (${text})`;
    const shared = { summary, aliases: [...(spec.aliases ?? [])], helpGroup: SECTION_TITLES[spec.group] };
    const option =
      spec.kind.isBoolean === true
        ? Flags.boolean({ ...shared, allowNo: true })
        : Flags.string({ ...shared, helpValue: spec.kind.label, noCacheDefault: true });
    return [spec.name, option] as const;
  });
  return {
    ...Object.fromEntries(entries),
    config: Flags.string({
      summary: 'JSON file of flags; the command line and MESOS_* take precedence',
      helpValue: 'FILE',
      helpGroup: OTHER_FLAGS,
    }),
  };
}

/**
 * Splits a daemon's command line into the `words` for oclif and the values of those flags that only Mesos has. oclif does not know the latter,
 * so they appear neither in help nor in completions.
 */
export function extractMesosOnlyFlags(
  argv: readonly string[],
  table: FlagTable,
  mesosTable: UnimplementedMesosFlagTable,
): { readonly words: string[]; readonly mesosFlags: Readonly<Record<string, FlagInput>> } {
  const rest = normalizeFlagSpelling(argv, booleanNamesOf(table));
  const words: string[] = [];
  const mesosFlags: Record<string, FlagInput> = {};
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const [, no, name = '', value] = /^--(no-)?([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const flag = findUnimplementedMesosFlag(mesosTable, name);
    // In Mesos, an empty value of a boolean flag is the same as no value.
    if (flag !== undefined && isBooleanFlag(flag)) mesosFlags[name] = value || no === undefined;
    else if (flag === undefined || no !== undefined) words.push(word);
    else mesosFlags[name] = value ?? (rest[0]?.startsWith('-') === false ? rest.shift() : undefined) ?? '';
  }
  return { words, mesosFlags };
}

function booleanNamesOf(table: FlagTable): ReadonlySet<string> {
  return new Set(
    Object.values(table).flatMap(({ spec }) =>
      spec.kind.isBoolean === true ? [spec.name, ...(spec.aliases ?? [])] : [],
    ),
  );
}

/** Returns the values given on the command line, by flag name. */
export function pickCommandLineFlags(
  table: FlagTable,
  parsed: Readonly<Record<string, unknown>>,
): Record<string, FlagInput | undefined> {
  return Object.fromEntries(
    Object.values(table).map(({ spec }) => {
      const value = parsed[spec.name];
      return [spec.name, typeof value === 'string' || typeof value === 'boolean' ? value : undefined];
    }),
  );
}
