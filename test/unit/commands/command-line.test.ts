import { Errors } from '@oclif/core';
import { describe, expect, it } from 'vitest';
import { AssertionError } from '../../../src/base/assert.js';
import { MesoError } from '../../../src/base/error.js';
import { createTerminalLogger } from '../../../src/cli/cluster/daemon/terminal-logger.js';
import {
  moveLeadingFlags,
  normalizeDashes,
  normalizeFlagSpelling,
  wantsDebug,
  wantsJson,
} from '../../../src/cli/shared/args/arguments.js';
import { parseTimeoutFlag } from '../../../src/cli/shared/args/client-flags.js';
import { CommandFailure } from '../../../src/cli/shared/errors/command-failure.js';
import { formatFailure, formatFailureJson, toFailureReport } from '../../../src/cli/shared/errors/failure.js';
import { formatTable } from '../../../src/cli/shared/output/table.js';
import { resolveMasterAddresses } from '../../../src/client/contexts/choose-cluster.js';

describe('argument parsing', () => {
  it('moves only leading global flags behind the command', () => {
    expect(moveLeadingFlags(['--master', 'm:1', '--json', 'task', 'launch', '--', '--master', 'x'])).toEqual([
      'task',
      'launch',
      '--master',
      'm:1',
      '--json',
      '--',
      '--master',
      'x',
    ]);
    expect(moveLeadingFlags(['--master=m', 'doctor'])).toEqual(['doctor', '--master=m']);
    expect(moveLeadingFlags(['--help'])).toEqual(['--help']);
    expect(moveLeadingFlags(['--json'])).toEqual(['--json']);
    expect(moveLeadingFlags(['task', '--json'])).toEqual(['task', '--json']);
  });

  it('restores hyphens that a word processor replaced with dashes', () => {
    const typed = ['task', 'launch', '—cpus', '1', '–d', '–mem=64', '—', 'echo', '—x'];
    expect(normalizeDashes(typed)).toEqual(['task', 'launch', '--cpus', '1', '-d', '--mem=64', '--', 'echo', '—x']);
    expect(normalizeDashes(['a–b', '— x', '--', '—'])).toEqual(['a–b', '— x', '--', '—']);
  });

  it('accepts the Mesos spelling of flags', () => {
    const booleans = new Set(['insecure', 'root-submissions']);
    const words = [
      '--agent_ping_timeout=5secs',
      '--work_dir',
      '/a_b',
      '--root_submissions=false',
      '--insecure=true',
      '--cluster=a_b=c',
    ];
    expect(normalizeFlagSpelling([...words, '--', '--a_b'], booleans)).toEqual([
      '--agent-ping-timeout=5secs',
      '--work-dir',
      '/a_b',
      '--no-root-submissions',
      '--insecure',
      '--cluster=a_b=c',
      '--',
      '--a_b',
    ]);
    expect(normalizeFlagSpelling(['--insecure=maybe'], booleans)).toEqual(['--insecure=maybe']);
    const flags = ['web', '--dry_run=true', '--follow=false', '--no-header=1'];
    const names = new Set(['dry-run', 'follow', 'no-header']);
    expect(normalizeFlagSpelling(flags, names, { canNegate: false })).toEqual(['web', '--dry-run', '--no-header']);
  });

  it('ignores --json and --debug after --', () => {
    expect(wantsJson(['x', '--json'])).toBe(true);
    expect(wantsJson(['x', '-o', 'json'])).toBe(true);
    expect(wantsJson(['x', '--', '--json'])).toBe(false);
    expect(wantsDebug(['x', '--', '--debug'])).toBe(false);
  });

  it('takes the masters from the flag, then the environment, then the default', () => {
    expect(resolveMasterAddresses('a,b:1', { MESOCTL_MASTER: 'c' })).toEqual([
      { host: 'a', port: 5050 },
      { host: 'b', port: 1 },
    ]);
    expect(resolveMasterAddresses(undefined, { MESOCTL_MASTER: 'c' })).toEqual([{ host: 'c', port: 5050 }]);
    expect(resolveMasterAddresses(undefined, { MESOCTL_MASTER: '"c:1"\r' })).toEqual([{ host: 'c', port: 1 }]);
    expect(resolveMasterAddresses(undefined, { MESOCTL_MASTER: '' })).toEqual([{ host: '127.0.0.1', port: 5050 }]);
    expect(() => resolveMasterAddresses(undefined, { MESOCTL_MASTER: 'a b' })).toThrow('MESOCTL_MASTER');
    expect(parseTimeoutFlag('1.5s')).toBe(1500);
    expect(() => parseTimeoutFlag('5')).toThrow('--timeout');
  });
});

