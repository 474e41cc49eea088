/** The names of tasks that a released agent started, after that agent's upgrade. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { CommandHost } from '../../e2e/cli-process.js';
import { startCluster } from '../../harness/cluster.mjs';
import { FakeHost } from '../../harness/fake-host.js';
import { until } from '../../harness/process.mjs';
import { BUILD_TIMEOUT_MS, checkOutRelease, RELEASES } from '../../upgrade/released.js';

describe.each(RELEASES.filter(({ hasServices }) => hasServices))('a bridge task of $version', (release) => {
  it('resolves its own role after the upgrade, and no other', { timeout: BUILD_TIMEOUT_MS }, async () => {
    const { binPath } = await checkOutRelease(release);
    const host = await FakeHost.open();
    const { launcher } = host;
    const commands = new CommandHost({ node: [...launcher, process.execPath] });
    const cluster = await startCluster({ agents: 0, master: { launcher, args: ['--allocation-interval', '100ms'] } });
    onTestFinished(async () => {
      await commands.stop();
      await cluster.stop();
      await host.close();
    });
    const agent = await cluster.addAgent({ launcher, binPath, resources: 'cpus:8;mem:4096' });
    const task = async (verb: string, ...args: readonly string[]) => {
      const { status, stderr, stdout } = await commands.run([
        'task',
        verb,
        '--master',
        cluster.master.address,
        ...args,
      ]);
      expect(status, stderr).toBe(0);
      return stdout.trim();
    };
    const launch = (role: string, name: string) =>
      task(
        'launch',
        '-d',
        '--role',
        role,
        '--network',
        'bridge',
        '--hostname',
        `${name}.example`,
        '--',
        'sleep',
        '600',
      );
    const namesIn = async (id: string) =>
      (await task('exec', id, '--', 'getent', 'hosts')).match(/\S+(?=\.example)/g)?.sort();

    const [oldOfA, oldOfB] = await Promise.all([launch('a', 'a-old'), launch('b', 'b-old')]);
    expect(await namesIn(oldOfA)).toEqual(release.hasTeams ? ['a-old'] : ['a-old', 'b-old']);
    await agent.stop();
    agent.binPath = cluster.master.binPath;
    await agent.restart();
    await until('the agent has reregistered', () => agent.log().includes('reregistered'));

    const [newOfA] = await Promise.all([launch('a', 'a-new'), launch('c', 'c-new')]);
    expect(await namesIn(newOfA)).toEqual(['a-new', 'a-old']);
    // 0.2.0+3091195 has mounted one file for all roles, which serves role b until its last task of that version ends.
    const ofB = release.commit === '30911955' ? ['b-old'] : [];
    expect(await namesIn(oldOfA)).toEqual(['a-new', 'a-old', ...ofB]);
    await task('kill', oldOfB);
    expect(await namesIn(oldOfA)).toEqual(['a-new', 'a-old']);
  });
});
