/**
 * Human-readable daemon log: one line on stderr with the time, level, message and fields. If stderr is not a terminal,
 * daemons log JSON instead (`createLogger`).
 */

import { inspect } from 'node:util';
import { systemClock } from '../../../base/system/clock.js';
import { createLogger, type Logger, type LogLevel } from '../../../base/system/logger.js';
import { escapeControls } from '../../../base/text/sanitize.js';
import { getChalk, wantsColor } from '../../shared/output/color.js';

type Severity = Exclude<LogLevel, 'silent'>;

const RANK: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3, silent: 4 };
const STYLE = { debug: 'dim', warn: 'yellow', error: 'red' } as const;

export interface TerminalLoggerOptions {
  readonly level: LogLevel;
  readonly write: (text: string) => void;
  readonly color: boolean;
  readonly nowMs: () => number;
}

/** Returns a text logger if stderr is a terminal, and otherwise a JSON logger. */
export function createDaemonLogger(name: string, level: LogLevel): Logger {
  if (process.stderr.isTTY !== true) return createLogger({ name, level });
  return createTerminalLogger({
    level,
    write: (text) => process.stderr.write(text),
    color: wantsColor(process.stderr),
    nowMs: () => systemClock.now().unixMs,
  });
}

export function createTerminalLogger(options: TerminalLoggerOptions, bound: object = {}): Logger {
  const log = (severity: Severity) => (fields: object, message: string) => {
    if (RANK[severity] < RANK[logger.level ?? options.level]) return;
    options.write(formatLine(severity, { ...bound, ...fields }, message, options));
  };
  const logger: Logger = {
    level: options.level,
    debug: log('debug'),
    info: log('info'),
    warn: log('warn'),
    error: log('error'),
    child: (fields) => createTerminalLogger(options, { ...bound, ...fields }),
  };
  return logger;
}

function formatLine(
  severity: Severity,
  fields: object,
  message: string,
  { color, nowMs }: TerminalLoggerOptions,
): string {
  const time = new Date(nowMs()).toISOString().slice(11, 23);
  const details = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` ${name}=${formatField(value)}`)
    .join('');
  const line = escapeControls(`${time} ${severity.toUpperCase().padEnd(5)} ${message}${details}`);
  return color && severity !== 'info' ? `${getChalk()[STYLE[severity]](line)}\n` : `${line}\n`;
}

function formatField(value: unknown): string {
  if (typeof value === 'string') return /^[\w./:@()*+-]+$/.test(value) ? value : JSON.stringify(value);
  return typeof value === 'number' || typeof value === 'boolean'
    ? String(value)
    : inspect(value, { breakLength: Infinity });
}
