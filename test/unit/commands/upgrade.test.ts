/** Table-driven tests of `upgrade check`: the next step, reasons to wait, and whether a downgrade is possible. */
import { describe, expect, it } from 'vitest';
import type {
  ClusterReleases,
  SameVersionAgents,
  SelectedMasterOrAgent,
} from '../../../src/cli/cluster/upgrade/cluster-releases.js';
import { evaluateUpgrade, type UpgradeQuery } from '../../../src/cli/cluster/upgrade/evaluate-upgrade.js';
import { CURRENT_STORAGE_FORMATS, EARLIER_RELEASES } from '../../../src/cli/cluster/upgrade/formats.js';
import { formatUpgradeReport, upgradeReportToJson } from '../../../src/cli/cluster/upgrade/upgrade-report.js';
import { CHECKPOINT_FORMAT } from '../../../src/daemon/agent/checkpoint/checkpoint-file.js';
import { MIGRATIONS } from '../../../src/daemon/master/registry/sqlite/registry-schema.js';
import { memberRows } from '../../../src/views/fields/cluster/member-rows.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { schemaErrors } from '../../harness/schemas.js';
import { RELEASES } from '../../upgrade/released.js';
import { memberOf } from './support/fake-masters.js';

const OLD = '0.1.0';
const PREVIEW = '0.5.0-dev.20261226084300+abc1234';
const NEW = '0.5.0+abc1234';
const LATER = '0.6.0+def5678';
const RAISED = { format: 4, contents: ['ACCOUNTS', 'STORE'] } as const;
const BEFORE_SECRETS = '0.2.0+3091195';
const BEFORE_TEAMS = '0.2.0+142d5a1';
const BEFORE_LEASES = '0.3.0+84104da';
const PREVIOUS = '0.4.0+4290e64';
const using = (feature: string) => ({ features: [feature], examples: ['train'] });
const WITH_TEAMS = { format: 6, contents: ['STORE', 'TEAMS'] } as const;
const WITH_SECRETS = { format: 5, contents: ['SECRETS'] } as const;
const GONE = { connected: false, silent_seconds: undefined };

type Master = string | Partial<api.Response_Member>;
interface ClusterOverrides extends Partial<Omit<ClusterReleases, 'masters'>> {
  readonly awaited?: number;
  readonly unreachable?: number;
}

function group(version: string | undefined, connected: number, disconnected = 0): SameVersionAgents {
  return { version, connected, disconnected, hostnames: ['a', 'b', 'c'].slice(0, connected) };
}

/** The first master leads. */
function cluster(
  masters: readonly Master[],
  groups: readonly SameVersionAgents[] = [],
  more: ClusterOverrides = {},
): ClusterReleases {
  const members = masters.map((facts, i) =>
    memberOf(`m${i + 1}`, {
      leader: i === 0,
      self: i === 0,
      ...(typeof facts === 'string' ? { version: facts } : facts),
    }),
  );
  const { awaited = 0, unreachable = 0, ...rest } = more;
  return {
    masters: memberRows({ members: { term: 1, commit_index: 812, last_index: 815, members }, isLeader: true }),
    agents: { groups, awaited, unreachable },
    registry: { format: 3, contents: [] },
    ...rest,
  };
}

function check(seen: ClusterReleases, question: Partial<UpgradeQuery> = {}) {
  const report = {
    cluster: seen,
    machine: question.machine,
    evaluation: evaluateUpgrade(seen, { own: NEW, ...question }),
  };
  const record = upgradeReportToJson(report);
  expect(schemaErrors('upgrade-check', record)).toEqual([]);
  const { verdict, reasons, warnings } = report.evaluation;
  const words = [verdict, ...[...reasons, ...warnings].map(({ code }) => code)].join(' ');
  return { ...report.evaluation, words, record, text: formatUpgradeReport(report) };
}

