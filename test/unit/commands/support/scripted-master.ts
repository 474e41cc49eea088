/** Fake master that offers one agent to a framework and then sends the test's events. */
import type { ServerResponse } from 'node:http';
import { afterEach } from 'vitest';
import { encodeProtobuf } from '../../../../src/wire/codec.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import * as scheduler from '../../../../src/wire/gen/scheduler.js';
import { encodeRecord } from '../../../../src/wire/recordio.js';
import { FakeMaster, openStream } from '../../client/fake-master.js';

const masters: FakeMaster[] = [];
afterEach(async () => {
  for (const master of masters.splice(0)) await master.close();
});

/** Starts a master that offers one agent. `onCall` receives every call except SUBSCRIBE and can send events. */
export async function startScriptedMaster(
  onCall: (call: scheduler.Call, send: (event: scheduler.Event) => void) => void,
) {
  let stream: ServerResponse | undefined;
  const send = (event: scheduler.Event) => void stream?.write(encodeRecord(encodeProtobuf(scheduler.Event, event)));
  const offer = () => {
    const resources: mesos.Resource[] = [
      { name: 'cpus', type: 'SCALAR', scalar: { value: 1 } },
      { name: 'mem', type: 'SCALAR', scalar: { value: 1024 } },
      { name: 'disk', type: 'SCALAR', scalar: { value: 64 } },
    ];
    send({
      type: 'OFFERS',
      offers: {
        offers: [
          { id: { value: 'O' }, framework_id: { value: 'fw' }, agent_id: { value: 'S' }, hostname: 'h', resources },
        ],
      },
    });
  };
  const master = await FakeMaster.start(({ call }, response) => {
    if (call.type === 'SUBSCRIBE') {
      stream = response;
      openStream(response);
      send({ type: 'SUBSCRIBED', subscribed: { framework_id: { value: 'fw' }, heartbeat_interval_seconds: 15 } });
      send({ type: 'HEARTBEAT' });
      if ((call as scheduler.Call).framework_id === undefined) offer();
      return;
    }
    response.writeHead(202).end();
    if (call.type === 'REVIVE') offer();
    onCall(call, send);
  });
  masters.push(master);
  return { master, send, offer, cut: () => master.cutConnections() };
}
