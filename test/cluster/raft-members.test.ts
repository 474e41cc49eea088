/**
 * Raft members as real processes: failover, lost disks, changed addresses, and members that must be rejected.
 */
import { cpSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { createGroup, type MemberGroup, type MemberProcess, startGroup, stateOf } from '../contract/raft/group.js';
import { until } from '../harness/process.mjs';

/** Writes keys sequentially through the current leader. `end` returns the keys that were acknowledged. */
class Writer {
  #isOver = false;
  readonly acknowledged: string[] = [];
  readonly #running: Promise<void>;

  constructor(private readonly group: MemberGroup) {
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    for (let at = 1; !this.#isOver; at++) {
      const leader = await this.group.leader();
      const answer = await leader.ask({ kind: 'propose', text: `key-${at} ${at}` }).catch(() => undefined);
      if (answer?.kind === 'done') this.acknowledged.push(`key-${at}`);
    }
  }

  async end(): Promise<readonly string[]> {
    this.#isOver = true;
    await this.#running;
    return this.acknowledged;
  }
}

test('no acknowledged write is lost when the leader is killed, and it returns as a follower', async () => {
  const group = await startGroup(3);
  const writer = new Writer(group);
  for (let round = 0; round < 3; round++) {
    const leader = await group.leader();
    const before = writer.acknowledged.length;
    await until('writes are acknowledged', () => writer.acknowledged.length > before + 20);
    leader.signal('SIGKILL');
    await leader.exited;
    const next = await group.leader();
    expect(next.name).not.toBe(leader.name);
    group.restart(leader.name);
  }
  const acknowledged = await writer.end();
  const state = await stateOf(await group.leader());
  for (const key of acknowledged) expect(state[key]).toBe(key.slice('key-'.length));
});

test('a removed member is notified and exits, also after a restart', async () => {
  const group = await startGroup(3);
  const leader = await group.leader();
  const victim = [...group.members.values()].find((member) => member !== leader) as MemberProcess;
  await leader.must({ kind: 'remove', name: victim.name });
  const refused = { kind: 'ended', code: 'REFUSED' };
  await victim.exited;
  expect(victim.messages.at(-1)).toMatchObject(refused);
  const returned = group.restart(victim.name);
  await returned.exited;
  expect(returned.messages.at(-1)).toMatchObject(refused);
  expect(returned.log).toContain(`${victim.name} was removed from this cluster`);
});

test('a member that lost its disk rejoins and votes under a new id', async () => {
  const group = await startGroup(3);
  const leader = await group.leader();
  await leader.must({ kind: 'propose', text: 'colour blue' });
  const victim = [...group.members.values()].find((member) => member !== leader) as MemberProcess;
  victim.signal('SIGKILL');
  await victim.exited;
  rmSync(dirname(group.fileOf(victim.name)), { recursive: true });
  const returned = group.restart(victim.name);
  const memberOf = async () => {
    const answer = await leader.must({ kind: 'members' });
    return answer.kind === 'members' ? answer.members.members.find(({ name }) => name === victim.name) : undefined;
  };
  const opened = await until('it is open', () => returned.messages.find(({ kind }) => kind === 'opened'));
  const memberId = opened.kind === 'opened' ? opened.memberId : '';
  await until('it votes under its new id', async () => {
    const member = await memberOf();
    return member?.id === memberId && member.role === 'voter';
  });
  await leader.must({ kind: 'propose', text: 'colour green' });
  expect(await stateOf(await group.leader())).toEqual({ colour: 'green' });
});

test('an unannounced member is rejected and exits, and is admitted after it was added', async () => {
  const group = await startGroup(3);
  const leader = await group.leader();
  const address = await group.addPort('m4');
  // Only the leader rejects an unannounced member.
  const join = group.addressOf(leader.name);
  const stranger = group.startOne('m4', { join });
  await stranger.exited;
  expect(stranger.messages.at(-1)).toMatchObject({ kind: 'ended', code: 'REFUSED' });
  const adding = leader.must({ kind: 'add', name: 'm4', address });
  const newcomer = group.startOne('m4', { join });
  await adding;
  await until('it belongs to the cluster', () => newcomer.leadership?.clusterId === leader.leadership?.clusterId);
});

test('a second directory with the name of a running member is rejected', async () => {
  const group = await startGroup(3);
  const leader = await group.leader();
  const [name = ''] = [...group.members.keys()].filter((one) => one !== leader.name);
  const double = group.startDouble(name, leader.name);
  await double.exited;
  expect(double.messages.at(-1)).toMatchObject({ kind: 'ended', code: 'REFUSED' });
  expect(double.log).toContain(`another master named ${name} is running`);
});

test('a member on a copy of a directory in use exits without displacing the original', async () => {
  const group = await startGroup(3);
  const original = group.members.get('m2') as MemberProcess;
  original.signal('SIGKILL');
  await original.exited;
  cpSync(dirname(group.fileOf('m2')), dirname(group.fileOf('m2-double')), { recursive: true });
  const restarted = group.restart('m2');
  await until('it is back', () => (restarted.leadership?.term ?? 0) > 0);
  const copy = group.startDouble('m2', 'm1');
  await copy.exited;
  expect(copy.messages.at(-1)).toMatchObject({ kind: 'ended', code: 'REFUSED' });
  expect(restarted.isRunning).toBe(true);
});

test('all members can change their addresses at once if their peer lists are updated', async () => {
  const group = await startGroup(3);
  await (await group.leader()).must({ kind: 'propose', text: 'colour blue' });
  const names = [...group.members.keys()];
  for (const member of group.members.values()) member.signal('SIGKILL');
  await Promise.all([...group.members.values()].map(({ exited }) => exited));
  for (const name of names) await group.addPort(name);
  for (const name of names) group.startOne(name, { peers: names });
  const leader = await group.leader();
  await leader.must({ kind: 'propose', text: 'shape round' });
  expect(await stateOf(leader)).toEqual({ colour: 'blue', shape: 'round' });
});

test('a member of another cluster is rejected, and both sides log it', async () => {
  const group = await startGroup(3);
  const leader = await group.leader();
  const victim = [...group.members.values()].find((member) => member !== leader) as MemberProcess;
  victim.signal('SIGKILL');
  await victim.exited;
  const other = createGroup();
  const founder = other.startAt('m1', 0);
  await other.leader();
  founder.signal('SIGKILL');
  await founder.exited;
  const stranger = other.startAt('m1', victim.settings.port);
  await until('they say so', () => [leader, stranger].every(({ log }) => /wrong-cluster/.test(log)), {
    explain: () => group.explain() + other.explain(),
  });
});