describe('the next upgrade step', () => {
  it.each<[string, ClusterReleases, string, object, Partial<UpgradeQuery>?]>([
    ['standbys first', cluster([OLD, OLD, OLD], [group(undefined, 2)]), 'GO', { masters: ['m2', 'm3'], pauses: false }],
    ['the leader last', cluster([OLD, NEW, NEW]), 'GO', { masters: ['m1'], transfer_to: 'm2' }],
    ['a standby behind a new leader', cluster([NEW, NEW, OLD]), 'GO', { masters: ['m3'], transfer_to: null }],
    ['a single master', cluster([OLD]), 'GO', { masters: ['m1'], pauses: true, transfer_to: null }],
    ['one of two', cluster([OLD, OLD]), 'GO', { masters: ['m2'], pauses: true }],
    ['then agents', cluster([NEW], [group(OLD, 5, 1), group(PREVIEW, 1), group(NEW, 9)]), 'GO', { agents: 7 }],
    ['nothing', cluster([NEW], [group(NEW, 2, 1)]), 'DONE', { masters: [], agents: 0 }],
    ['nothing that can be reached', cluster([NEW], [], { unreachable: 1 }), 'DONE AGENTS_UNREACHABLE', {}],
    ['agents that are ahead', cluster([NEW, NEW, OLD], [group(NEW, 2)]), 'GO AGENTS_NEWER', { masters: ['m3'] }],
    ['a cluster newer than the command', cluster([NEW, LATER, NEW]), 'GO', { masters: ['m3'] }],
    ['another build', cluster(['0.5.0+fffffff']), 'GO ORDER_UNKNOWN', { masters: ['m1'] }],
    ['any build', cluster(['0.5.0+fffffff']), 'DONE', {}, { to: '0.5.0' }],
    ...[BEFORE_SECRETS, BEFORE_TEAMS].map(
      (version): [string, ClusterReleases, string, object, Partial<UpgradeQuery>] => [
        `a cluster of ${version}`,
        cluster([version]),
        'GO',
        { masters: ['m1'] },
        { to: '0.5.0' },
      ],
    ),
    ['a version number of two releases', cluster([BEFORE_SECRETS]), 'DONE ORDER_UNKNOWN', {}, { to: '0.2.0' }],
    ['two releases with one number', cluster([BEFORE_SECRETS]), 'GO', { masters: ['m1'] }, { to: BEFORE_TEAMS }],
    ['downgrade, agents first', cluster([NEW], [group(NEW, 2)]), 'GO', { masters: [], agents: 2 }, { to: PREVIEW }],
    ['downgrade with teams', cluster([NEW], [], { registry: WITH_TEAMS }), 'GO', { masters: ['m1'] }, { to: '0.3.0' }],
    ['downgrade, then masters', cluster([OLD, NEW, OLD], [group(OLD, 2)]), 'GO', { masters: ['m2'] }, { to: OLD }],
  ])('is planned for the case: %s', (_, seen, words, next, question) => {
    expect(check(seen, question)).toMatchObject({ words, record: { next } });
  });

  it.each<[string, ClusterReleases, Partial<UpgradeQuery>?]>([
    ['WAIT NO_LEADER', cluster([OLD, GONE, GONE], [], { agents: undefined, registry: undefined })],
    ['WAIT MASTER_AWAY QUORUM', cluster([OLD, OLD, GONE])],
    ['WAIT MASTER_AWAY', cluster([OLD, OLD, OLD, OLD, { silent_seconds: 3 }])],
    ['WAIT MASTER_BEHIND', cluster([NEW, NEW, { version: NEW, durable_index: 714 }])],
    ['WAIT MEMBERS_CHANGE', cluster([OLD, { version: NEW, role: 'LEARNER' }])],
    ['WAIT RELEASE_UNKNOWN', cluster([OLD, OLD, { features: 4 }])],
    ['WAIT AGENTS_AWAITED', cluster([NEW, OLD, OLD], [], { awaited: 2 })],
    ['WAIT AGENT_AWAY', cluster([NEW], [group(OLD, 0, 1)])],
    ['REFUSED NO_WAY_BACK ORDER_UNKNOWN', cluster([NEW], [], { registry: WITH_TEAMS }), { to: '0.2.0' }],
    ['REFUSED NO_WAY_BACK', cluster([NEW], [], { registry: WITH_SECRETS }), { to: BEFORE_SECRETS }],
    ['REFUSED NO_WAY_BACK', cluster([NEW], [], { registry: RAISED }), { to: OLD }],
    ['REFUSED NO_WAY_BACK', cluster([NEW], [group(NEW, 1)]), { to: OLD }],
  ])('is blocked with %s', (words, seen, question) => {
    expect(check(seen, question)).toMatchObject({ words, record: { next: { masters: [], agents: 0 } } });
  });
});

