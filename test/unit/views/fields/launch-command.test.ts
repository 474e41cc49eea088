/** The generated relaunch command must parse to the task from which it was generated. */
import { Parser } from '@oclif/core';
import { describe, expect, test } from 'vitest';
import { buildTaskContainerInfo } from '../../../../src/cli/workloads/launch/request/container-request.js';
import { loadTaskInputFromFlags } from '../../../../src/cli/workloads/launch/request/task-flags.js';
import { parseTaskRequest, type TaskRequest } from '../../../../src/cli/workloads/launch/request/task-request.js';
import TaskLaunch from '../../../../src/commands/task/launch.js';
import { buildRelaunchCommandLine } from '../../../../src/views/fields/entities/launch-command.js';
import { dockerSemanticsLabels } from '../../../../src/wire/docker-semantics.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';

async function requestOf(words: readonly string[]): Promise<TaskRequest> {
  const end = words.indexOf('--');
  const before = end < 0 ? words : words.slice(0, end);
  const { flags } = await Parser.parse([...before], { flags: { ...TaskLaunch.flags } });
  const given = flags as Parameters<typeof loadTaskInputFromFlags>[0] & { readonly role: string };
  const input = await loadTaskInputFromFlags(given, end < 0 ? [] : words.slice(end + 1));
  return parseTaskRequest({ ...input, role: given.role }, { userName: 'ann', env: {} });
}

/** Builds the task as the master reports it. */
function taskOf({ amounts, healthCheck, killPolicy, name, useRevocable, user, ...request }: TaskRequest): mesos.Task {
  const revocable = useRevocable === true ? { revocable: {} } : {};
  const resources = Object.entries(amounts).map(([of, value]): mesos.Resource => {
    return { name: of, type: 'SCALAR', scalar: { value }, ...(of === 'disk' ? {} : revocable) };
  });
  const ids = { task_id: { value: `${name}.1` }, framework_id: { value: 'f' }, agent_id: { value: 'a' } };
  const hostPorts = request.network.ports.map((_, i) => 31_000 + i);
  const container = buildTaskContainerInfo(request, hostPorts, undefined);
  return {
    ...ids,
    name,
    state: 'TASK_FAILED',
    resources,
    user,
    container,
    labels: request.dockerSemantics && { labels: dockerSemanticsLabels(request.dockerSemantics) },
    health_check: healthCheck,
    kill_policy: killPolicy,
  };
}

/** Splits the output of `shellCommand` into words as a POSIX shell does. */
function wordsOf(text: string): readonly string[] {
  return Array.from(text.matchAll(/(?:'[^']*'|\\'|[^\s'\\])+/g), ([word]) =>
    word.replaceAll(/'([^']*)'|\\'/g, (all, inner?: string) => inner ?? all.slice(1)),
  );
}

describe('the relaunch command of a task', () => {
  test.each([
    ['-- echo hello'],
    ['--cpus 2 --mem 1536 --disk 100 --name train -- "python3 train.py | tee log"'],
    ['--gpus 1 --revocable --role web/front --user ops -- train --fast'],
    ['--image alpine:3.20 --pull always -- sh -c "echo it\'s"'],
    ['--image redis --args --user 70:70 --workdir /srv --stop-signal INT --shm-size 1G -- --port 1'],
    ['--image alpine --image-semantics mesos -- ls /'],
    ['--runtime docker --image nginx --publish 80 --docker-param shm-size=1g --hostname web1'],
    ['--runtime docker --image nginx --network host -- nginx -g "daemon off;"'],
    ['--runtime lxc --image /srv/debian --grace 45secs'],
    ['--runtime lxc --image /srv/debian -- ls -l /'],
    ['--volume /srv/models:models:ro -- ls models'],
    ['--volume-driver rexray --volume orders:data --network bridge --publish 53/udp --publish 80 -- serve'],
    ['--uri https://example.com/a,b.tgz,cache,as=app.tgz --uri http://h/run,executable,no-extract -- ./run'],
    [
      '--env MODE=fast --env "TEXT=a b" --health-http https://:8443/ready --health-interval 5secs --health-retries 2 -- run',
    ],
    ['--health-cmd "test -e up" --health-timeout 90secs --health-start-period 2mins -- run'],
    ['--health-tcp 8000 --name "my task" -- "--odd name"'],
  ])('round-trips %s', async (line) => {
    const asked = await requestOf(Array.from(line.matchAll(/"([^"]*)"|\S+/g), ([word, quoted]) => quoted ?? word));
    const { lacks, text } = buildRelaunchCommandLine(taskOf(asked), asked.command, asked.role);
    const [, , , ...words] = wordsOf(text);
    const again = await requestOf(words);
    expect(text).toMatch(/^mesoctl task launch --detach /);
    // The command may name the framework's user explicitly, which is equivalent.
    const command = { ...again.command, user: asked.command.user };
    expect({ ...again, command, network: { ...again.network, ports: asked.network.ports } }).toEqual(asked);
    expect(lacks).toEqual([]);
  });

  test.each(['lxc', 'docker'])('shows the program of a task with runtime %s', async (runtime) => {
    const asked = await requestOf(['--runtime', runtime, '--image', 'debian', '--', 'ls', '-l', '/']);
    expect(buildRelaunchCommandLine(taskOf(asked), asked.command, '*').program).toBe('ls -l /');
  });

  test('names the secret that a variable refers to', async () => {
    const task = taskOf(await requestOf(['--', 'run', 'it']));
    const secret: mesos.Secret = { type: 'REFERENCE', reference: { name: 'shop/db' } };
    const command: mesos.CommandInfo = {
      value: 'run',
      environment: { variables: [{ name: 'PW', type: 'SECRET', secret }] },
    };
    expect(buildRelaunchCommandLine(task, command, '*')).toMatchObject({
      lacks: [],
      text: expect.stringContaining('--secret PW=shop/db'),
    });
  });

  test('lists the secrets and labels that it cannot reproduce', async () => {
    const task = taskOf(await requestOf(['--', 'run', 'it']));
    const secret: mesos.Environment_Variable = { name: 'TOKEN', type: 'SECRET', secret: { type: 'VALUE' } };
    const command: mesos.CommandInfo = { value: 'run', environment: { variables: [secret] } };
    const labelled = { ...task, labels: { labels: [{ key: 'a' }] } };
    const { lacks, text } = buildRelaunchCommandLine(labelled, command, '*');
    expect(lacks).toEqual(['the secret TOKEN', 'the labels']);
    expect(text).toMatch(/ -- sh -c run$/);
    expect(text).not.toContain('TOKEN');
  });
});
