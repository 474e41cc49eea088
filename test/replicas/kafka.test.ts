/** Three members of Kafka survive a power cut with the same keys as a database. Their JVMs are too expensive for CI. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { isLong } from '../harness/long.js';
import { javaLayers, KAFKA_JARS } from './install-kafka.js';
import { ReplicaSite } from './site.js';

const APP = 'queue/kafka';
const TIMEOUT_MS = 1_200_000;

async function deploy(site: ReplicaSite): Promise<void> {
  const folder = site.copy('test/replicas/kafka');
  const lib = join(folder, 'lib');
  cpSync(KAFKA_JARS, lib, { recursive: true });
  await execa('/usr/lib/jvm/default-java/bin/javac', ['-cp', `${lib}/*`, '-d', lib, join(folder, 'Client.java')]);
  await site.addLayeredImage('localhost/java', javaLayers());
  await site.must('project deploy -f', join(folder, 'queue.yaml'));
  await site.deployApp(folder, {
    name: 'writer',
    build: '.',
    args: ['java', 'Client', 'write'],
    mem: '768M',
    role: 'marathon',
    scope: 'writer',
    reaches: ['queue'],
    ...site.clientKeys,
  });
}

test("writes resume after a power cut of the partition's leader and the leading master, and none is lost", {
  timeout: TIMEOUT_MS,
}, async ({ annotate, skip }) => {
  skip(!isLong, 'only the long form runs Kafka');
  const site = new ReplicaSite();
  onTestFinished(() => site.stop(), TIMEOUT_MS);
  await site.start();
  await deploy(site);
  const record = site.record('kafka');
  const client = async (verb: string) =>
    (await site.must(`app exec writer -- java Client ${verb}`)).trim().split('\n').map(Number);
  await record.progress();

  const [leader] = await client('leader');
  const before = assertPresent(
    (await site.members(APP)).find(({ index }) => index === leader),
    `broker ${leader} is a member`,
  );
  const machine = assertPresent(before.machine, 'the member has a machine');
  await site.lead(machine);
  const sinceMs = Date.now();
  await site.cutPower(machine);
  await record.progress();
  await annotate(`writes paused for ${record.longestPauseMs(sinceMs)} ms`);

  await site.boot(machine);
  await site.cluster.until('the broker is in sync again, with its index', async () =>
    (await site.members(APP)).some(
      (member) => member.index === leader && member.taskId !== before.taskId && member.isReady,
    ),
  );
  await record.progress();
  expect(await record.missing(() => client('read'))).toEqual([]);
});
