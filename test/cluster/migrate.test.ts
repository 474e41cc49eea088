/** `mesoctl migrate check` for a Mesos cluster with several masters. */
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { makeScratch, paste, startOld } from '../e2e/migrate-fixture.js';
import { freePorts } from '../harness/cluster.mjs';
import { cluster } from '../harness/old-mesos.js';
import { until } from '../harness/process.mjs';

const host = new CommandHost();
afterAll(host.stop);

it('migrate check prints one command per master, and the started masters form one cluster', async () => {
  const scratch = makeScratch();
  const mesos = await startOld(cluster('1.9.0', [], { agents: [], flags: { quorum: '2' } }));
  const others = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const masters = [mesos.master, ...others].join();
  const { status, stdout } = await host.run(['migrate', 'check', masters, '--json']);
  expect(status).toBe(0);
  const { commands } = JSON.parse(stdout);
  expect(commands).toHaveLength(3);
  await mesos.close();
  for (const [at, command] of commands.entries()) paste(command, join(scratch, `master-${at}`));
  const names = await until(
    'three masters are one cluster',
    async () => {
      const list = await host.run(['master', 'list', '--json'], { MESOCTL_MASTER: masters });
      const members: { name: string; state: string }[] = list.status === 0 ? JSON.parse(list.stdout) : [];
      return members.length === 3 && members.every(({ state }) => /leader|connected/i.test(state)) && members;
    },
    { pollMs: 200 },
  );
  expect(names.map(({ name }) => name).sort()).toEqual(['m1', 'm2', 'm3']);
});
