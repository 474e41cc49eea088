/** Tests what `task launch --runtime` sends for Docker and LXC containers. */
import { describe, expect, it } from 'vitest';
import {
  chooseOfferFromCapableAgent,
  getRequiredAgentCapabilities,
} from '../../../src/cli/workloads/launch/agent-capabilities.js';
import {
  buildTaskContainerInfo,
  getPublishedPortMappings,
} from '../../../src/cli/workloads/launch/request/container-request.js';
import { parseTaskRequest, type TaskRequestInput } from '../../../src/cli/workloads/launch/request/task-request.js';

const DEFAULTS = { words: [], cpus: '0.1', mem: '256', disk: '0', env: [], role: '*', image: 'shop/web:1.9' };

function request(input: Partial<TaskRequestInput>) {
  return parseTaskRequest({ ...DEFAULTS, ...input }, { userName: 'me', env: {} });
}

const container = (input: Partial<TaskRequestInput>, ports: readonly number[] = []) =>
  buildTaskContainerInfo(request(input), ports, undefined);

import type * as mesos from '../../../src/wire/gen/mesos.js';

describe('a container with --runtime docker', () => {
  it('gets the ports, parameters and pull policy of the equivalent docker run', () => {
    const asked = {
      runtime: 'docker',
      publish: ['80'],
      dockerParams: ['shm-size=1g', '--cap-add=SYS_PTRACE'],
    } as const;
    const made = container({ ...asked, user: '1000', mustPull: true }, [31005]);
    expect(made).toEqual({
      type: 'DOCKER',
      docker: {
        image: 'shop/web:1.9',
        network: 'BRIDGE',
        port_mappings: [{ host_port: 31005, container_port: 80, protocol: 'tcp' }],
        force_pull_image: true,
        parameters: [
          { key: 'user', value: '1000' },
          { key: 'shm-size', value: '1g' },
          { key: 'cap-add', value: 'SYS_PTRACE' },
        ],
      },
    });
    expect(getPublishedPortMappings(made)).toHaveLength(1);
  });

  it.each([
    [undefined, 'BRIDGE', undefined],
    ['bridge', 'BRIDGE', undefined],
    ['host', 'HOST', undefined],
    ['none', 'NONE', undefined],
    ['web', 'USER', [{ name: 'web' }]],
  ])('gets the Docker network mode for --network %s', (name, network, network_infos) => {
    const made = container({ runtime: 'docker', networks: name === undefined ? undefined : [name] });
    expect([made?.docker?.network, made?.network_infos]).toEqual([network, network_infos]);
  });

  it("passes arguments to the image's program, and a single command line to a shell", () => {
    const commandOf = (...words: string[]) => request({ runtime: 'docker', words }).command;
    expect(commandOf()).toMatchObject({ shell: false });
    expect(commandOf('sh', '-c', 'x y')).toMatchObject({ shell: false, value: 'sh', arguments: ['-c', 'x y'] });
    expect(commandOf('x | y')).toMatchObject({ shell: true, value: 'x | y' });
    expect(request({ runtime: 'docker', words: ['--port', '80'], user: '7' })).toMatchObject({
      name: 'web',
      user: 'me',
    });
  });

  it('mounts named Docker volumes and host paths', () => {
    const volumes = ['data:/data', '/srv:/srv:ro'];
    expect(container({ runtime: 'docker', volumes })?.volumes).toEqual([
      { container_path: '/data', mode: 'RW', source: { type: 'DOCKER_VOLUME', docker_volume: { name: 'data' } } },
      { container_path: '/srv', mode: 'RO', host_path: '/srv' },
    ]);
  });
});

