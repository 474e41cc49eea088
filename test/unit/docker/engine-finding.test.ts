/** What is said of an engine that an agent cannot use. */
import { describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { checkDockerEngine } from '../../../src/runtime/docker/engine-check.js';

function engineThat(fails: string) {
  const fail = () => Promise.reject(new MesoError('ENGINE_AWAY', `no Docker engine answers at /engine.sock: ${fails}`));
  return { info: fail, version: fail };
}

describe('an engine that does not answer', () => {
  it.each([
    ['connection refused', /^start the engine/],
    ['permission denied', /group of the socket/],
  ])('%s', async (reason, remedy) => {
    const found = expect.stringContaining(reason);
    expect(await checkDockerEngine(engineThat(reason))).toEqual({
      state: 'missing',
      found,
      remedy: expect.stringMatching(remedy),
    });
  });
});
