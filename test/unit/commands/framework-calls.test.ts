/** Tests `framework show --calls`: the text layout, the JSON schema and the error for older masters. */
import { describe, expect, it } from 'vitest';
import { describeFrameworkCalls, fetchFrameworkCalls } from '../../../src/cli/inspect/show/framework-calls.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { schemaErrors } from '../../harness/schemas.js';
import { FakeCluster, frameworkOf, PREFIX } from './support/fake-cluster.js';

const NOW = 1100;
const OFFER = `${PREFIX}-O12`;

function callOf(type: api.Response_SchedulerCall['type'], facts: Partial<api.Response_SchedulerCall> = {}) {
  return { type, outcome: 'DONE' as const, time: 1090, count: 1, first_time: 1090, ...facts };
}

const INVALID = `task launched with invalid offers: offer ${OFFER} is no longer valid`;
const CALLS: readonly api.Response_SchedulerCall[] = [
  callOf('SUBSCRIBE', { named: [{ kind: 'ROLE', total: 1, first: ['web'] }] }),
  callOf('ACKNOWLEDGE', { count: 12_004n, named: [{ kind: 'TASK', total: 1, first: ['web.1'] }] }),
  callOf('ACCEPT', {
    outcome: 'DROPPED',
    named: [
      { kind: 'TASK', total: 7, first: ['web.1', 'web.2', 'web.3'] },
      { kind: 'OFFER', total: 1, first: [OFFER] },
    ],
    refuse_seconds: 0.5,
    reason: `offer ${OFFER} is no longer valid`,
    refused: ['web.1', 'web.2'].map((name) => ({ kind: 'TASK', name, message: INVALID })),
    refused_total: 7,
  }),
  callOf('REVIVE', { outcome: 'REFUSED', http_status: 403, reason: 'Framework is not\u001b[2J subscribed' }),
];

function shown(calls: readonly api.Response_SchedulerCall[], isWide = false, facts = {}) {
  const answer = { since: 1000, has_earlier: false, total: 12_007, calls: [...calls], ...facts };
  return describeFrameworkCalls({ framework: frameworkOf(1, { name: 'shop' }), answer }, NOW, isWide);
}

describe('framework show --calls', () => {
  it('has a line for each call, and the reason below it, in 80 columns', () => {
    const lines = shown(CALLS).text().trimEnd().split('\n');
    expect(lines[0]).toMatch(/^shop: 12,007 calls since .* \(100s\)$/);
    expect(lines.slice(2).map((line) => line.slice(10))).toEqual([
      'CALL          COUNT  OUTCOME  SUBJECT',
      'SUBSCRIBE         1  DONE     role web',
      'ACKNOWLEDGE  12,004  DONE     task web.1',
      'ACCEPT            1  DROPPED  7 tasks web.1 web.2 web.3 ..., offer O1…',
      'web.1 web.2: task launched with invalid offers: offer',
      `${OFFER} is no longer valid`,
      'and 5 more',
      'REVIVE            1  REFUSED  -',
      'HTTP 403: Framework is not?[2J subscribed',
    ]);
    for (const line of lines) expect(line.length).toBeLessThanOrEqual(80);
  });

  it('has everything in one line with -o wide', () => {
    const lines = shown(CALLS, true).text().trimEnd().split('\n').slice(2);
    expect(lines).toHaveLength(1 + CALLS.length);
    expect(lines[3]).toContain(`7 tasks web.1 web.2 web.3 ..., offer ${OFFER}, refuse 0.5s`);
    expect(lines[3]).toContain(`web.1 web.2: ${INVALID}; and 5 more`);
  });

  it('notes that calls before a leader change are unknown', () => {
    expect(shown([], false, { total: 0, has_earlier: true }).text()).toMatch(
      /^shop: no calls since .*\nThe leader changed at that time, so earlier calls are not available\.\n$/,
    );
  });

  it('matches the JSON schema with and without calls', () => {
    expect(schemaErrors('framework-calls', shown(CALLS).record())).toEqual([]);
    expect(schemaErrors('framework-calls', shown([]).record())).toEqual([]);
    expect(shown(CALLS).record()).toMatchObject({ calls: [{}, { count: 12_004, reason: null, refused: [] }, {}, {}] });
  });

  it('names the version of a master that is too old', async () => {
    const context = { session: { client: new FakeCluster() }, signal: new AbortController().signal };
    await expect(fetchFrameworkCalls({ value: 'f' }, context as never)).rejects.toMatchObject({
      code: 'PROTOCOL',
      message: expect.stringMatching(
        /^the master is mesoctl 0\.9\.1 with extension API 2, but call history requires API 6/,
      ),
    });
  });
});
