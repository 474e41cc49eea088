/** Errors of the parser as users see them. */
import { Args, Errors, Flags, Parser } from '@oclif/core';
import { describe, expect, it } from 'vitest';
import { toFailureReport } from '../../../src/cli/shared/errors/failure.js';
import { rewriteUsageError } from '../../../src/cli/shared/errors/usage-error.js';
import JobPriority from '../../../src/commands/job/priority.js';
import SecretRollback from '../../../src/commands/secret/rollback.js';

const FLAGS = {
  output: Flags.string({ options: ['table', 'json'] }),
  limit: Flags.integer({ min: 0 }),
  'dry-run': Flags.boolean({ exclusive: ['limit'] }),
};
const ARGS = { task: Args.string({ required: true, description: 'id or name' }) };

async function usage(...argv: string[]): Promise<{ readonly message: string; readonly suggestions: unknown }> {
  try {
    await Parser.parse(argv, { flags: FLAGS, args: ARGS });
  } catch (error) {
    if (!(error instanceof Errors.CLIError)) throw error;
    const { message, suggestions } = rewriteUsageError(error, { id: 'task:kill', flagNames: Object.keys(FLAGS) });
    return { message, suggestions };
  }
  throw new Error('the parser took it');
}

describe('rewriteUsageError', () => {
  it.each([
    [['x', '--dry-rum'], 'unknown flag --dry-rum. Did you mean --dry-run?'],
    [['x', '--limt=1000'], 'unknown flag --limt. Did you mean --limit?'],
    [['x', '--frobnicate'], 'unknown flag --frobnicate'],
    [[], 'TASK is missing: id or name'],
    [['x', 'y', 'z'], 'Unexpected arguments: y, z'],
    [['x', '--output', 'xml'], 'Expected --output=xml to be one of: table, json'],
    [['x', '--limit', 'a'], 'Parsing --limit: Expected an integer but received: a'],
    [
      ['x', '--dry-run', '--limit', '1'],
      'The following error occurred: --limit=1 cannot also be provided when using --dry-run',
    ],
  ])('explains the error in %j', async (argv, message) => {
    expect(await usage(...argv)).toEqual({ message, suggestions: ['mesoctl task kill --help'] });
  });

  it('names the unknown flag instead of rejecting its value as an argument', async () => {
    const argv = ['--taks', '5', '--dry_run', '--', '--x'];
    const parsed = Parser.parse(argv, { flags: FLAGS, args: { task: Args.string({ options: ['a'] }) } });
    const error = (await parsed.catch((thrown: unknown) => thrown)) as Errors.CLIError;
    const { message } = rewriteUsageError(error, { id: 'why', flagNames: ['task', 'dry-run'], argv });
    expect(message).toBe('unknown flag --taks. Did you mean --task?');
  });

  it.each([
    ['job:run', '--time=10', 'unknown flag --time. Did you mean --kill-after?'],
    ['job:run', '--partition', 'unknown flag --partition. Did you mean --role?'],
    ['job:run', '--dependency', 'unknown flag --dependency'],
    ['job:run', '--nodelist=a', 'unknown flag --nodelist'],
    ['app:run', '--partition', 'unknown flag --partition'],
  ])('translates a Slurm flag only if a job command has its equivalent: %s %s', async (id, flag, message) => {
    const error = (await Parser.parse([flag], { flags: FLAGS }).catch((thrown: unknown) => thrown)) as Errors.CLIError;
    expect(rewriteUsageError(error, { id, flagNames: ['timeout', 'kill-after', 'role', 'nodes'] }).message).toBe(
      message,
    );
  });

  it('suggests -- before the command to run', async () => {
    const parsed = Parser.parse(['date', '+%s'], { flags: FLAGS, args: {} });
    const error: unknown = await parsed.catch((thrown: unknown) => thrown);
    const used = { id: 'task:launch', flagNames: [], needsCommand: true };
    expect(rewriteUsageError(error as Errors.CLIError, used).suggestions).toEqual(['mesoctl task launch -- date +%s']);
  });
});

it.each([
  ['0', JobPriority, 'invalid PRIORITY: Expected an integer greater than or equal to 1 but received: 0'],
  ['101', JobPriority, 'invalid PRIORITY: Expected an integer less than or equal to 100 but received: 101'],
  ['high', JobPriority, 'invalid PRIORITY: Expected an integer but received: high'],
  ['0', SecretRollback, 'invalid VERSION: Expected an integer greater than or equal to 1 but received: 0'],
])('reports the invalid positional argument %s as a usage error', async (value, Command, message) => {
  const config = { bin: 'mesoctl', runHook: async () => ({ successes: [], failures: [] }) };
  const command = new Command(['name', value], config as unknown as ConstructorParameters<typeof Command>[1]);
  await command.init();
  const thrown = await command
    .run()
    .catch((error: Error) => command.catch(error))
    .catch((error: unknown) => error);
  expect(toFailureReport(thrown)).toMatchObject({ code: 'USAGE', exitStatus: 2, message });
});
