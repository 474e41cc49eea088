/**
 * Only the long form of the tier plants faults. This test checks that their insertion points still exist in the source.
 */
import { expect, it } from 'vitest';
import { projectRoot } from '../harness/process.mjs';
import { FAULTS, plant } from './planted-faults.js';

it.each(FAULTS)('the insertion point of the planted fault $name exists', (fault) => {
  expect(plant(fault, projectRoot)).toContain(fault.statement);
});
