/** Errors of the parser as users see them. */
import { Args, Errors, Flags, Parser } from '@oclif/core';
import { describe, expect, it } from 'vitest';
import { parseDuration } from '../../../src/base/text/duration.js';
import { toFailureReport } from '../../../src/cli/shared/errors/failure.js';
import { rewriteUsageError } from '../../../src/cli/shared/errors/usage-error.js';
import { taskFlags } from '../../../src/cli/workloads/launch/request/task-flags.js';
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

  it.each([
    ['job:set', '--mem', 'submit it again with "job run JOB --mem N"'],
    ['job:run', '--mail-type', '--after-any'],
    ['job:stop', '--signal', 'job signal'],
  ])('says what replaces %s %s', async (id, flag, advice) => {
    const error = (await Parser.parse([flag], { flags: FLAGS }).catch((thrown: unknown) => thrown)) as Errors.CLIError;
    expect(rewriteUsageError(error, { id, flagNames: [] }).message).toContain(advice);
  });

  it.each([
    ['--replicas', '. Did you mean --instances?'],
    ['--memory', '. Did you mean --mem?'],
    ['--jsn', '. Did you mean --json?'],
    ['--rm', ''],
    ['--reason', ''],
  ])('suggests only a flag with the same meaning or a similar name for %s', async (flag, hint) => {
    const error = (await Parser.parse([flag], { flags: FLAGS }).catch((thrown: unknown) => thrown)) as Errors.CLIError;
    const flagNames = ['services', 'instances', 'mem', 'json'];
    expect(rewriteUsageError(error, { id: 'app:run', flagNames }).message).toBe(`unknown flag ${flag}${hint}`);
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

it.each([
  ['1:00:00', 3_600_000],
  ['48:01:02', 172_862_000],
  ['2-00:01:02', 172_862_000],
  ['2-12', 216_000_000],
  ['2-00:01', 172_860_000],
  ['90m', 5_400_000],
  ['1:30', expect.objectContaining({ message: expect.stringContaining('"1:30" is not a duration') })],
  ['1:60:00', expect.objectContaining({ message: expect.stringContaining('"1:60:00" is not a duration') })],
])('--kill-after %s is accepted unless it is ambiguous or invalid', async (value, expected) => {
  const { flags } = await Parser.parse(['--kill-after', value], { flags: { 'kill-after': taskFlags['kill-after'] } });
  expect(parseDuration(flags['kill-after'] ?? '')).toEqual(expected);
});