describe('the upgrade check for one machine', () => {
  const master = (name: string): SelectedMasterOrAgent => ({ kind: 'master', name });
  const agent = (version: string, isDisconnected = false): SelectedMasterOrAgent => ({
    kind: 'agent',
    name: 'a',
    version,
    isDisconnected,
  });
  const begun = cluster([OLD, OLD, NEW], [group(OLD, 2)]);
  const halfway = cluster([NEW], [group(OLD, 1, 1), group(NEW, 1)]);

  it.each<[ClusterReleases, SelectedMasterOrAgent, string, string]>([
    [begun, master('m2'), 'GO', 'master m2 may be stopped now'],
    [begun, master('m3'), 'DONE', `m3 runs ${NEW}`],
    [begun, master('m1'), 'WAIT NOT_ITS_TURN', 'upgrade m2 first, or mesoctl master transfer m2'],
    [begun, agent(OLD), 'WAIT NOT_ITS_TURN', 'upgrade the masters first: m2'],
    [cluster([OLD]), master('m1'), 'GO', 'the cluster is unavailable while it is down: tasks keep running'],
    [cluster([OLD, OLD, GONE]), master('m3'), 'WAIT MASTER_AWAY QUORUM', 'm3 is not connected'],
    [halfway, agent(OLD), 'GO', 'agent a may be stopped now'],
    [halfway, agent(NEW), 'DONE', `a runs ${NEW}`],
    [halfway, agent(OLD, true), 'WAIT AGENT_AWAY', 'a is not connected'],
  ])('reports whether the machine may be stopped (case %#)', (seen, machine, words, text) => {
    expect(check(seen, { machine })).toMatchObject({ words, text: expect.stringContaining(text) });
  });
});

