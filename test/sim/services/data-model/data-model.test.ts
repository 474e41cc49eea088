/** A sample of the data model's seeds, and the sequences in which it has found faults. */
import { beforeAll, describe, expect, it } from 'vitest';
import { checkSeed } from './check-seed.js';
import { loadModel, type Play } from './load-model.js';
import type { Operator } from './operator.js';
import type { ProjectFile } from './project-file.js';
import { basicScenarioOf, type Step } from './scenario.js';

let play: Play;
beforeAll(async () => {
  play = await loadModel();
});

const deploy = (edit: Partial<ProjectFile> = {}): Step => ({ do: 'project deploy', edit });
const MOVE = ['project stop shop', 'volume export $VOLUME $FILE', 'volume import $VOLUME $FILE --agent $AGENT'];

const SEQUENCES: Readonly<Record<string, readonly (Step | string)[]>> = {
  'backs up the own volume of a service that has left the file': [
    { do: 'app deploy', edit: { hasWiki: true } },
    deploy(),
    'schedule',
    deploy({ hasWiki: false }),
    'volume backup shop',
  ],
  'does not recreate a volume that a move has left behind': [
    deploy({ isPerInstance: true, hasWal: true }),
    deploy({ hasWal: false }),
    ...MOVE,
    deploy({ hasWal: true }),
  ],
  'does not hide such a volume behind a new shared one': [
    { do: 'app deploy', edit: { hasWal: true } },
    deploy({ hasWal: false }),
    ...MOVE,
    deploy({ hasWal: true }),
  ],
  'does not recreate an unmounted volume that was lost with its agent': [
    deploy({ isPerInstance: true, hasWal: true }),
    deploy({ hasWal: false }),
    'schedule',
    'gone',
    'volume restore shop --agent $AGENT',
    deploy({ hasWal: true }),
  ],
  'leads on if the only data is an orphan with two volumes': [
    deploy({ isPerInstance: true, hasWal: true }),
    'gone',
    'app wipe $INSTANCE',
    'return',
    'project delete shop --volumes',
  ],
  'leads on if an outdated copy also has an unmounted volume': [
    deploy({ isPerInstance: true }),
    deploy({ volume: 'other' }),
    ...MOVE,
    'app scale shop/db 2',
  ],
  'leads on if an instance waits for an unfinished import on another agent than its shared volume': [
    { do: 'app deploy', edit: { hasWal: true } },
    ...MOVE,
    'project delete shop',
    { do: 'project deploy --force', edit: { volume: 'other', failing: 'db' } },
    'app scale shop/db 2',
  ],
  'leads on if a service mounts a deleted volume that no release creates': [
    deploy({ hasWal: true }),
    'gone',
    deploy({ volume: 'other' }),
  ],
  'leads on if a repeated restore finds one of its volumes in use': [
    deploy({ hasWal: true }),
    deploy({ hasWiki: true }),
    'volume backup shop',
    'project stop shop',
    { do: 'volume restore shop --replace', interruptAfter: 4 },
  ],
  'warns of writes that a restored snapshot has forgotten': [
    deploy(),
    'snapshot',
    ...MOVE.slice(0, 2),
    'project start shop',
    'snapshot restore',
    ...MOVE.slice(2),
  ],
  'does not hide the lost volume of a deleted project behind a shared one': [
    'app deploy',
    'gone',
    'project delete shop',
  ],
  'leads on after the loss of two shared volumes': [deploy({ hasWal: true }), 'gone'],
  'leads on if a file connects a lost volume with one on another agent': [
    deploy(),
    'gone',
    'app delete shop/db',
    deploy({ hasWal: true }),
  ],
  'waits after a snapshot restore, even if the agent of the newer copy is gone': [
    deploy(),
    'snapshot',
    ...MOVE,
    'project start shop',
    'snapshot restore',
    { do: 'gone', pick: 1 },
    'takeover',
  ],
  'returns its data to an instance that a restored snapshot has forgotten': [
    deploy({ isPerInstance: true, hasWal: true }),
    'snapshot',
    'app scale shop/db 2',
    'snapshot restore',
    'app scale shop/db 2',
  ],
  'does not return to the volume of a restored snapshot while a deployment waits': [
    deploy(),
    'snapshot',
    deploy({ volume: 'other' }),
    'snapshot restore',
    deploy(),
  ],
  'does not recreate a volume whose orphan has left with its agent': [
    deploy(),
    'snapshot',
    deploy({ volume: 'other' }),
    'snapshot restore',
    'gone',
    'takeover',
  ],
  'does not start an instance empty whose orphan has left with its agent': [
    deploy({ isPerInstance: true, hasWal: true }),
    'snapshot',
    'app scale shop/db 2',
    'snapshot restore',
    { do: 'gone', pick: 1 },
    'takeover',
    'project delete shop',
    deploy(),
    'app scale shop/db 2',
  ],
  'stays with its host path if a restored snapshot has forgotten the adoption': [
    { do: 'app deploy', edit: { hasFiles: true } },
    'snapshot',
    deploy(),
    'snapshot restore',
  ],
  'starts no old image on upgraded data while an update is paused': [
    deploy({ isPerInstance: true }),
    'app scale shop/db 2',
    { do: 'app set shop/db', edit: { image: 2, failing: 'db' }, isDetached: true },
    'app pause shop/db',
  ],
  'creates no volume apart from its service when a restart supersedes a deployment': [
    deploy({ hasWal: true }),
    'partition',
    deploy({ volume: 'other' }),
    'project restart shop',
  ],
  "restores a former instance's backup into a second instance that has never started": [
    deploy({ isPerInstance: true, hasWal: true }),
    'volume backup shop',
    'app wipe $INSTANCE',
    'schedule',
    'project stop shop',
    'volume export $VOLUME $FILE',
    'volume import $VOLUME $FILE --agent $AGENT --replace --finish',
    'app scale shop/db 2',
    'project stop shop',
    { do: 'volume restore shop --replace', interruptAfter: 3 },
  ],
  'retains the backup before a collapse after the volume has left the service': [
    deploy({ isPerInstance: true }),
    'schedule',
    'erase',
    'schedule',
    deploy({ volume: 'other' }),
    'schedule',
    'schedule',
  ],
  'holds an unmounted volume after a snapshot restore, although another volume was imported': [
    deploy({ isPerInstance: true }),
    'snapshot',
    'project stop shop',
    'volume export $VOLUME $FILE',
    deploy({ volume: 'other' }),
    'project stop shop',
    'volume export $CURRENT $FILE',
    'volume import $CURRENT $FILE --agent $AGENT',
    'project start shop',
    'snapshot restore',
    'volume import $CURRENT $FILE --replace',
  ],
  'advises no move of a copy that is older than an orphan': [
    deploy({ hasWal: true }),
    ...MOVE,
    'snapshot',
    'volume export shop:wal wal.tar',
    'volume import shop:wal wal.tar --agent m2',
    'project start shop',
    'snapshot restore',
  ],
  'holds the copy that an import replaced after the snapshot, if an instance was waiting for that import': [
    deploy({ isPerInstance: true }),
    'project stop shop',
    'volume export $VOLUME $FILE',
    { do: 'volume import $VOLUME $FILE --agent $AGENT', interruptAfter: 1 },
    'app scale shop/db 2',
    'snapshot',
    'project stop shop',
    'volume import $CURRENT $FILE --agent $AGENT',
    'project start shop',
    'snapshot restore',
  ],
  'holds an emptied volume for the earlier definition while the app moves to another volume': [
    deploy({ isPerInstance: true, isProtected: true }),
    deploy({ hasWiki: true }),
    'erase',
    { do: 'project deploy --accept-data-risk', edit: { volume: 'other' } },
    { do: 'project deploy --force --accept-data-risk', edit: { volume: 'data' } },
  ],
  'leaves an instance on its volume if a paused update has reached only another instance': [
    deploy({ isPerInstance: true }),
    'drain',
    deploy({ volume: 'other' }),
    'app scale shop/db 2',
    'app scale shop/db 1',
    'app pause shop/db',
  ],
  'names the volume of a switch whose consent a snapshot restore has forgotten': [
    deploy({ isPerInstance: true }),
    'snapshot',
    deploy({}),
    { do: 'project deploy --accept-data-risk', edit: { volume: 'other' } },
    'snapshot restore',
    'project deploy --prune',
    deploy({ volume: 'data' }),
  ],
  'mounts a restored volume again after the service has run on the other one alone': [
    deploy({ hasWal: true, isPerInstance: true }),
    'volume backup shop',
    'project stop shop',
    { do: 'volume restore shop --replace', pick: 2, interruptAfter: 4 },
    deploy({ hasWal: false }),
    deploy({ hasWal: true }),
  ],
  'restores no further instance for a move whose target was lost': [
    deploy({ isPerInstance: true, hasWal: true }),
    'volume backup shop',
    'app wipe $INSTANCE',
    'project stop shop',
    'schedule',
    { do: 'volume restore $INSTANCE --agent $AGENT', interruptAfter: 3 },
    'gone',
  ],
  'reports the volume that a service leaves for one that has outlasted its project': [
    deploy(),
    'project delete shop',
    deploy({ volume: 'other' }),
    deploy({ volume: 'data' }),
  ],
};

