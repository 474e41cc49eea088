import { describe, expect, test } from 'vitest';
import { loadAgentConfig, loadMasterConfig } from '../../../src/daemon/config/load-config.js';
import { allowedHostHeaderNames } from '../../../src/daemon/lifecycle/own-address.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';

describe('host guard', () => {
  const guard = createHostGuard(['Master-1.example.org', 'box']);
  test.each([
    '127.0.0.1',
    '127.0.0.1:5050',
    '10.1.2.3:80',
    '[::1]',
    '[::1]:5050',
    'localhost',
    'LOCALHOST:5050',
    'localhost.:5050',
    'master-1.example.org:5050',
    'BOX',
    'leader.mesos:5050',
    'Marathon.Mesos.:8080',
    'master12.mesos',
    'slave.mesos:5051',
    'master.mesoctl.internal:5050',
    'Agent.Mesoctl.Internal.',
    'mesoctl.internal',
  ])('allows %s', (header) => {
    expect(guard.allows(header)).toBe(true);
  });

  test.each([
    'evil.example',
    'master.mesoctl.internal.evil.example',
    'notmesoctl.internal',
    'evil.example:5050',
    'localhost.evil.example',
    '127.0.0.1.evil.example',
    'notbox',
    'leader.mesos.evil.example',
    'notmesos',
    'box:port',
    '[evil.example]',
    '',
    'a b',
    'box:1:2',
  ])('refuses %j', (header) => {
    expect(guard.allows(header)).toBe(false);
  });

  test("allows the daemon's hostname and the names in --allowed-hosts", () => {
    const flags = { 'allowed-hosts': 'mesos.example, www.example', hostname: 'm1' };
    for (const { config } of [
      loadMasterConfig({ flags, env: {} }),
      loadAgentConfig({ flags: { ...flags, master: 'm1' }, env: {} }),
    ]) {
      const own = createHostGuard(allowedHostHeaderNames(config));
      expect(['m1:5050', 'mesos.example', 'www.example:443', 'other.example'].map((name) => own.allows(name))).toEqual([
        true,
        true,
        true,
        false,
      ]);
    }
  });

  test('allows a request without a Host header, as in HTTP/1.0', () => {
    expect(guard.allows(undefined)).toBe(true);
  });
});
