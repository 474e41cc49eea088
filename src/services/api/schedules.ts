/**
 * Validates schedules and computes their due times. This file loads croner.
 */

export { keepsAmbiguousDayFields } from '../spec/schedule/cron-dialect.js';
export { maxLatenessMs, nextJobDueTime } from '../spec/schedule/job-due-time.js';
export { nextDue, validateSchedule } from '../spec/schedule/next-due.js';
export { readSchedules } from '../spec/schedule/read-schedules.js';
