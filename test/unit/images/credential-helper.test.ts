/** When Docker credential helpers are run, and how their output is read. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { queryCredentialHelper } from '../../../src/runtime/provision/registry/credential-helper.js';

const { signal } = new AbortController();
const STORE = '{"credsStore": "test"}';
const HELPERS = '{"credHelpers": {"registry.lan": "test"}, "credsStore": "other"}';
const LOGIN = '{"auths": {"registry.lan": {"username": "a", "password": "b"}}}';
let bin: string;

beforeEach(() => {
  bin = mkdtempSync(join(tmpdir(), 'mesoctl-helper-'));
  vi.stubEnv('PATH', bin);
  install(`read -r server; printf '{"Username": "%s", "Secret": "%s"}' "$1" "$server"`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(bin, { recursive: true });
});

function install(script: string): void {
  writeFileSync(join(bin, 'docker-credential-test'), `#!/bin/sh\n: > ${bin}/ran\n${script}\n`, { mode: 0o755 });
}

const query = (sources = {}, name = 'registry.lan') =>
  queryCredentialHelper(
    { taskConfigs: [], agentConfig: STORE, runsHelpers: true, ...sources },
    { name, repository: 'web' },
    signal,
  );

test('prefers credHelpers to credsStore, and passes the server address as Docker does', async () => {
  expect(await query({ agentConfig: HELPERS })).toEqual({ basic: 'get:registry.lan' });
  expect(await query({}, 'registry-1.docker.io')).toEqual({ basic: 'get:https://index.docker.io/v1/' });
});

test("gives a helper the agent's environment without the agent's settings", async () => {
  vi.stubEnv('AWS_PROFILE', 'pull');
  vi.stubEnv('MESOS_TOKEN', 'join');
  install(`printf '{"Username": "%s", "Secret": "%s"}' "$AWS_PROFILE" "\${MESOS_TOKEN-unset}"`);
  expect(await query()).toEqual({ basic: 'pull:unset' });
});

test.each([
  ['without the flag', { runsHelpers: false }, 'registry.lan'],
  ['that a task names', { taskConfigs: [HELPERS, STORE], agentConfig: '{}' }, 'registry.lan'],
  ['when the task has credentials', { taskConfigs: [LOGIN] }, 'registry.lan'],
  ['for an unlisted registry without TLS', {}, 'registry.lan:80'],
])('runs no helper %s', async (_when, sources, name) => {
  expect(await query(sources, name)).toBeUndefined();
  expect(existsSync(join(bin, 'ran'))).toBe(false);
});

test.each([
  [`echo '{"Username": "<token>", "Secret": "s"}'`, { identityToken: 's' }],
  ['echo credentials not found in native keychain; exit 1', {}],
  ['echo no role; exit 3', { helperError: 'docker-credential-test failed with status 3: no role' }],
  [`echo '{"Secret": "s"}'; exit 1`, { helperError: expect.not.stringContaining('Secret') }],
  ['echo password', { helperError: 'docker-credential-test printed no JSON object with a Secret' }],
])('reads the result of a helper that runs: %s', async (script, expected) => {
  install(script);
  expect(await query()).toEqual(expected);
});

test("falls back to the agent's auths when the helper is not installed", async () => {
  const agentConfig = JSON.stringify({ ...JSON.parse(LOGIN), credsStore: 'missing' });
  expect(await query({ agentConfig })).toEqual({
    basic: 'a:b',
    helperError: expect.stringContaining('cannot run docker-credential-missing'),
  });
});
