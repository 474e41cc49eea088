import { expect, it, onTestFinished, vi } from 'vitest';
import { AgentClient } from '../../../src/client/agent-client.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { PRIVATE_PORT_LABEL } from '../../../src/services/spec/app-traits.js';
import { describePrivatePorts, explainBlockedBridge } from '../../../src/views/explain/blocked-bridge.js';
import { reportOf } from './fixtures.js';

it("asks each agent of a project's bridged apps once, because a silent agent delays the command", async () => {
  const appOn = (agentId: string, mode: string) =>
    reportOf({ container: { type: 'MESOS' }, networks: [{ mode }] }, {
      instances: [{ place: { agentId } }],
    } as unknown as AppReport);
  const apps = [...['a1', 'a2', 'a1'].map((id) => appOn(id, 'container/bridge')), appOn('a3', 'host')];
  const asked: string[] = [];
  const find = ({ reference }: { readonly reference: string }) => {
    asked.push(reference);
    return Promise.resolve({});
  };
  await explainBlockedBridge({ find } as never, apps, new AbortController().signal);
  expect(asked).toEqual(['a1', 'a2']);
});

const { signal } = new AbortController();
const BRIDGED = reportOf({ container: { type: 'MESOS' }, networks: [{ mode: 'container/bridge' }] });

/** Returns the client of a cluster whose agents list one network. */
function clientWith(network: object) {
  const call = vi.spyOn(AgentClient.prototype, 'callExtension');
  call.mockResolvedValue({ networks: [{ kind: 'bridge', ...network }] } as never);
  onTestFinished(() => call.mockRestore());
  const agent = { hostname: 'node-1', ip: '127.0.0.1', port: 1 };
  return { find: async () => ({ matches: [{ agent }] }), accessToAgent: vi.fn() } as never;
}

it.each([
  [0, {}, 'On node-1, ufw blocks it.'],
  [1, {}, undefined],
  [0, { kind: 'cni' }, undefined],
  [0, { problem: undefined }, undefined],
])('with %i ready instances and %j on the agent of the last failure, advises: %s', async (ready, network, advice) => {
  const report = { ...BRIDGED, ready, lastFailure: { agentId: 'a1' } };
  const client = clientWith({ problem: 'ufw blocks it', ...network });
  expect((await explainBlockedBridge(client, [report as never], signal))?.first_step).toBe(advice);
});

it.each([
  [{}, /admit no machine, and have dropped 0 connection attempts\.$/],
  [{ task_id: 'other' }, /admit only the scope shop/],
  [{ dropped_packets: 2 }, /dropped 4 connection attempts/],
  [{ admitted: ['b', 'a'] }, /admit a, b, and have/],
  [{ admitted: [...'abcdefghijklmnopqrst'] }, /, t, and have/],
  [{ admitted: [...'abcdefghijklmnopqrstu'] }, /, t and 1 more,/],
  [{ withheld: ['c'] }, /do not admit c until/],
])('describes two private ports with %j', async (fields, text) => {
  const container = { type: 'MESOS', portMappings: [{ labels: { [PRIVATE_PORT_LABEL]: 'true' } }] };
  const spec = { ...BRIDGED.spec, scope: 'shop', container };
  const report = { ...BRIDGED, spec, instances: [{ taskId: 't', place: { agentId: 'a1' } }] };
  const client = clientWith({ private_ports: Array(2).fill({ task_id: 't', ...fields }) });
  expect(await describePrivatePorts(client, report as never, signal)).toMatch(text);
});