it.for(Object.entries(SEQUENCES))('%s', async ([, sequence]) => {
  const steps = sequence.map((step) => (typeof step === 'string' ? { do: step } : step));
  const { error, transcript } = await play({ seed: 1, steps });
  expect(error, transcript.join('\n')).toBeUndefined();
});

describe.for([{}, { hasWal: true }, { isPerInstance: true, hasWal: true }])('with the volumes %j', (edit) => {
  it.for([
    ['an older disk', {}, ['disk snapshot', 'app restart shop/db', 'volume backup shop', 'older disk']],
    ['an emptying', { isProtected: true }, ['app restart shop/db', 'volume backup shop', 'erase']],
  ] as const)('leads to the backup after %s, and backs up nothing meanwhile', async ([, more, lines]) => {
    const steps = [deploy({ ...edit, ...more }), ...[...lines, 'schedule'].map((line) => ({ do: line }))];
    const { covered, error, transcript } = await play({ seed: 1, steps });
    const outcome = [error, covered.has('advised volume restore'), covered.has('project start --accept-data-risk')];
    expect(outcome, transcript.join('\n')).toEqual([undefined, true, false]);
  });

  it('leads to the acceptance of an older disk if no backup is newer', async () => {
    const lines = ['volume backup shop', 'disk snapshot', 'app restart shop/db', 'older disk'];
    const { covered, error, transcript } = await play({
      seed: 1,
      steps: [deploy(edit), ...lines.map((line) => ({ do: line }))],
    });
    const outcome = [error, covered.has('advised volume restore'), covered.has('project start --accept-data-risk')];
    expect(outcome, transcript.join('\n')).toEqual([undefined, false, true]);
  });
});

