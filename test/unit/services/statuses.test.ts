// Tests which status updates terminate an instance and which are handled by `unreachableStrategy`.
import { expect, test } from 'vitest';
import { classifyTaskStatus } from '../../../src/services/core/model/statuses.js';

test.each([
  ['TASK_UNREACHABLE', 'REASON_AGENT_REMOVED', 'unreachable'],
  ['TASK_LOST', 'REASON_AGENT_DISCONNECTED', 'unreachable'],
  // The agent has unregistered. An app whose strategy is `disabled` would otherwise never get a new instance.
  ['TASK_LOST', 'REASON_AGENT_REMOVED', 'ended'],
] as const)('classifies %s with %s as %s', (state, reason, meaning) => {
  expect(classifyTaskStatus({ state, reason })).toBe(meaning);
});
