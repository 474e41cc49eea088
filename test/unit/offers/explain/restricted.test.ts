/** What an account that is bound to the role `org/shop` learns from an explanation. Everything of others is named `bank`. */
import { describe, expect, it } from 'vitest';
import type { ExplainReasonCode, ExplainViewer } from '../../../../src/offers/explain/types.js';
import { Resources } from '../../../../src/offers/resources/resources.js';
import { res } from '../fixtures.js';
import { ExplainCluster } from './plant.js';

const OWN = 'org/shop';
const viewer: ExplainViewer = {
  seesRole: (role) => role === OWN,
  seesQuota: (role) => role === OWN,
  seesOffer: ({ role }) => role === OWN,
};
const query = { role: OWN, wanted: res('cpus:2') };
const cluster = () => new ExplainCluster().agent('a', 'cpus:4;mem:4096');
const usedBy = (role: string) => cluster().framework('fw', [role]).allocate().launch('fw', 'a', 'cpus:3;mem:64');
const reservedForBank = Resources.of([
  { name: 'cpus', type: 'SCALAR', scalar: { value: 4 }, reservations: [{ type: 'DYNAMIC', role: 'bank' }] },
]);

describe('an explanation for a bound account', () => {
  it.each<[ExplainReasonCode, () => ExplainCluster]>([
    ['IN_USE', () => usedBy('bank')],
    ['OFFERED', () => cluster().framework('fw', ['bank']).allocate()],
    ['RESERVED', () => new ExplainCluster().agent('a', reservedForBank)],
    ['HEADROOM', () => cluster().quota('bank', { cpus: 3 })],
    ['DRF_ORDER', () => cluster().framework('fw', ['bank'])],
  ])('has the cause %s without the other role', (code, plant) => {
    expect(JSON.stringify(plant().ask(query))).toContain('bank');
    const answer = plant().ask({ ...query, viewer });
    expect(answer.reasons[0]?.code).toBe(code);
    expect(JSON.stringify(answer)).not.toMatch(/bank|fw|undefined/);
  });

  it('does not cover the frameworks of a hidden subrole', () => {
    const planted = cluster()
      .framework('fw', [`${OWN}/bank`])
      .quota(`${OWN}/bank`, {}, { cpus: 1 });
    expect(planted.ask(query).summary).toContain('bank');
    expect(JSON.stringify(planted.ask({ ...query, viewer }))).not.toContain('bank');
  });

  it("has the arithmetic of the role's own limit, and names its own tasks", () => {
    const limited = cluster().quota(OWN, {}, { cpus: 1 });
    expect(limited.ask({ ...query, viewer })).toEqual(limited.ask(query));
    expect(usedBy(OWN).ask({ ...query, viewer }).summary).toContain('fw uses cpus 3');
  });

  it("omits a hidden parent's limit and consumption", () => {
    const planted = usedBy('org/bank').agent('b', 'cpus:4;mem:4096').quota('org', {}, { cpus: 4 });
    const [reason] = planted.ask({ ...query, viewer }).reasons.filter(({ code }) => code === 'QUOTA_LIMIT');
    expect(reason?.message).toBe('the quota limit of role org leaves 1 of the 2 cpus needed');
    expect(reason?.shortages).toEqual([{ name: 'cpus', wanted: 2, has: 1, lacks: 1 }]);
  });
});
