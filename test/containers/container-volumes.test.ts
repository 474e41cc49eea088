/** Task volumes and secrets on a real agent: what the task sees, and what APIs and logs reveal. */

import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SecretDirectory } from '../../src/runtime/state/secret-directory.js';
import { fileModesLabels } from '../../src/wire/file-modes.js';
import { agentOf, callAgent, Framework, startAgentCluster, Task } from '../e2e/agent-fixture.js';
import { mesoctl } from '../e2e/cli-process.js';
import { get, postJson, scalars } from '../harness/api.mjs';
import type { Cluster } from '../harness/cluster.mjs';
import { commandTask, FakeDriver } from '../harness/fake-driver.js';
import { until } from '../harness/process.mjs';
import {
  commandWithSecrets,
  filesContaining,
  secretReference,
  secretVolume,
  setSecret,
} from '../harness/secret-messages.js';

describe('task volumes', () => {
  let cluster: Cluster;
  let data: string;
  beforeAll(async () => {
    cluster = await startAgentCluster();
    data = mkdtempSync(join(cluster.scratchDir, 'data-'));
    writeFileSync(join(data, 'file'), 'of the machine\n');
  });
  afterAll(async () => {
    await cluster?.stop();
    rmSync(data, { recursive: true, force: true });
  });

  it('can be requested with task launch --volume', async () => {
    const launch = (...args: readonly string[]) =>
      mesoctl(['task', 'launch', '--master', cluster.master.address, ...args, '--', 'cat data/file; touch data/new']);
    const { stderr, stdout } = await launch('--volume', `${data}:data:ro`);
    expect([stdout, stderr]).toEqual(['of the machine\n', expect.stringContaining('Read-only file system')]);
    expect((await launch('-v', 'orders:data')).stderr).toContain('--volume-driver');
  });

  it('expose host files and secrets to the task, and keep the secrets out of APIs and logs', async () => {
    const framework = await Framework.subscribe(cluster);
    const secret = { type: 'VALUE', value: { data: Buffer.from('xyzzy').toString('base64') } };
    const environment = { variables: [{ name: 'TOKEN', type: 'SECRET', secret }] };
    const volumes = [
      { container_path: 'data', mode: 'RO', host_path: data },
      { container_path: 'key', mode: 'RO', source: { type: 'SECRET', secret } },
    ];
    const value = 'cat data/file; [ "$TOKEN" = "$(cat key)" ] && echo same; echo ready; sleep 1000';
    const task = await framework.start({ value, environment }, { info: { container: { type: 'MESOS', volumes } } });
    await task.prints('ready');
    expect(task.stdout).toBe('of the machine\nsame\nready\n');
    const agent = agentOf(cluster);
    const told = [
      (await postJson(`${cluster.master.url}/api/v1`, { type: 'GET_STATE' })).text,
      (await callAgent(agent, { type: 'GET_STATE' })).text,
      (await callAgent(agent, { type: 'GET_CONTAINERS' })).text,
      ...(await Promise.all([cluster.master, agent].map(async ({ url }) => (await get(`${url}/state`)).text))),
      cluster.logs(),
    ];
    expect(told[0]).toContain('"SECRET"');
    for (const text of told) expect(text).not.toMatch(new RegExp(`xyzzy|${secret.value.data}`));
    const container_id = { value: 'job' };
    const command = { value: 'cat data/file key; echo $TOKEN', environment };
    const launch_container = { container_id, command, container: { type: 'MESOS', volumes } };
    expect(await callAgent(agent, { type: 'LAUNCH_CONTAINER', launch_container })).toMatchObject({ status: 200 });
    await callAgent(agent, { type: 'WAIT_CONTAINER', wait_container: { container_id } });
    const printed = readFileSync(join(agent.workDir, 'containers/job/stdout'), 'utf8');
    expect(printed).toBe('of the machine\nxyzzyxyzzy\n');
    await task.kill();
    await task.ended();
    await framework.tearDown();
    expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(data);
  });

  describe('with secret references', () => {
    const PASSWORD = 'plugh-plover';
    const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    const PW = secretReference('shop/db');
    const HAS_PASSWORD = `[ \${#PW} = ${PASSWORD.length} ]`;
    const hasValues = () =>
      existsSync(new SecretDirectory(realpathSync(join(agentOf(cluster).workDir, 'runtime')), 'secret-values').path);

    beforeAll(async () => {
      const { url } = cluster.master;
      await setSecret(url, 'shop/db', PASSWORD);
      await setSecret(url, 'bytes', ALL_BYTES);
      await setSecret(url, 'json', '{"user": "ann"}');
      await setSecret(url, 'foreign', 'x', ['db']);
    });

    async function subscribe(): Promise<Framework> {
      const framework = await Framework.subscribe(cluster, { user: 'nobody' });
      onTestFinished(async () => void (await framework.tearDown()));
      return framework;
    }

    it('keep values for checks and exec across an agent crash, only in memory and only while the task runs', async () => {
      const framework = await subscribe();
      const agent = agentOf(cluster);
      const check = commandWithSecrets(`[ -e go ] && ${HAS_PASSWORD} && [ $NAME = ann ]`, {
        NAME: secretReference('json', 'user'),
      });
      const info = {
        container: {
          type: 'MESOS',
          volumes: [secretVolume('conf/pw', PW), secretVolume('bytes', secretReference('/bytes@1'))],
        },
        labels: { labels: fileModesLabels(new Map([['bytes', 0o440]])) },
        health_check: {
          type: 'COMMAND',
          command: check,
          delay_seconds: 0,
          interval_seconds: 0.5,
          grace_period_seconds: 600,
        },
      };
      const script = `${HAS_PASSWORD} && stat -c '%a %U' conf/pw bytes; base64 -w0 bytes; echo ' ready'; sleep 1000`;
      const task = await framework.start(commandWithSecrets(script, { PW }), { info });
      await task.reaches('TASK_RUNNING');
      await task.prints('ready');
      expect(task.stdout).toBe(`400 nobody\n440 nobody\n${ALL_BYTES.toString('base64')} ready\n`);

      await agent.kill();
      await agent.restart();
      writeFileSync(join(task.sandbox, 'go'), '');
      await until('the check succeeds', async () => {
        await framework.acknowledgeAll();
        return task.statuses().some(({ healthy }) => healthy);
      });
      const exec = await mesoctl([
        'task',
        'exec',
        '--master',
        cluster.master.address,
        task.id,
        '--',
        'echo $PW; cat conf/pw',
      ]);
      expect(exec.stdout, exec.stderr).toBe(`${PASSWORD}\n${PASSWORD}`);

      expect(await get(`${agent.url}/files/download?path=${task.sandbox}/conf/pw`)).toMatchObject({
        status: 200,
        text: '',
      });
      for (const { url } of [cluster.master, agent])
        for (const { text } of [await get(`${url}/state`), await postJson(`${url}/api/v1`, { type: 'GET_STATE' })]) {
          expect(text).toContain('shop/db');
          expect(text + cluster.logs()).not.toMatch(new RegExp(`${PASSWORD}|${btoa(PASSWORD)}`));
        }
      expect([filesContaining(cluster.scratchDir, PASSWORD), hasValues()]).toEqual([[], true]);
      await task.kill();
      await task.ended();
      expect(hasValues()).toBe(false);
    });

    it('give each task of a group its own secrets', async () => {
      const framework = await subscribe();
      const resources = scalars({ cpus: 0.1, mem: 32, disk: 1 });
      const executor = {
        type: 'DEFAULT',
        executor_id: { value: 'pod' },
        framework_id: framework.scheduler.frameworkId,
        resources,
      };
      const members = {
        variable: { command: commandWithSecrets(`${HAS_PASSWORD} && [ ! -e bytes ]`, { PW }) },
        file: {
          command: {
            value: `[ "$PW$(stat -c %a%U bytes; base64 -w0 bytes)" = "400nobody\n${ALL_BYTES.toString('base64')}" ]`,
          },
          container: { type: 'MESOS', volumes: [secretVolume('bytes', secretReference('bytes'))] },
        },
      };
      await framework.accept(({ agent_id }) => {
        const tasks = Object.entries(members).map(([name, own]) => ({
          name,
          task_id: { value: name },
          agent_id,
          resources,
          ...own,
        }));
        return [{ type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }];
      });
      for (const id of Object.keys(members))
        expect(await new Task(framework, id).ended()).toMatchObject({ state: 'TASK_FINISHED' });
      expect(hasValues()).toBe(false);
    });

    it('carry 100 files of the largest size, and leave nothing if the launch fails', async () => {
      const framework = await subscribe();
      await setSecret(cluster.master.url, 'large', 'x'.repeat(65_536));
      const names = Array.from({ length: 100 }, (_, i) => `F${i}`);
      const large = secretReference('large');
      const container = { type: 'MESOS', volumes: names.map((name) => secretVolume(name, large)) };
      expect((await framework.run('cat F* | wc -c', { info: { container } })).task.stdout).toBe('6553600\n');
      const { end } = await framework.run(
        commandWithSecrets('true', Object.fromEntries(names.map((name) => [name, large]))),
      );
      expect(end).toMatchObject({ state: 'TASK_FAILED', message: expect.stringContaining('environment') });
      expect(hasValues()).toBe(false);
    });

    it.each([
      ['no secret foreign for role *', secretReference('foreign')],
      ['nokey', secretReference('json', 'nokey')],
      ['NUL byte', secretReference('bytes')],
    ])('fail with TASK_ERROR and the reason: %s', async (reason, secret) => {
      const { end } = await (await subscribe()).run(commandWithSecrets('true', { A: secret }));
      expect(end).toMatchObject({
        state: 'TASK_ERROR',
        reason: 'REASON_TASK_INVALID',
        message: expect.stringContaining(reason),
      });
    });

    it('work for a scheduler on the old driver', async () => {
      const driver = await (await FakeDriver.start(cluster.master.address)).register();
      onTestFinished(() => driver.close());
      const offer = await driver.offer();
      const taskWith = (key: string) => ({
        ...commandTask(offer, key, ''),
        command: commandWithSecrets(`${HAS_PASSWORD} && [ $NAME = ann ]`, { PW, NAME: secretReference('json', key) }),
      });
      driver.launch([offer], [taskWith('nokey'), taskWith('user')]);
      await driver.update('nokey', 'TASK_ERROR');
      await driver.update('user', 'TASK_FINISHED');
    });
  });
});
