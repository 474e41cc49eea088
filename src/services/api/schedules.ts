/**
 * Validates schedules and computes their due times. This file loads croner.
 */

export { keepsAmbiguousDayFields } from '../spec/schedule/cron-dialect.js';
export { nextDue, validateSchedule } from '../spec/schedule/next-due.js';
