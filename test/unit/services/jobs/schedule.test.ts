import { describe, expect, it } from 'vitest';
import { listElapsedDueTimes } from '../../../../src/services/jobs/due-times.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import { readSchedules } from '../../../../src/services/spec/schedule/read-schedules.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';
import { jobSpec, schedule } from '../../../sim/services/job-simulation.js';

/** Returns the due times of one day in UTC, such as "01:00 02:00". */
function dayOf(cron: string, timezone: string, day: string): string {
  const when = { cron, timezone };
  const end = Date.parse(`${day}T24:00:00Z`);
  const times: string[] = [];
  let at = nextDue(when, Date.parse(`${day}T00:00:00Z`) - 1);
  for (; at !== undefined && at < end; at = nextDue(when, at)) times.push(new Date(at).toISOString().slice(11, 16));
  return times.join(' ');
}

describe('schedules across daylight saving changes', () => {
  it.each([
    ['30 2 * * *', 'Europe/Berlin', '2026-03-29', '01:00'],
    ['30 2 * * *', 'Europe/Berlin', '2026-10-25', '00:30'],
    ['0 2,4 * * *', 'Europe/Berlin', '2026-03-29', '01:00 02:00'],
    ['30 1,3 * * *', 'America/New_York', '2026-11-01', '05:30 08:30'],
    [
      '30 */2 * * *',
      'Europe/Berlin',
      '2026-03-29',
      '02:30 04:30 06:30 08:30 10:30 12:30 14:30 16:30 18:30 20:30 22:30',
    ],
    ['0 1-3 * * *', 'Europe/Berlin', '2026-10-25', '00:00 01:00 02:00'],
  ])('%s in %s on %s is due at %s UTC', (cron, timezone, day, expected) => {
    expect(dayOf(cron, timezone, day)).toBe(expected);
  });
});

describe('schedule parsing', () => {
  const now = Date.UTC(2026, 0, 1, 12);
  const read = (cron: string, timezone = 'UTC') => {
    const schedules = readSchedules([schedule(cron, { timezone })], now);
    return isSpecErrors(schedules) ? schedules.errors[0]?.why : schedules[0]?.cron;
  };

  it.each([
    ['R/2026-01-01T02:05:00Z/P1D', '5 2 * * *'],
    ['R/2026-01-01T02:05:00Z/PT1H', '5 * * * *'],
    ['R/2026-01-01T02:05Z/PT6H', '5 2,8,14,20 * * *'],
    ['R/2026-01-01T02:05:00Z/PT20M', '5,25,45 * * * *'],
    ['R/2026-01-02T02:05:00Z/P1W', '5 2 * * 5'],
    ['R/2026-01-02T02:05:00Z/P7D', '5 2 * * 5'],
    ['R/2026-01-15T02:05:00Z/P1M', '5 2 15 * *'],
    ['0 2 * * MON-FRI', '0 2 * * MON-FRI'],
  ])('reads %s as the cron pattern %s', (written, expected) => {
    expect(read(written)).toBe(expected);
  });

  it.each([
    ['R5/2026-01-01T02:00:00Z/P1D', /limited number of repetitions/],
    ['R/2026-01-01T02:00:00Z/P2D', /no equivalent cron pattern/],
    ['R/2026-01-01T02:00:00Z/PT7H', /no equivalent cron pattern/],
    ['R/2026-02-01T02:00:00Z/P1D', /more than one period in the future/],
    ['R//P1D', /write R\/2026/],
    ['0 0 31 2 *', /matches no future time/],
    ['61 0 * * *', /minute field "61"/],
    ['* * * * * *', /write minute, hour/],
    ['', /write minute, hour/],
  ])('rejects "%s"', (written, why) => {
    expect(read(written)).toMatch(why);
  });

  it('rejects an unknown time zone, and one that conflicts with a UTC interval', () => {
    expect(read('0 0 * * *', 'Mars/X')).toMatch(/unknown time zone "Mars\/X"/);
    expect(read('R/2026-01-01T02:00:00Z/P1D', 'Europe/Berlin')).toMatch(/set the time zone to UTC/);
    expect(read('R/2026-01-01T02:00:00/P1D', 'Europe/Berlin')).toBe('0 2 * * *');
  });
});

describe('missed due times', () => {
  it('are listed oldest first without iterating over the whole outage', () => {
    let asked = 0;
    const counting = (...args: Parameters<typeof nextDue>) => {
      asked++;
      return nextDue(...args);
    };
    const first = Date.UTC(2026, 0, 1);
    const now = Date.UTC(2026, 2, 1, 0, 0, 30);
    const { next, times } = listElapsedDueTimes(jobSpec([schedule('* * * * *')]), first, now, counting);
    expect(times.at(-1)).toMatchObject({ at: Date.UTC(2026, 2, 1), isMissed: false });
    expect(times.filter(({ isMissed }) => isMissed)).toHaveLength(20);
    expect([next, asked < 100]).toEqual([Date.UTC(2026, 2, 1, 0, 1), true]);
  });
});
