/** The commands that `why` lists for a lost volume, run from top to bottom, bring back its backup. */
import { beforeAll, expect, it } from 'vitest';
import { loadModel, type Play } from './load-model.js';
import type { ProjectFile } from './project-file.js';

let play: Play;
beforeAll(async () => {
  play = await loadModel();
});

/** Returns what happens from the first `why` on. */
async function repair(edit: Partial<ProjectFile>, events: readonly string[]) {
  const steps = [{ do: 'project deploy', edit }, ...events.map((event) => ({ do: event }))];
  const { error, transcript } = await play({ seed: 1, steps });
  expect(error, transcript.join('\n')).toBeUndefined();
  return transcript.slice(transcript.findIndex((line) => line.startsWith('mesoctl why'))).join('\n');
}

it.for([
  ['a shared volume', {}],
  ['two shared volumes', { hasWal: true }],
  ['the volume of an instance', { isPerInstance: true }],
  ['two volumes of an instance', { isPerInstance: true, hasWal: true }],
] as const)('restores %s of a lost agent without a refusal', async ([, edit]) => {
  const text = await repair({ ...edit, hasBackup: true }, ['schedule', 'gone']);
  expect(text).toMatch(/^mesoctl volume restore /m);
  expect(text).not.toMatch(/^mesoctl volume (import|delete)|Error:/m);
  expect(text.match(/^mesoctl why/gm), text).toHaveLength(1);
});

it('restores a shared volume whose only copy is an orphan that has left with its agent', async () => {
  const steps = [
    { do: 'project deploy', edit: { hasBackup: true } },
    { do: 'snapshot' },
    { do: 'project deploy', edit: { volume: 'other' } },
    ...['schedule', 'snapshot restore', 'gone', 'takeover'].map((event) => ({ do: event })),
  ] as const;
  const { error, transcript } = await play({ seed: 1, steps });
  expect(error).toBeUndefined();
  const [, text] = transcript.join('\n').split('# repair');
  expect(text).toMatch(/^mesoctl volume restore shop:other .*\n +Restoring /m);
  expect(text).not.toMatch(/^mesoctl volume import|Error:/m);
});

it('repeats a restore with --agent if the agent of its volume is gone', async () => {
  const events = ['schedule', 'gone', 'project stop shop', 'volume restore shop'].map((event) => ({ do: event }));
  const { transcript } = await play({
    seed: 1,
    steps: [{ do: 'project deploy', edit: { hasBackup: true } }, ...events],
  });
  expect(transcript.join('\n')).toMatch(/no longer in the cluster \| Try: mesoctl volume restore shop --agent AGENT$/m);
});

it('lists an import if the project has no backups', async () => {
  expect(await repair({ hasBackup: false }, ['gone'])).toMatch(/^mesoctl volume import shop:data /m);
});
