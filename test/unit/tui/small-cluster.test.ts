/** `top` at 80 columns on a cluster of one machine, after a few uses of `task launch`. */
import { expect, it } from 'vitest';
import { createClusterModel } from '../../../src/views/model/stream-model.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { Driver } from './driver.js';
import { infoOf, NOW_MS } from './mockup-cluster.js';

const time = NOW_MS / 1000;
const ids = { agent_id: { value: 'S0' }, framework_id: { value: 'F2' } };
const offer_id = { value: 'O1' };
const snapshot: api.Event_Snapshot = {
  agents: [{ agent_id: ids.agent_id, state: 'ACTIVE', hostname: '127.0.0.1', machine_name: 'vm' }],
  frameworks: [
    { framework_id: { value: 'F1' }, name: 'launch', state: 'COMPLETED', since: time },
    { framework_id: ids.framework_id, name: 'marathon', state: 'ACTIVE', since: time - 60 },
  ],
  tasks: [{ ...ids, task_id: { value: 'a-task-with-a-rather-long-id' }, state: 'TASK_RUNNING' }],
  offers: [{ ...ids, offer_id, role: '*', made_at: time - 2 }],
};

function startTop(columns = 80): Driver {
  const model = createClusterModel(undefined, 'display');
  model.apply({ type: 'SUBSCRIBED', time, subscribed: { info: infoOf(), heartbeat_interval_seconds: 1 } }, NOW_MS);
  model.apply({ type: 'SNAPSHOT', time, snapshot }, NOW_MS);
  model.apply({ type: 'SNAPSHOT_END', time }, NOW_MS);
  model.apply({ type: 'OFFERS_ENDED', time, offers_ended: [{ ...ids, offer_id, outcome: 'DECLINED' }] }, NOW_MS);
  return new Driver(model, { columns });
}

it("shows a machine's name without its address if both do not fit", () => {
  expect(startTop().press('5').selected).toContain(' vm ');
  expect(startTop(120).press('5').selected).toContain(' vm@127.0.0.1 ');
});

it('lists completed frameworks after active ones', () => {
  expect(startTop().press('3').text()).toMatch(/marathon.*\n.*launch/);
});

it('keeps the newest framework first in list commands', () => {
  const model = createClusterModel();
  model.apply({ type: 'SNAPSHOT', time, snapshot }, NOW_MS);
  expect(model.tables.frameworks.open().window(0, 2)).toMatchObject([{ key: 'F1' }, { key: 'F2' }]);
});

it('opens an offer that the master no longer knows', () => {
  const top = startTop().press('4 enter');
  top.ui.onDetail('offers', offer_id.value, { kind: 'failed', reason: 'not found' });
  expect(top.text()).toContain('declined after 2s');
  expect(top.status).toBe('');
});
