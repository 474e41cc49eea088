/** Suites that only the long form runs. */
import { describe, test } from 'vitest';
import { isLong } from '../harness/long.js';
import { TIMEOUT } from './postgres-shop.js';

/** Declares the suite in the long form. Otherwise it declares one skipped test with that reason, and no hooks. */
export function describeLong(title: string, body: () => void): void {
  if (isLong) describe(title, TIMEOUT, body);
  else test(title, ({ skip }) => skip('only in the long form'));
}
