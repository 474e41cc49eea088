import { expect, it } from 'vitest';
import { REPORTED } from './reported.js';
import { play } from './session.js';

it.for(Object.entries(REPORTED))('has no outage in the reported case %s', { timeout: 120_000 }, ([, scenario]) => {
  const { checks, message } = play(scenario);
  expect(message).toBeUndefined();
  expect(checks).not.toEqual({});
});
