/**
 * Declarative definition of daemon flags. One table row drives the command line, environment, configuration file,
 * validation, help and man page. A table maps each config property to its flag.
 *
 * Invariants: a flag that exists in Mesos has the Mesos name, in kebab case. Defaults are text and go through the same
 * parser as user input. Nothing here does I/O.
 */
import type { Rejection } from '../rejection.js';

/** The parser and help text for one type of flag value. */
export interface FlagKind<T> {
  /** Placeholder for the value in help, such as DURATION or PORT. */
  readonly label: string;
  /** Human-readable description of valid values, such as "a duration from 1secs to 15mins". */
  readonly allowed: string;
  parse(text: string): T | Rejection;
  /** Returns a warning if a valid value is probably a mistake. The value still takes effect. */
  warningFor?(text: string): string | undefined;
  /** The flag is a switch, written `--x` or `--no-x`. */
  readonly isBoolean?: boolean | undefined;
  /** The value is a path, so `file:///path` is not replaced by the file's contents. */
  readonly isPath?: boolean | undefined;
  /** An absolute path is replaced by the file's contents, even without `file://`. */
  readonly readsAbsolutePath?: boolean | undefined;
  /** Redacts secrets from the value for errors and API responses. By default, the whole value is shown. */
  redact?(text: string): string;
}

/** The help section that lists a flag. */
export type FlagGroup =
  | 'network'
  | 'security'
  | 'raft'
  | 'storage'
  | 'cluster'
  | 'limits'
  | 'isolation'
  | 'tasks'
  | 'services'
  | 'tls'
  | 'offers'
  | 'images'
  | 'revocable'
  | 'other'
  | 'no-effect';

/** Inputs for computing a flag's default. */
export interface FlagContext {
  /**
   * The memory size of the machine or cgroup. Undefined when defaults must not depend on the machine, as in help text.
   */
  readonly memoryBytes?: number | undefined;
  readonly isRoot: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export interface FlagSpec<T> {
  readonly name: string;
  readonly summary: string;
  readonly kind: FlagKind<T>;
  readonly group: FlagGroup;
  /** Former Mesos names that are also accepted. */
  readonly aliases?: readonly string[] | undefined;
  /** Additional environment variables, checked after the MESOS_ ones. */
  readonly environment?: readonly string[] | undefined;
}

type DefaultText = string | ((context: FlagContext) => string);

export interface Flag<T> {
  readonly spec: FlagSpec<NonNullable<T>>;
  /** The default, as text. Undefined for an optional flag. */
  readonly defaultText?: DefaultText | undefined;
  /** Phantom field for type inference; never set. */
  readonly valueType?: T | undefined;
}

/** Maps each property of a daemon's config to its flag. */
export type FlagTable = Readonly<Record<string, Flag<unknown>>>;

type ValueOf<Row> = Row extends Flag<infer T> ? T : never;

/** The parsed values of a table. A flag without a default becomes an optional property. */
export type FlagValues<Table extends FlagTable> = {
  readonly [Key in keyof Table as undefined extends ValueOf<Table[Key]> ? never : Key]: ValueOf<Table[Key]>;
} & {
  readonly [Key in keyof Table as undefined extends ValueOf<Table[Key]> ? Key : never]?: ValueOf<Table[Key]>;
};

/** Defines a flag with a default, so that it always has a value. */
export function flagWithDefault<T extends NonNullable<unknown>>(spec: FlagSpec<T>, defaultText: DefaultText): Flag<T> {
  return { spec, defaultText };
}

/** A flag without a default. Its value is undefined unless it is set. */
export function optionalFlag<T extends NonNullable<unknown>>(spec: FlagSpec<T>): Flag<T | undefined> {
  return { spec };
}

/** Converts a flag name to the Mesos spelling: `agent-ping-timeout` becomes `agent_ping_timeout`. */
export function toMesosFlagName(name: string): string {
  return name.replaceAll('-', '_');
}

/** Returns a flag's environment variables in order of precedence. */
export function environmentNamesOf(spec: Pick<FlagSpec<never>, 'name' | 'aliases' | 'environment'>): readonly string[] {
  const names = [spec.name, ...(spec.aliases ?? [])].map((name) => `MESOS_${toMesosFlagName(name).toUpperCase()}`);
  return [...names, ...(spec.environment ?? [])];
}

/** Returns the flag's default as text, evaluated in `context`. */
export function defaultTextOf(flagRow: Flag<unknown>, context: FlagContext): string | undefined {
  return typeof flagRow.defaultText === 'function' ? flagRow.defaultText(context) : flagRow.defaultText;
}

/** Returns the values of `table`'s flags from a larger configuration. */
export function pickFlagValues<Table extends FlagTable>(
  table: Table,
  config: NoInfer<FlagValues<Table>>,
): FlagValues<Table> {
  return Object.fromEntries(Object.entries(config).filter(([key]) => key in table)) as FlagValues<Table>;
}