describe('the downgrade check', () => {
  const UNTOLD = { registry: undefined };

  it('uses the current storage formats of the daemons', () => {
    expect(CURRENT_STORAGE_FORMATS).toEqual({ registry: MIGRATIONS.length, checkpoint: CHECKPOINT_FORMAT });
  });

  it.each<['masters' | 'agents', ClusterReleases, string, boolean | undefined, boolean]>([
    ['masters', cluster([NEW]), OLD, true, false],
    ['masters', cluster([OLD, NEW, NEW], [], UNTOLD), OLD, true, false],
    ['masters', cluster([NEW], [], UNTOLD), OLD, undefined, false],
    ['masters', cluster([NEW], [], { registry: RAISED }), OLD, false, false],
    ['masters', cluster([NEW], [], { registry: { format: 4, contents: [] } }), OLD, false, false],
    ['masters', cluster([BEFORE_SECRETS, NEW, NEW], [], { registry: RAISED }), BEFORE_SECRETS, true, false],
    ['masters', cluster([NEW], [], { registry: WITH_SECRETS }), BEFORE_SECRETS, false, false],
    [
      'masters',
      cluster([BEFORE_LEASES, NEW], [], { registry: WITH_TEAMS, definitions: 'unknown' }),
      BEFORE_LEASES,
      undefined,
      false,
    ],
    [
      'masters',
      cluster([BEFORE_LEASES, NEW], [], { registry: WITH_TEAMS, definitions: using('routes') }),
      BEFORE_LEASES,
      true,
      false,
    ],
    [
      'masters',
      cluster([BEFORE_LEASES, NEW], [], { registry: WITH_TEAMS, definitions: using('requeue') }),
      BEFORE_LEASES,
      false,
      false,
    ],
    ['masters', cluster([PREVIEW, NEW, NEW], [], { registry: RAISED }), PREVIEW, true, true],
    ['masters', cluster([NEW, LATER, NEW], [], { registry: RAISED }), NEW, true, false],
    ['masters', cluster([LATER, '0.7.0', LATER]), LATER, undefined, false],
    ['agents', cluster([NEW], [group(OLD, 2)]), OLD, true, false],
    ['agents', cluster([NEW], [group(OLD, 2), group(NEW, 0, 1)]), OLD, false, false],
    ['agents', cluster([OLD], [group(undefined, 2)]), OLD, undefined, false],
    ['agents', cluster([NEW], [group(OLD, 2)], { awaited: 1 }), OLD, undefined, false],
    ['agents', cluster([NEW], [group(PREVIEW, 2), group(NEW, 1)], { unreachable: 1 }), PREVIEW, true, true],
    ['agents', cluster([NEW], [group(PREVIOUS, 2), group(NEW, 1)]), PREVIOUS, true, false],
    ['agents', cluster([LATER], [group(NEW, 2), group(LATER, 1)]), NEW, undefined, false],
  ])('reports whether %s can be downgraded (case %#)', (kind, seen, to, isPossible, isPermanent) => {
    expect(check(seen).record).toMatchObject({
      back: { [kind]: { to, possible: isPossible ?? null, lasting: isPermanent } },
    });
  });

  const rollbackLines = (seen: ClusterReleases) => check(seen).text.split('ROLLBACK')[1]?.trim().split(/\n +/);

  it.each([BEFORE_SECRETS, BEFORE_TEAMS, BEFORE_LEASES, PREVIOUS])(
    'names %s while only the agents still run it',
    (version) => {
      expect(
        rollbackLines(cluster([NEW], [group(version, 1)], { registry: RAISED }))?.map((line) => line.split(':')[0]),
      ).toEqual([`masters to ${version}`, `agents to ${version}`]);
    },
  );

  it('names every earlier release once the upgrade is complete', () => {
    const definitions = { features: ['routes'], examples: ['/web'] };
    expect(rollbackLines(cluster([NEW], [group(NEW, 1)], { registry: RAISED, definitions }))).toEqual([
      `masters to ${PREVIOUS}: yes, until the cluster state contains the key class, protect or members, a network or disk limit, or an app with a CSI volume`,
      `masters to ${BEFORE_LEASES}: yes, until the cluster state contains a new key or a changed run`,
      `masters to ${BEFORE_TEAMS}: yes, until the cluster state contains teams, single sign-on, pushed images, a Compose file, a project or a new key`,
      `masters to ${BEFORE_SECRETS}: no, stored versions of apps or jobs (/web) use routes, which ${BEFORE_SECRETS} does not support`,
      `agents to ${PREVIOUS} or ${BEFORE_LEASES} or ${BEFORE_TEAMS} or ${BEFORE_SECRETS}: yes, except for agents that have ever had a volume with a class`,
      expect.stringMatching(/^agents to 0.1.0: no, /),
    ]);
  });

  it.each(['0.4.0', PREVIOUS])('allows %s the features of level 7, which 0.3.0 lacks at the same format', (to) => {
    const seen = cluster([NEW], [], { registry: WITH_TEAMS, definitions: using('requeue') });
    expect(check(seen, { to })).toMatchObject({ words: 'GO', record: { back: { masters: { to, possible: true } } } });
    expect(check(seen, { to: '0.3.0' }).words).toBe('REFUSED NO_WAY_BACK');
  });

  it('needs no scheduler to allow a release that has every feature', () => {
    const seen = cluster([NEW], [], { registry: WITH_TEAMS, definitions: 'unknown' });
    const { record } = check(seen, { own: '0.6.0+abc1234' });
    expect(record).toMatchObject({ back: { masters: { to: NEW, possible: true, lasting: true } } });
  });

  it.each(['protect', 'CSI volumes', 'network or disk limits'])(
    'refuses 0.4.0 while a definition uses %s',
    (feature) => {
      const seen = cluster([NEW], [], { registry: WITH_TEAMS, definitions: using(feature) });
      expect(check(seen, { to: '0.4.0' }).words).toBe('REFUSED NO_WAY_BACK');
    },
  );

  it('knows every release', () => {
    expect(EARLIER_RELEASES).toEqual(RELEASES.map(({ version }) => version).reverse());
  });

  it('refuses a downgrade while the store has a journal', () => {
    const definitions = { features: [], examples: [], hasJournal: true } as const;
    expect(rollbackLines(cluster([NEW], [], { registry: RAISED, definitions }))[2]).toContain(
      `masters to ${BEFORE_TEAMS}: no, ${BEFORE_TEAMS} cannot read the journal`,
    );
  });

  it('refuses a downgrade to an earlier release only for the features that it lacks', () => {
    const definitions = { features: ['routes', 'shared volumes'], examples: ['/web'] };
    expect(rollbackLines(cluster([NEW], [], { registry: RAISED, definitions }))[2]).toBe(
      `masters to ${BEFORE_TEAMS}: no, stored versions of apps or jobs use shared volumes, which ${BEFORE_TEAMS} does not support`,
    );
  });
});

