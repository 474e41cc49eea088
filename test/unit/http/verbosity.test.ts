// A requested verbosity changes the logger's level for the requested duration.
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createLogger, type Logger } from '../../../src/base/system/logger.js';
import { createTerminalLogger } from '../../../src/cli/cluster/daemon/terminal-logger.js';
import { LogVerbosityController } from '../../../src/daemon/http/verbosity.js';

const dir = mkdtempSync(join(tmpdir(), 'mesoctl-verbosity-'));
beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());
afterAll(() => rmSync(dir, { recursive: true }));

it.each<[string, () => { readonly logger: Logger; readonly text: () => string }]>([
  [
    'with JSON output',
    () => {
      const path = join(dir, 'log');
      const logger = createLogger({ name: 'test', level: 'warn', fd: openSync(path, 'w') });
      return { logger, text: () => readFileSync(path, 'utf8') };
    },
  ],
  [
    'with text output',
    () => {
      let text = '';
      const write = (line: string) => {
        text += line;
      };
      return {
        logger: createTerminalLogger({ level: 'warn', write, color: false, nowMs: () => 0 }),
        text: () => text,
      };
    },
  ],
])('a logger %s writes debug messages until the raised verbosity expires', (_whom, create) => {
  const { logger, text } = create();
  const verbosity = new LogVerbosityController(logger, 'warn');
  const said = (word: string) => {
    logger.debug({}, word);
    return text().includes(word);
  };
  expect([verbosity.level, said('before')]).toEqual([0, false]);
  verbosity.set(1, 1_000);
  vi.advanceTimersByTime(900);
  // The later request replaces the earlier one.
  verbosity.set(3, 1_000);
  vi.advanceTimersByTime(900);
  expect([verbosity.level, said('during')]).toEqual([3, true]);
  vi.advanceTimersByTime(100);
  expect([verbosity.level, said('after')]).toEqual([0, false]);
});
