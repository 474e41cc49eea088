/**
 * A bare Raft member in its own process, controlled over IPC. The parent can block or hang the member's main thread to
 * test the effect. The arguments are the settings as JSON and the database file.
 */
import { openWorker } from '../../../src/base/system/worker.js';
import type { LeadershipView } from '../../../src/raft/node/protocol.js';
import { RaftMember } from '../../../src/raft/node/raft-member.js';
import type { RaftSettings } from '../../../src/raft/node/settings.js';
import type { FromMember, ToMember } from './member-messages.js';

const [settings = '{}', file = ''] = process.argv.slice(2);

function sendToParent(message: FromMember): void {
  process.send?.(message);
}

let leadershipView: LeadershipView | undefined;
const member = new RaftMember({
  settings: JSON.parse(settings) as RaftSettings,
  openLogWorker: (port) =>
    openWorker(import.meta.url, 'kv-log-worker', { name: 'log', workerData: { port, file }, transferList: [port] }),
  observer: {
    onLeadership: (news) => {
      leadershipView = news;
      sendToParent({
        kind: 'leadership',
        term: news.term,
        role: news.role,
        isReady: news.isReady,
        clusterId: news.clusterId,
      });
    },
    onLog: ({ level, message, fields }) => sendToParent({ kind: 'log', level, message, fields }),
    onEnded: (error) => {
      sendToParent({ kind: 'ended', code: error?.code, message: error?.message });
      setImmediate(() => process.exit(0));
    },
  },
});

/** Blocks the main thread without using CPU time. */
function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

async function handleRequest(message: ToMember): Promise<void> {
  switch (message.kind) {
    case 'propose': {
      const { index } = await member.propose(Buffer.from(message.text), 1);
      sendToParent({ kind: 'done', id: message.id, index });
      return;
    }
    case 'read': {
      await member.readBarrier();
      const { state } = await member.readState();
      sendToParent({ kind: 'state', id: message.id, state: Buffer.from(state).toString() });
      return;
    }
    case 'members':
      sendToParent({ kind: 'members', id: message.id, members: await member.members() });
      return;
    case 'add':
      await member.addMember(message.name, message.address);
      sendToParent({ kind: 'done', id: message.id, index: 0 });
      return;
    case 'remove':
      await member.removeMember(message.name);
      sendToParent({ kind: 'done', id: message.id, index: 0 });
      return;
    case 'transfer':
      await member.transfer(message.name);
      sendToParent({ kind: 'done', id: message.id, index: 0 });
      return;
    case 'block':
      block(message.ms);
      sendToParent({ kind: 'done', id: message.id, index: leadershipView?.term ?? 0 });
      return;
    case 'close':
      await member.close();
      sendToParent({ kind: 'done', id: message.id, index: 0 });
      process.disconnect();
  }
}

process.on('message', (message: ToMember) => {
  handleRequest(message).catch((error: unknown) => {
    const { code = 'INTERNAL', message: text } = error as { readonly code?: string; readonly message: string };
    sendToParent({ kind: 'failed', id: message.id, code, message: text });
  });
});
process.on('disconnect', () => process.exit(0));

const opened = await member.opened().catch(() => undefined);
if (opened !== undefined) sendToParent({ kind: 'opened', memberId: opened.memberId, address: opened.raftAddress });
