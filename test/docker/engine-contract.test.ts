/** Runs the contracts that the fake engine fulfils (test/contract/docker) against a real Docker Engine. */
import { afterAll, beforeAll, describe } from 'vitest';
import { describeEngine, type EngineUnderTest } from '../contract/docker/engine.js';
import { startDocker } from '../contract/docker/engines.js';
import { describeStreams } from '../contract/docker/streams.js';

let engine: EngineUnderTest;
beforeAll(async () => {
  engine = await startDocker();
});
afterAll(() => engine?.close());

/** Both contracts share one Docker Engine, which only this file closes. */
const sharedEngine = async (): Promise<EngineUnderTest> => ({ ...engine, close: async () => undefined });

describe('a real Docker Engine', () => describeEngine(sharedEngine));
describe('streams of a real Docker Engine', () => describeStreams(sharedEngine));
