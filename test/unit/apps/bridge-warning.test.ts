import { expect, it } from 'vitest';
import type { AppReport } from '../../../src/services/api/reports.js';
import { explainBlockedBridge } from '../../../src/views/explain/blocked-bridge.js';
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
