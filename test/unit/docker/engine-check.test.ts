/** The check result for a Docker daemon that the agent cannot reach. */
import { describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { checkDockerEngine } from '../../../src/runtime/docker/engine-check.js';

function engineThat(fails: string, code: string) {
  const cause = Object.assign(new Error(fails), { code });
  const fail = () =>
    Promise.reject(new MesoError('ENGINE_AWAY', `cannot reach the Docker daemon at /engine.sock: ${fails}`, { cause }));
  return { info: fail, version: fail };
}

describe('checkDockerEngine', () => {
  it.each([
    ['connection refused', 'ECONNREFUSED', /^start the Docker daemon/],
    ['permission denied', 'EACCES', /group of the socket/],
    ['any other wording', 'EACCES', /group of the socket/],
  ])('suggests a remedy for %s', async (reason, code, remedy) => {
    const found = expect.stringContaining(reason);
    expect(await checkDockerEngine(engineThat(reason, code))).toEqual({
      state: 'missing',
      found,
      remedy: expect.stringMatching(remedy),
    });
  });
});
