/** Control and bidirectional characters that other people wrote never reach a terminal. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { MesoError } from '../../../src/base/error.js';
import { createTerminalLogger } from '../../../src/cli/cluster/daemon/terminal-logger.js';
import { formatFailure, formatFailureJson, toFailureReport } from '../../../src/cli/shared/errors/failure.js';
import { openConsole } from '../../../src/cli/shared/output/console.js';
import { formatJsonOrYaml } from '../../../src/cli/shared/output/output-format.js';
import { colorText, mapTextKeepingColorCodes } from '../../../src/cli/shared/output/severity-color.js';

const HOSTILE = 'a\u009b2J\u202eb\u001b]0;x\u0007\r';
const PRINTABLE = /^[ -~\n]+$/;
const DOCUMENT = { labels: { [HOSTILE]: HOSTILE, plain: 'a\u202eb', block: 'a\n\u202eb\n' } };

function consoleOn(isTTY: boolean) {
  const written: unknown[] = [];
  const write = (data: unknown, done?: () => void) => {
    written.push(data);
    done?.();
  };
  const stream = { isTTY, write, columns: 0, rows: 0 };
  const streams = { stdin: stream, stdout: stream, stderr: stream } as unknown as NodeJS.Process;
  return { console: openConsole({}, streams), written };
}

test.each(['json', 'yaml'] as const)('%s on a terminal is escaped, and parses to the same value', async (format) => {
  const { console, written } = consoleOn(true);
  await console.print(await formatJsonOrYaml(format, DOCUMENT));
  expect(written[0]).toMatch(PRINTABLE);
  expect(parse(String(written[0]))).toEqual(DOCUMENT);
});

test('messages, prompts, errors and log lines are escaped', () => {
  const { console, written } = consoleOn(true);
  console.printMessage(HOSTILE);
  console.writeStderr(HOSTILE);
  const failure = toFailureReport(new MesoError('REFUSED', HOSTILE, { suggestions: [HOSTILE] }));
  written.push(failure && formatFailure(failure, { debug: false }), failure && formatFailureJson(failure));
  const write = (text: string) => void written.push(text);
  createTerminalLogger({ level: 'info', write, color: false, nowMs: () => 0 }).info({ id: HOSTILE }, HOSTILE);
  expect(written).toEqual(Array.from({ length: 5 }, () => expect.stringMatching(PRINTABLE)));
});

test('data for a pipe, and the colours of mesoctl itself, stay as they are', async () => {
  const { console, written } = consoleOn(false);
  await console.print(HOSTILE);
  expect(written).toEqual([HOSTILE]);
  expect(mapTextKeepingColorCodes(colorText('a', 'bad', true), (part) => part.toUpperCase())).toBe(
    colorText('A', 'bad', true),
  );
});

test('a terminal that reports no size gets the default size', () => {
  expect(consoleOn(true).console).toMatchObject({ columns: 80, rows: 24 });
});
