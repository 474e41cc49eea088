/** Converts Docker's signal names to Linux signal numbers. Pure. */
import { constants } from 'node:os';
import { SIGRTMIN } from '../../base/signals.js';

const SIGRTMAX = 64;

/** Accepts forms such as `15`, `TERM`, `SIGTERM` and `SIGRTMIN+3`. Returns undefined for an unknown signal. */
export function signalNumberOf(signal: number | string): number | undefined {
  const text = String(signal).toUpperCase();
  if (/^\d+$/.test(text)) return Number(text);
  const name = text.startsWith('SIG') ? text : `SIG${text}`;
  const [, end, distance = '0'] = /^SIGRT(MIN|MAX)(?:[+-](\d+))?$/.exec(name) ?? [];
  if (end !== undefined) return end === 'MIN' ? SIGRTMIN + Number(distance) : SIGRTMAX - Number(distance);
  return Object.entries(constants.signals).find(([known]) => known === name)?.[1];
}
