import { assertPresent } from '../../../../src/base/assert.js';
import { JobSimulation } from '../../../sim/services/job-simulation.js';
import { startPort } from './fixture.js';

/** Starts a services port in front of the real core. Its virtual clock starts on Thursday, 1 January 2026. */
export async function startJobsPort(options?: Parameters<typeof startPort>[0]) {
  const world = new JobSimulation();
  const { address, ask, services } = await startPort(options);
  Object.defineProperty(services, 'jobs', { get: () => world.core.jobs });
  services.submitJobChange = async (change) => assertPresent(world.answerTo(change), 'the core answers');
  return { address, ask, world };
}
