/** Parses fixed-offset time zones, most forms of which `Intl` does not accept. */

const OFFSET = /^(?:GMT|UTC?)?([+-])(\d\d?)(?::?([0-5]\d))?$/;
const MAX_OFFSET_MINUTES = 14 * 60;

/** Returns the minutes east of UTC for `GMT+2`, `UTC-03:30` or `+0200`. Undefined for anything else, including `Etc/GMT+2`, which lies west. */
export function parseUtcOffset(zone: string): number | undefined {
  const [, sign, hours, minutes = '0'] = OFFSET.exec(zone) ?? [];
  const offset = Number(hours) * 60 + Number(minutes);
  if (sign === undefined || offset > MAX_OFFSET_MINUTES) return undefined;
  return sign === '-' ? -offset : offset;
}
