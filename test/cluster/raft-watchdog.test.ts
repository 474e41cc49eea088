// Raft members whose main thread is blocked while their Raft thread keeps running.
import { expect, test } from 'vitest';
import { startGroup } from '../contract/raft/group.js';
import { until } from '../harness/process.mjs';

test('a main thread that is blocked for two seconds under load causes no election', async () => {
  const group = await startGroup(3);
  const leader = await group.leader();
  const followers = [...group.members.values()].filter((member) => member !== leader);
  const terms = () => [...group.members.values()].map(({ leadership }) => leadership?.term);
  const before = terms();
  // Earlier proposals are replicated without the main thread.
  const proposals = Array.from({ length: 200 }, (_, at) => leader.must({ kind: 'propose', text: `load-${at} ${at}` }));
  await Promise.all([...group.members.values()].map((member) => member.must({ kind: 'block', ms: 2_000 })));
  await Promise.all(proposals);
  await leader.must({ kind: 'propose', text: 'after 1' });
  expect(terms()).toEqual(before);
  for (const follower of followers) expect(follower.termsLed.size).toBe(0);
});

test('a hung main thread causes exactly one change of leader, and its process is killed', async () => {
  const group = await startGroup(3);
  const hanging = await group.leader();
  const term = hanging.leadership?.term ?? 0;
  hanging.ask({ kind: 'block', ms: 3_600_000 }).catch(() => undefined);
  const others = [...group.members.values()].filter((member) => member !== hanging);
  const successor = await until(
    'another member leads',
    () => others.find(({ leadership }) => leadership?.role === 'leader' && leadership.isReady),
    { deadlineMs: 45_000, explain: () => group.explain() },
  );
  await successor.must({ kind: 'propose', text: 'colour green' });
  expect(await hanging.exited).toEqual({ code: null, signal: 'SIGKILL' });
  await successor.must({ kind: 'propose', text: 'colour red' });
  const led = others.flatMap(({ termsLed }) => [...termsLed]).filter((one) => one > term);
  expect(led).toEqual([successor.leadership?.term]);
});

test('the only voter stays leader while its main thread is blocked for seven seconds', async () => {
  const only = await (await startGroup(1)).leader();
  const terms = [...only.termsLed];
  await only.must({ kind: 'block', ms: 7_000 });
  await only.must({ kind: 'propose', text: 'colour green' });
  expect([...only.termsLed]).toEqual(terms);
});