it.for([
  ['volume backup shop', /Warning: shop\/db\S* \(lost\) has no backup job/],
  ['app scale shop/db 1', /warning: a scale-down keeps the oldest data, even if that was lost/],
] as const)('warns in "%s" that one of two instances is lost', async ([command, warning]) => {
  const steps = [deploy({ isPerInstance: true }), { do: 'app scale shop/db 2' }, { do: 'gone' }, { do: command }];
  expect((await play({ seed: 1, steps })).transcript.join('\n')).toMatch(warning);
});

it.for([
  ['app rollback', [deploy({ image: 2 })]],
  ['app rollback', [deploy({ volume: 'other' })]],
  [
    'app abort',
    [{ do: 'app scale shop/db 2' }, { do: 'app set shop/db', edit: { image: 2, failing: 'db' }, isDetached: true }],
  ],
] as const)('warns in "%s" after %j, and starts the old version', async ([command, change]) => {
  const { covered, error, transcript } = await play({
    seed: 1,
    steps: [deploy(), ...change, { do: `${command} shop/db` }],
  });
  expect([error, covered.has(`warned ${command}`)], transcript.join('\n')).toEqual([undefined, true]);
  expect(transcript.join('\n').split('# repair')[0]).toMatch(
    /mesoctl app (rollback|abort) .*db:1 starts on \w+ with data=/s,
  );
});

it.for([false, true])('does not hide an orphan when per_instance changes from %s', async (isPerInstance) => {
  const [before, after] = [deploy({ isPerInstance }), deploy({ isPerInstance: !isPerInstance })];
  const steps = [{ do: 'snapshot' }, before, { do: 'snapshot restore' }, after];
  const { error, transcript } = await play({ seed: 1, steps });
  expect(error, transcript.join('\n')).toBeUndefined();
});

it.for([false, true])(
  'reports a return to a restored volume that never ran (per_instance: %s)',
  async (isPerInstance) => {
    const recovery = ['volume backup shop', 'rebuild', 'project deploy --no-start', 'volume restore shop'];
    const steps: Step[] = [
      deploy({ isPerInstance }),
      ...recovery.map((one) => ({ do: one })),
      { do: 'project deploy --accept-data-risk', edit: { volume: 'other' } },
      deploy({ volume: 'data' }),
    ];
    const finish = async ({ services }: Operator) => {
      const report = await services.problems(new AbortController().signal);
      expect(report?.problems.map(({ code }) => code)).toContain('volume-abandoned');
    };
    expect((await play({ seed: 1, steps, finish })).error).toBeUndefined();
  },
);