describe('failure reports', () => {
  const shown = (thrown: unknown, debug = false) => {
    const failure = toFailureReport(thrown);
    if (failure === undefined) throw new Error('no failure');
    return formatFailure(failure, { debug });
  };

  it('show the message, suggestions, error code and exit status', () => {
    const error = new MesoError('NO_MASTER', 'no master answers.', { suggestions: ['a', 'b'] });
    expect(shown(error)).toBe('Error: no master answers.\nTry: a   or   b    NO_MASTER 5\n');
    expect(shown(new MesoError('DISK', 'disk is full'))).toBe('Error: disk is full    DISK 1\n');
  });

  it('keep line breaks and replace control characters', () => {
    const error = new MesoError('REFUSED', 'one\ntwo \u001b[2J\u202e');
    expect(shown(error)).toBe('Error: one\ntwo ?[2J?    REFUSED 6\n');
  });

  it('use the exit status of a CommandFailure', () => {
    expect(toFailureReport(new CommandFailure('TASK_FAILED', 'x', 137))).toMatchObject({
      code: 'TASK_FAILED',
      exitStatus: 137,
    });
  });

  it('classify command-line errors as USAGE', () => {
    expect(toFailureReport(new Errors.CLIError('Nonexistent flag: --x'))).toMatchObject({
      code: 'USAGE',
      exitStatus: 2,
      message: 'nonexistent flag: --x',
    });
    expect(toFailureReport(new Errors.CLIError('Run help', { exit: 127 }))).toMatchObject({
      code: 'USAGE',
      exitStatus: 2,
    });
  });

  it('classify bugs as INTERNAL and show the stack only with --debug', () => {
    const error = new AssertionError('a bug');
    expect(shown(error)).toContain('INTERNAL 1');
    expect(shown(error)).not.toContain('command-line.test');
    expect(shown(error, true)).toContain('command-line.test');
  });

  it('are not created for a plain exit', () => {
    expect(toFailureReport(new Errors.ExitError(3))).toBeUndefined();
  });

  it('are one JSON object on one line', () => {
    const failure = toFailureReport(new MesoError('NO_FIT', 'too\nbig', { details: { n: 5n }, suggestions: ['less'] }));
    if (failure === undefined) throw new Error('no failure');
    const text = formatFailureJson(failure);
    expect(text.split('\n')).toHaveLength(2);
    expect(JSON.parse(text)).toEqual({
      error: { code: 'NO_FIT', message: 'too\nbig', details: { n: '5' }, try: ['less'], exit: 7 },
    });
  });
});

describe('output', () => {
  it('aligns the columns of a table', () => {
    expect(
      formatTable(
        ['NAME', 'STATE'],
        [
          ['a-long-name', ''],
          ['b', 'ok'],
        ],
      ),
    ).toEqual(['NAME         STATE', 'a-long-name  -', 'b            ok']);
  });

  it('formats log entries as human-readable lines', () => {
    const lines: string[] = [];
    const options = {
      level: 'info' as const,
      write: (text: string) => void lines.push(text),
      color: false,
      nowMs: () => 1_700_000_000_123,
    };
    const logger = createTerminalLogger(options).child({ agentId: 'S1' });
    logger.debug({}, 'hidden');
    logger.warn({ why: 'a b', n: 3, none: undefined }, 'agent is slow');
    expect(lines).toEqual(['22:13:20.123 WARN  agent is slow agentId=S1 why="a b" n=3\n']);
    createTerminalLogger({ ...options, color: true }).error({}, 'x');
    expect(lines[1]).toBe('\u001b[31m22:13:20.123 ERROR x\u001b[39m\n');
  });
});
