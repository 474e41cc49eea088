/**
 * A load balancer sends requests to an app while the app is updated and its scheduler, a master and an agent are killed.
 */
import { afterAll, beforeAll } from 'vitest';
import { isLong } from '../harness/long.js';
import { createSteps } from '../harness/steps.js';
import { RollingUpdate } from './rolling-update.js';

const UPDATES = isLong ? 20 : 1;
const TIMEOUT_MS = 10 * 60_000;

const app = new RollingUpdate();

beforeAll(() => app.start(), TIMEOUT_MS);

afterAll(() => app.stop());

const step = createSteps();

for (let update = 1; update <= UPDATES; update++)
  step(
    `fails no request during a rolling update while the scheduler, a master and an agent are killed${isLong ? ` (update ${update})` : ''}`,
    async () => `${await app.update()} requests`,
    { timeout: TIMEOUT_MS },
  );
