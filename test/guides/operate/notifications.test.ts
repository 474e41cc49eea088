import { expect } from 'vitest';
import { CLIENTS } from '../../failover/network.js';
import { MockReceiver } from '../../harness/notifications.js';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

const chat = new MockReceiver();

testGuide('operate/notifications.md', {
  async prepare(lab) {
    await chat.listen(lab.network.ipOf(CLIENTS), 8065);
    lab.defer(() => chat.close());
  },
  setup: ONE_MACHINE,
  verify: () => expect(chat.texts('/hooks/ops')).toContainEqual(expect.stringMatching(/test/i)),
});
