/** RESOLVE_IMAGE in the leader: whom it asks, with which secret, and which answer it returns. */
import { expect, it } from 'vitest';
import { noSecretForRole, type Secrets } from '../../../src/daemon/master/core/secrets.js';
import { ANONYMOUS_CALLER, type Caller } from '../../../src/security/caller.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import type { ResolvedImage, ResolveImage } from '../../../src/wire/gen/mesoctl-images.js';
import type { FakeAgent, FakeAgentOptions } from './support/fake-agent.js';
import { Harness, type HarnessOptions } from './support/harness.js';

const UPGRADED = { resolves_images: true, containerizers: ['mesos'] };
const FOUND = { outcome: 'FOUND', digest: 'sha256:1' } as const;
const DOWN = { outcome: 'UNAVAILABLE', message: 'down' } as const;
const REFUSED = { outcome: 'REFUSED', message: 'not found' } as const;
const CACHED = { ...DOWN, digest: 'sha256:0', is_cached: true } as const;
const LOGIN = Buffer.from('login');
const secrets: Secrets = {
  resolve: ({ name }, role) => (role === 'shop' ? { name, version: 1, value: LOGIN } : noSecretForRole(name, role)),
  find: () => undefined,
  list: () => [],
};

function start(kinds: readonly FakeAgentOptions['images'][], options: HarnessOptions = {}) {
  const harness = new Harness({ secrets, ...options });
  const agents = kinds.map((images = {}, i) => harness.agent({ hostname: `h${i}`, images }).register());
  const answered = new Set<FakeAgent>();
  const asked = () => agents.filter((agent) => agent.received('resolve_image').length > 0);
  const resolve = (call: Partial<ResolveImage> = {}, caller: Caller = ANONYMOUS_CALLER) => {
    const requestId = harness.newId();
    const resolve_image = { name: 'web:1', role: 'shop', ...call };
    harness.send({ kind: 'extension-call', requestId, caller, call: { type: 'RESOLVE_IMAGE', resolve_image } });
    return () => {
      const outcome = harness.outcome(requestId);
      return outcome && 'extension' in outcome ? outcome.extension?.resolve_image : outcome;
    };
  };
  /** Answers as the next agent that has been asked. */
  const answer = (image: ResolvedImage) => {
    const agent = asked().find((one) => !answered.has(one));
    if (agent === undefined) throw new Error('no agent has an open request');
    answered.add(agent);
    agent.frame({ image_resolved: { id: agent.received('resolve_image')[0]?.id ?? '', image } });
  };
  return { agents, answer, asked, harness, resolve };
}

it('asks one upgraded agent, with the value of the secret', () => {
  const { agents, answer, asked, resolve } = start([{}, UPGRADED, {}]);
  const outcome = resolve({ pull_secret: { name: 'login' } });
  expect(asked()).toEqual([agents[1]]);
  expect(agents[1]?.received('resolve_image')).toMatchObject([{ request: { role: 'shop' }, docker_config: LOGIN }]);
  answer(FOUND);
  expect(outcome()).toEqual(FOUND);
});

it("asks no agent for a role that may not use the secret, or for another role than the caller's", () => {
  const { asked, resolve } = start([UPGRADED], { approver: createApprover({ hasAccounts: true }) });
  const caller: Caller = { proof: 'token', principal: 'bob', level: 'framework', roles: ['other'] };
  expect(resolve({ role: 'other', pull_secret: { name: 'login' } }, caller)()).toEqual({
    outcome: 'UNAVAILABLE',
    message: 'no secret login for role other',
  });
  expect(resolve({ pull_secret: { name: 'login' } }, caller)()).toMatchObject({ status: 403 });
  expect(asked()).toEqual([]);
});

it.each([
  [[REFUSED, DOWN, FOUND], FOUND],
  [[DOWN, REFUSED, DOWN], REFUSED],
  [[REFUSED, CACHED, DOWN], CACHED],
])('asks at most three agents, and returns the best of %j', (answers, best) => {
  const { answer, asked, resolve } = start(Array(5).fill(UPGRADED));
  const outcome = resolve();
  for (const image of answers) answer(image);
  expect([outcome(), asked().length]).toEqual([best, 3]);
});

it('asks further agents while one is silent, and ends at the deadline', () => {
  const { answer, asked, harness, resolve } = start(Array(3).fill(UPGRADED));
  const outcome = resolve({ timeout_ms: 4_000 });
  harness.advance(3_999);
  expect([outcome(), asked().length]).toEqual([undefined, 3]);
  harness.advance(1);
  answer(FOUND);
  expect(outcome()).toMatchObject({ outcome: 'UNAVAILABLE', message: expect.stringContaining('did not respond') });
});

it('prefers the named agents, then those with the containerizer, and pulls only on the named one', () => {
  const kinds = [...Array(8).fill(UPGRADED), { ...UPGRADED, containerizers: ['docker'] }, {}];
  const { agents, answer, asked, resolve } = start(kinds);
  const named = (i: number) => [{ value: agents[i]?.id ?? '' }];
  expect(resolve({ pull: true, agent_ids: named(9) })()).toMatchObject({ outcome: 'NO_AGENT' });
  resolve({ prefers_engine: true, agent_ids: named(4) });
  answer(DOWN);
  expect(asked().map(({ info }) => info.hostname)).toEqual(['h4', 'h8']);
});

it.each([
  ['an older agent', {}, FOUND, FOUND.digest],
  ['an older agent', {}, CACHED, undefined],
  ['an upgraded agent', UPGRADED, CACHED, CACHED.digest],
  ['an agent with archives', { ...UPGRADED, uses_image_archives: true }, FOUND, undefined],
])('returns only a digest by which %s finds the image', (_, other, image, digest) => {
  const { answer, harness, resolve } = start([UPGRADED, other]);
  const outcome = resolve({ timeout_ms: 1_000 });
  answer(image);
  harness.advance(1_000);
  expect(outcome()).toEqual({ ...image, digest });
});

it.each([
  [true, 'docker', FOUND.digest],
  [true, 'mesos', undefined],
  [false, 'docker', undefined],
])(
  'with archives, prefers_engine: %s and the containerizer %s, returns the digest %s',
  (prefers_engine, name, digest) => {
    const { answer, resolve } = start([{ ...UPGRADED, uses_image_archives: true, containerizers: [name] }]);
    const outcome = resolve({ prefers_engine });
    answer(FOUND);
    expect(outcome()).toEqual({ ...FOUND, digest });
  },
);

it.each([
  [{}, FOUND],
  [{ role: 'blog' }, { outcome: 'REFUSED' }],
  [{ pull: true }, { outcome: 'NO_AGENT' }],
  [{ name: 'web:1' }, { outcome: 'NO_AGENT' }],
])("needs no connected agent to look up an image of the masters' store: %j gives %j", (fields, expected) => {
  const findForRole = (_: string, role: string) => (role === 'shop' ? { digest: FOUND.digest } : undefined);
  const { agents, resolve } = start([UPGRADED], { images: { findForRole } as never });
  agents[0]?.disconnect();
  expect(resolve({ name: 'cluster.internal/shop/web:1', ...fields })()).toMatchObject(expected);
});
