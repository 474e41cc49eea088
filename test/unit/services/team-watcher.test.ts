/** An incomplete list of teams would lift their policies, so the scheduler must never see one. */
import { expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { watchTeams } from '../../../src/services/shell/team-watcher.js';

const [START, END] = [{ type: 'SUBSCRIBED' }, { type: 'SNAPSHOT_END' }];
const snapshot = (name: string) => ({ type: 'SNAPSHOT', snapshot: { teams: [{ name }] } });
const UPDATE = { type: 'TEAMS_UPDATED', teams_updated: { removed: ['a'], teams: [{ name: 'b' }] } };

async function reportsOf(events: readonly object[], error?: MesoError) {
  const over = new AbortController();
  const reports: ReadonlyMap<string, unknown>[] = [];
  async function* watch() {
    yield* events;
    over.abort();
    if (error) throw error;
  }
  await watchTeams({ watch } as never, over.signal, (teams) => void reports.push(teams));
  return reports.map((teams) => [...teams.keys()].join());
}

it.each<[string, object[], string[]]>([
  ['an update', [UPDATE], ['b']],
  ['a disconnection', [{ type: 'HEARTBEAT' }, { type: 'DISCONNECTED' }], []],
  ['a partial snapshot', [START, snapshot('b')], []],
  ['a complete snapshot', [START, snapshot('b'), snapshot('c'), END], ['b,c']],
])('reports only complete lists of teams after %s', async (_, events, expected) => {
  expect(await reportsOf([START, snapshot('a'), END, ...events])).toEqual(['a', ...expected]);
});

it('assumes that an earlier master has no teams, but not one that denies access', async () => {
  expect(await reportsOf([], new MesoError('BAD_INPUT', 'unknown kind'))).toEqual(['']);
  await expect(reportsOf([], new MesoError('NOT_ALLOWED', 'denied'))).rejects.toThrow('denied');
});
