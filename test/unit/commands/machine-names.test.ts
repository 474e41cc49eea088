import { expect, it } from 'vitest';
import { resolveMachineNames } from '../../../src/cli/workloads/launch/request/machine-names.js';

const AGENTS = [
  { hostname: '10.0.0.1', machine_name: 'n1' },
  { hostname: '10.0.0.2', machine_name: 'twin' },
  { hostname: '10.0.0.3', machine_name: 'twin' },
  { hostname: '10.0.0.4', machine_name: 'n5' },
  { hostname: 'n5', machine_name: 'other' },
];
/** Returns every agent, because a reference can also match a part of an ID. */
const client = { find: async () => ({ total: AGENTS.length, matches: AGENTS.map((agent) => ({ agent })) }) } as never;

it.each([
  ['hostname=n1', ['hostname=10.0.0.1']],
  ['rack=n1,hostname != N1', ['rack=n1', 'hostname!=10.0.0.1']],
  ['hostname!=twin', ['hostname!=10.0.0.2', 'hostname!=10.0.0.3']],
  ['hostname=n5', ['hostname=n5']],
  ['hostname!=absent', ['hostname!=absent']],
  ['hostname~n1', ['hostname~n1']],
  ['not valid', ['not valid']],
])('--where %s becomes %j', async (text, expected) => {
  expect(await resolveMachineNames([text], client)).toEqual(expected);
});

it('refuses to select a name that several machines have', async () => {
  await expect(resolveMachineNames(['hostname=twin'], client)).rejects.toThrow('use one of 10.0.0.2, 10.0.0.3');
});

it('keeps a condition if no master responds', async () => {
  const unreachable = { find: () => Promise.reject(new Error('connection refused')) };
  expect(await resolveMachineNames(['hostname=n1'], unreachable)).toEqual(['hostname=n1']);
});