describe('the report', () => {
  it('is a few lines for 50,000 agents', () => {
    const seen = cluster([NEW, NEW, NEW], [group(OLD, 37_990, 7), group(NEW, 12_000)], {
      unreachable: 3,
      registry: RAISED,
    });
    expect(check(seen).text.split('\n')).toEqual([
      'MASTERS  0.5.0+abc1234  m1 (leader), m2, m3',
      'AGENTS   0.5.0+abc1234  12,000',
      '         0.1.0          37,997, 7 disconnected',
      '         unreachable    3',
      'TARGET   0.5.0+abc1234',
      'WARNING  unreachable and not checked: 3 agents',
      'NEXT     37,997 agents: a, b, c, ...',
      "         list them: mesoctl agent list --filter '!version==0.5.0+abc1234'",
      'ROLLBACK masters to 0.1.0: no, the cluster state has format 4 (accounts, the key-value store), 0.1.0 reads up to 3',
      '         agents to 0.1.0: no, 0.1.0 cannot read the checkpoint of 12,000 agents; a downgrade needs a drained agent, exported volumes and a new work directory',
      '',
    ]);
  });

  it('stays short and free of escape sequences for any agent version strings', () => {
    const groups = Array.from({ length: 500 }, (_, i) => group(`\u001b[2J${i}`, 1));
    const { text } = check(cluster([NEW], groups));
    expect(text).toMatch(/492 others +492\n/);
    expect(text).not.toContain('\u001b');
  });
});

it.each<[ClusterReleases['definitions'], boolean | undefined, string]>([
  [{ features: ['files'], examples: ['/web'] }, false, '(/web) use files'],
  [{ features: [], examples: [] }, true, 'the storage format is unchanged'],
  ['unknown', undefined, 'no built-in scheduler reports'],
])('evaluates a downgrade when the features of definitions are %j', (definitions, isPossible, reason) => {
  const { rollback, verdict } = check(cluster([NEW], [], { registry: RAISED, definitions }), { to: BEFORE_SECRETS });
  expect(rollback.masters[0]).toMatchObject({ isPossible, reason: expect.stringContaining(reason) });
  expect(verdict === 'REFUSED').toBe(isPossible === false);
});
