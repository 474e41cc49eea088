/** The native API reads logs from the agents of each release, which differ in their calls for that. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { mesoctl } from '../e2e/cli-process.js';
import { requestApi, startServicesCluster } from '../e2e/services-fixture.js';
import { RELEASES } from './released.js';
import { buildBeforeAll, STEP_OPTIONS } from './rolling-upgrade.js';

describe.each(RELEASES)('an agent of $version', (release) => {
  const released = buildBeforeAll(release);

  test('serves a log by offset, or refuses a rotated one', STEP_OPTIONS, async () => {
    const cluster = await startServicesCluster({ agents: 0 });
    onTestFinished(() => cluster.stop());
    await cluster.addAgent({ binPath: released().binPath, args: ['--max-log-size', '64KB'] });
    const [api = ''] = cluster.apis;
    const readLog = async (cmd: string) => {
      const document = { kind: 'job', cmd };
      const { name } = await (await requestApi(api, '/mesoctl/v2/runs', { document })).json();
      const { tasks } = await (await fetch(`${api}/mesoctl/v2/runs/${name}?wait=60s`)).json();
      return fetch(`${api}/mesoctl/v2/logs/${tasks[0].id}?offset=2`);
    };
    const short = await readLog('seq 3');
    expect([await short.text(), short.headers.get('mesoctl-end')]).toEqual(['2\n3\n', 'true']);
    const [job = ''] = (short.url.split('/').at(-1) ?? '').split(/\.\d{8}T/);
    expect(await mesoctl(['job', 'logs', job, '--since', '1h', '--master', cluster.master.address])).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/^\S+ \| 1\n\S+ \| 2\n\S+ \| 3\n$/),
      stderr: release.hasTeams
        ? ''
        : expect.stringMatching(/runs an older (release|version).*showing the whole stdout/s),
    });
    const rotated = await readLog('seq 30000');
    const expected = release.hasSecrets ? [200, /^2\n3\n.*\n30000\n$/s] : [409, /Upgrade the agent/];
    expect([rotated.status, await rotated.text()]).toEqual([expected[0], expect.stringMatching(expected[1] as RegExp)]);
  });
});