it('saves a copy before the advice after a snapshot restore overwrites it', async () => {
  const steps = [deploy(), ...['snapshot', ...MOVE, 'snapshot restore'].map((one) => ({ do: one }))];
  const { transcript } = await play({ seed: 1, steps });
  expect(transcript.join('\n')).toMatch(
    /export shop:data\/(\w+) \1-data\.tar .* import shop:data\/\1 \w+-data\.tar --replace/,
  );
});

it('advises no export from an agent that is gone, and finds the backup of its orphan', async () => {
  const later = [deploy({ volume: 'other' }), ...['schedule', 'snapshot restore', 'gone'].map((one) => ({ do: one }))];
  const { covered, error, transcript } = await play({ seed: 1, steps: [deploy(), { do: 'snapshot' }, ...later] });
  expect([error, covered.has('advised volume restore')]).toEqual([undefined, true]);
  expect(transcript.join('\n')).not.toContain('volume export');
});

it.for([
  [['project stop shop'], 1],
  [[], 0],
] as const)('warns of a host path after a snapshot restore only if no task is found: %j', async ([more, count]) => {
  const later = [...more, 'snapshot restore', 'project deploy --no-start'].map((one) => ({ do: one }));
  const steps = [deploy({ hasFiles: true }), { do: 'snapshot' }, deploy({ image: 2 }), ...later];
  const [output = ''] = (await play({ seed: 1, steps })).transcript.join('\n').split('# repair');
  expect(output.match(/no task of it was found .* \/srv\/files/g) ?? []).toHaveLength(count);
});

const FAILED_SEEDS = [
  ...[1_000_683, 2_000_046, 2_000_568, 3_000_009, 3_000_434, 4_000_059, 4_001_548, 4_001_605, 5_000_575, 5_000_977],
  ...[
    5_001_878, 6_000_074, 7_000_252, 7_000_894, 8_002_564, 9_000_081, 9_001_043, 9_002_508, 9_002_787, 10_001_188,
    10_001_535, 10_004_004, 10_004_990, 11_004_022, 11_006_128, 12_001_950, 13_004_829, 13_012_875, 13_017_390,
    15_004_864, 20_004_618, 21_001_587, 23_002_470, 23_013_248,
  ],
];

it.for(FAILED_SEEDS)('passes the seed %i, which has found a fault', async (seed) => {
  await expect(checkSeed(play, seed, basicScenarioOf)).resolves.toBeDefined();
});

/** Everything that has to succeed in some seed, so that the model cannot pass by being refused. */
const EXERCISED = [
  ...['app deploy', 'project deploy --prune', 'project deploy --no-start', 'project deploy --force'],
  ...['project rollback', 'project rollback --accept-data-risk', 'app rollback', 'app rollback --accept-data-risk'],
  ...['project stop', 'project start', 'project restart', 'project delete', 'project delete --volumes'],
  ...['app set', 'app pause', 'app resume', 'app abort', 'project abort'],
  ...['app scale', 'app restart', 'app delete', 'app wipe', 'task kill', 'volume delete', 'volume export'],
  ...['volume import --agent', 'volume import --replace', 'volume import --finish', 'interrupted volume import'],
  ...['volume restore --agent', 'volume restore --replace', 'volume restore ID', 'interrupted volume restore'],
  ...['volume backup', 'schedule', 'retention', 'erase', 'agent drain', 'agent gone', 'power loss', 'partition'],
  ...['return of drained machine', 'return of unreachable machine', 'return of gone machine'],
  ...['takeover', 'snapshot restore', 'rebuild', 'advised volume restore', 'advised volume delete'],
  ...['older disk', 'earlier file', 'project deploy --accept-data-risk', 'project start --accept-data-risk'],
];
/** A few seeds that cover that list. If the scenarios change, further seeds fill the gaps. */
const SAMPLE = [1253, 1277, 1288, 1290, 1305, 1308, 1444, 1471, 1554];
const SAMPLE_WITH_ACCIDENTS = [0, 2, 3, 27, 42, 824];
const MAX_EXTRA_SEEDS = 300;

it('keeps both invariants in seeds that exercise every command', { timeout: 600_000 }, async () => {
  const missing = new Set(EXERCISED);
  for (const seed of SAMPLE) for (const name of await checkSeed(play, seed, basicScenarioOf)) missing.delete(name);
  for (const seed of [...SAMPLE_WITH_ACCIDENTS, ...Array(MAX_EXTRA_SEEDS).keys()])
    if (missing.size > 0) for (const name of await checkSeed(play, seed)) missing.delete(name);
  expect([...missing]).toEqual([]);
});