it('--runtime lxc sends a DOCKER container with runtime=lxc and ordinary network_infos', () => {
  expect(container({ runtime: 'lxc', publish: ['22'], image: '/srv/debian' }, [31000])).toEqual({
    type: 'DOCKER',
    docker: { image: '/srv/debian', parameters: [{ key: 'runtime', value: 'lxc' }] },
    network_infos: [{ name: 'bridge', port_mappings: [{ host_port: 31000, container_port: 22, protocol: 'tcp' }] }],
  });
  expect(request({ runtime: 'lxc', image: '/srv/debian' }).name).toBe('debian');
});

it('--pull disables the image cache', () => {
  expect(container({ mustPull: true })?.mesos?.image?.cached).toBe(false);
});

it.each([
  [{ runtime: 'docker', image: undefined, words: ['x'] }, '--runtime: docker requires --image'],
  [{ runtime: 'docker', imageSecret: '{}' }, '--docker-config'],
  [{ runtime: 'docker', networks: ['a', 'b'] }, '--network: Docker Engine supports only one network'],
  [{ runtime: 'docker', dockerParams: ['init'] }, '--docker-param: "init" is not KEY=VALUE'],
  [{ dockerParams: ['cap-add=NET_ADMIN'] }, 'add --runtime docker'],
  [{ dockerParams: ['init=true'], imageSemantics: 'mesos' }, 'add --runtime docker'],
  [{ image: undefined, words: ['x'], mustPull: true }, '--pull requires --image'],
] as const)('rejects the runtime options %j', (input, message) => {
  expect(() => request(input)).toThrow(message);
});

it('chooses an agent that supports the runtime, or the first offer if no agent does', async () => {
  const offers = Array.from({ length: 40 }, (_, i) => offerOf(String(i)));
  const agents = ['7', 'other'].map((name) => ({
    active: true,
    version: '',
    agent_info: { hostname: name },
    pid: `slave(1)@${name}:1`,
  }));
  const requirement = { runtime: 'docker', networks: [] } as const;
  const choose = async (able: string, offered = offers) => {
    const ask = ({ host }: { readonly host: string }) => Promise.resolve(host === able);
    return (await chooseOfferFromCapableAgent(offered, requirement, { getAgents: () => Promise.resolve(agents) }, ask))
      ?.hostname;
  };
  expect([await choose('33'), await choose('none')]).toEqual(['33', '0']);
  // The capable agent is currently offered to another framework.
  expect([await choose('other'), await choose('33', [])]).toEqual([undefined, undefined]);
});

it('the default grace period is 10 s for an image and 30 s for an LXC system container', () => {
  const graceOf = (input: Partial<TaskRequestInput>) => request(input).killPolicy?.grace_period?.nanoseconds;
  expect(graceOf({ image: undefined, words: ['true'] })).toBeUndefined();
  expect(graceOf({})).toBe(10e9);
  expect(graceOf({ runtime: 'docker', grace: '1.5mins' })).toBe(90e9);
  expect(graceOf({ runtime: 'lxc' })).toBe(30e9);
  expect(graceOf({ runtime: 'lxc', words: ['sleep', '9'] })).toBeUndefined();
  expect(() => request({ grace: 'long' })).toThrow('--grace: "long" is not a duration');
});

it('requires agent capabilities only for a runtime or named networks', () => {
  const requirement = (input: Partial<TaskRequestInput>) => getRequiredAgentCapabilities(request(input));
  expect(requirement({})).toBeUndefined();
  expect(requirement({ networks: ['host'] })).toBeUndefined();
  expect(requirement({ networks: ['web', 'db'] })).toEqual({ runtime: undefined, networks: ['web', 'db'] });
  expect(requirement({ runtime: 'lxc', publish: ['80'] })).toEqual({ runtime: 'lxc', networks: ['bridge'] });
  expect(requirement({ runtime: 'docker', networks: ['web'] })).toEqual({ runtime: 'docker', networks: [] });
});

function offerOf(hostname: string): mesos.Offer {
  const url = { scheme: 'http', address: { hostname, port: 1 } };
  return { id: { value: hostname }, framework_id: { value: 'F' }, agent_id: { value: hostname }, hostname, url };
}
