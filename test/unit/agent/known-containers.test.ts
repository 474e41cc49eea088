/**
 * Runs task validation on the containers that Marathon, Chronos, Aurora, Spark and Singularity request
 * (test/e2e/frameworks).
 */
import { describe, expect, it } from 'vitest';
import { checkTaskSupport, findTaskRefusal } from '../../../src/cli/tools/migrate/task-support.js';
import { validateContainerInfo } from '../../../src/wire/validation/container.js';
import * as aurora from '../../e2e/frameworks/aurora.js';
import * as chronos from '../../e2e/frameworks/chronos.js';
import * as marathon from '../../e2e/frameworks/marathon.js';
import * as singularity from '../../e2e/frameworks/singularity.js';
import * as spark from '../../e2e/frameworks/spark.js';

describe.each(Object.entries({ aurora, chronos, marathon, singularity, spark }))(
  'containers of %s',
  (_, { CONTAINERS }) => {
    it.each(Object.entries(CONTAINERS))('%s: is accepted with the default isolators', (__, container) => {
      expect(validateContainerInfo(container)).toBeUndefined();
      expect(checkTaskSupport({ container })).toEqual({ isolators: [], needsEngine: container.type === 'DOCKER' });
    });
  },
);

it.each(Object.entries(aurora.CONTAINERS))('accepts the container on a Thermos executor: %s', (_, container) => {
  const refusal = findTaskRefusal({
    name: 't',
    task_id: { value: 't' },
    agent_id: { value: 'A' },
    resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }],
    executor: { executor_id: { value: 'e' }, command: { value: 'thermos' }, container },
  });
  expect(refusal).toBeUndefined();
});
