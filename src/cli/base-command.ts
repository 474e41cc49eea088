/** Base class of all commands. It provides the global flags and leaves error printing to `main`. */

import { MesoError } from '../base/error.js';
import type { MutatesCluster } from '../client/contexts/guard-context.js';
import { Command, Errors, Flags, type Interfaces } from './oclif.js';
import { normalizeFlagSpelling, splitAtDoubleDash } from './shared/args/arguments.js';
import { wrapArgumentParser } from './shared/args/positional-errors.js';
import { applyColorFlagToEnv } from './shared/output/color.js';

export const globalFlags = {
  color: Flags.option({
    options: ['auto', 'always', 'never'] as const,
    default: 'auto' as const,
    summary: 'when to colour the output (also: NO_COLOR)',
    helpGroup: 'GLOBAL',
  })(),
  debug: Flags.boolean({ summary: 'print debug output, including the origin of errors', helpGroup: 'GLOBAL' }),
};

/** Content for help and man pages for which oclif has no field. */
export interface HelpExtras {
  /** For a command with many flags, the names of those that most people need. They are listed first, in this order. */
  readonly commonFlags?: readonly string[] | undefined;
  /** Suggested follow-up commands. */
  readonly next?: string | undefined;
  /** Exit codes that differ from 0, 1 and 2. */
  readonly exits?: string | undefined;
  /** For list commands, the names that --columns accepts. `fields` has those for --sort and --filter. */
  readonly columns?: readonly string[] | undefined;
  readonly fields?: readonly string[] | undefined;
  /** Files that the command reads or writes, as descriptions by path. Used in man pages. */
  readonly files?: Readonly<Record<string, string>> | undefined;
}

export abstract class BaseCommand extends Command {
  static override baseFlags = globalFlags;
  static helpExtras: HelpExtras = {};
  /** Set by commands that modify the cluster. A read-only context refuses them. */
  static changes: MutatesCluster | undefined;

  override async init(): Promise<void> {
    await super.init();
    // By default oclif reads a missing argument from stdin. In a shell loop over machines, that would consume the next
    // machine.
    for (const arg of Object.values(this.ctor.args)) arg.ignoreStdin = true;
    for (const [name, arg] of Object.entries(this.ctor.args)) wrapArgumentParser(name, arg);
    const booleans = Object.entries({ ...this.ctor.baseFlags, ...this.ctor.flags }).flatMap(([name, flag]) =>
      flag.type === 'boolean' && flag.allowNo !== true ? [name] : [],
    );
    this.argv = normalizeFlagSpelling(this.argv, new Set(booleans), { canNegate: false });
    // The parser would treat the value as a positional argument and report a misleading error.
    const valued = splitAtDoubleDash(this.argv).before.find((word) =>
      booleans.some((name) => word.startsWith(`--${name}=`)),
    );
    if (valued !== undefined)
      throw new Errors.CLIError(`${valued}: ${valued.split('=', 1)[0]} accepts only true or false`, { exit: 2 });
    applyColorFlagToEnv(this.argv);
  }

  protected override async parse<
    F extends Record<string, unknown>,
    B extends Record<string, unknown>,
    A extends Record<string, unknown>,
  >(options?: Interfaces.Input<F, B, A>, argv?: string[]): Promise<Interfaces.ParserOutput<F, B, A>> {
    const parsed = await super.parse(options, argv);
    const { changes } = this.ctor as typeof BaseCommand;
    if (changes !== undefined) {
      const { requireWritableContext } = await import('../client/contexts/guard-context.js');
      await requireWritableContext(changes, parsed.flags, process.env);
    }
    return parsed;
  }

  /** Rewrites usage errors and rethrows everything, so that `main` formats all errors. */
  override async catch(error: Error): Promise<never> {
    const isUsageError = error instanceof Errors.CLIError && !(error instanceof Errors.ExitError);
    const isBadInput = error instanceof MesoError && error.code === 'BAD_INPUT';
    if (!isUsageError && !isBadInput) throw error;
    const { suggestCorrections } = await import('./shared/errors/corrected-command.js');
    const { args, strict, usage } = this.ctor;
    const flags = { ...this.ctor.baseFlags, ...this.ctor.flags };
    const corrections = suggestCorrections({ id: this.id ?? '', args, flags, strict, usage }, process.argv.slice(2));
    if (error instanceof MesoError) {
      // The parser accepts surplus words of `task exec`, which then rejects them itself.
      if (corrections.length === 0) throw error;
      throw new MesoError(error.code, error.message, { details: error.details, suggestions: corrections });
    }
    const { rewriteUsageError } = await import('./shared/errors/usage-error.js');
    throw rewriteUsageError(error, { id: this.id, flagNames: Object.keys(flags), corrections, argv: this.argv });
  }
}
