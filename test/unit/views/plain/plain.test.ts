import { describe, expect, it } from 'vitest';
import { createClusterModel } from '../../../../src/views/model/stream-model.js';
import {
  announceChanges,
  currentAnnouncementCursor,
  INITIAL_ANNOUNCEMENT_CURSOR,
} from '../../../../src/views/plain/announce-changes.js';
import { announceTotals } from '../../../../src/views/plain/announce-totals.js';
import { overviewLines } from '../../../../src/views/plain/overview-lines.js';
import { displayWidth } from '../../../../src/views/text/width.js';
import { ClusterStream } from '../../../bench/cluster-stream.js';
import { lostAgent, problemList } from '../../../harness/problems.js';

const NOW_MS = Date.UTC(2026, 10, 22, 13, 2, 31);

function open() {
  const stream = new ClusterStream({
    seed: 3,
    agents: 12,
    tasks: 80,
    frameworks: 14,
    eventsPerSecond: 40,
    startUnixMs: NOW_MS,
  });
  const model = createClusterModel();
  for (const event of stream.subscribe()) model.apply(event, NOW_MS);
  model.tick(NOW_MS);
  return { stream, model };
}

describe('overviewLines', () => {
  it('prints the cluster totals within 80 columns', () => {
    const { model } = open();
    const lines = overviewLines(model, NOW_MS);
    for (const line of lines) expect(displayWidth(line)).toBeLessThanOrEqual(80);
    const text = lines.join('\n');
    expect(text).toMatch(/^prod {2}leader m2:5050 {2}term 14 {2}up /);
    expect(text).toMatch(/^AGENTS +12 {2}active 12$/m);
    expect(text).toMatch(/^TASKS +80 {2}running 80$/m);
    expect(text).toMatch(/^CPU +[\d.,]+ +\d+% +[\d.,]+ +\d+% +[\d.,]+ +\d+% +384$/m);
    expect(text).toMatch(/^and 4 more$/m);
    expect(text).toContain('no problems');
    // A single snapshot has no history, so a rate of 0 would be misleading.
    expect(text).not.toMatch(/LAST|sent\/s|launches\/s/);
  });

  it('does not count held resources, or those of a drained agent, as free', () => {
    const { model } = open();
    const agent = (value: string, state: 'ACTIVE' | 'DRAINED', held: number) => ({
      agent_id: { value },
      state,
      total: { cpus: 8 },
      usage: { agent_id: { value }, held: { cpus: held } },
    });
    const freeCpus = () => Number(/^CPU(?: +\S+){4} +(\S+)/m.exec(overviewLines(model, NOW_MS).join('\n'))?.[1]);
    const before = freeCpus();
    const agents_updated = { agents: [agent('x', 'ACTIVE', 6), agent('y', 'DRAINED', 0)] };
    model.apply({ type: 'AGENTS_UPDATED', time: NOW_MS / 1000, agents_updated } as never, NOW_MS);
    model.tick(NOW_MS);
    expect(freeCpus()).toBeCloseTo(before + 2, 0);
    expect(overviewLines(model, NOW_MS)).toEqual(
      expect.arrayContaining(['held for claims: 6 CPU', 'unused on inactive agents: 8 CPU']),
    );
  });

  it('lists problems, and truncates and sanitizes untrusted names', () => {
    const { stream, model } = open();
    model.apply(
      {
        type: 'FRAMEWORKS_UPDATED',
        time: NOW_MS / 1000,
        frameworks_updated: {
          reason: 'SUBSCRIBED',
          frameworks: [
            {
              framework_id: { value: 'x' },
              state: 'DISCONNECTED',
              name: `\u001b[2J${'長'.repeat(60)}`,
              usage: { framework_id: { value: 'x' }, dominant_share: 1 },
            },
          ],
        },
      },
      NOW_MS,
    );
    for (const event of stream.advance(NOW_MS + 60_000)) model.apply(event, NOW_MS + 60_000);
    model.tick(NOW_MS + 60_000);
    const problems = problemList(lostAgent('a1', `evil\u001b[2J${'w'.repeat(200)}`, NOW_MS / 1000));
    model.apply({ type: 'PROBLEMS', time: NOW_MS / 1000 + 60, problems }, NOW_MS + 60_000);
    const lines = overviewLines(model, NOW_MS + 60_000);
    expect(lines.join('\n')).toMatch(/^\d+ problems?$/m);
    for (const line of lines) {
      expect(displayWidth(line)).toBeLessThanOrEqual(80);
      expect(line).not.toContain('\u001b');
    }
  });

  it('prints placeholders for an empty cluster', () => {
    const model = createClusterModel();
    const text = overviewLines(model, NOW_MS).join('\n');
    for (const words of ['health unknown', 'no roles', 'no frameworks']) expect(text).toContain(words);
  });
});

describe('announceTotals', () => {
  it('prints one "label: value" pair per line', () => {
    const lines = announceTotals(open().model, NOW_MS);
    for (const line of lines) expect(line).toMatch(/^[a-z0-9 ]+: \S/);
    expect(lines).toContain('agents: 12, active 12');
    expect(lines).toContain('problems: none');
    expect(lines.join('\n')).not.toContain('last 5 minutes');
  });
});

describe('announceChanges', () => {
  it('announces notable changes once in a few lines and omits routine ones', () => {
    const { stream, model } = open();
    const before = currentAnnouncementCursor(model);
    expect(announceChanges(model, before, NOW_MS).lines).toEqual([]);
    for (const event of stream.advance(NOW_MS + 120_000)) model.apply(event, NOW_MS + 120_000);
    const { lines, cursor } = announceChanges(model, before, NOW_MS + 120_000);
    expect(lines.length).toBeGreaterThan(0);
    expect(lines.length).toBeLessThanOrEqual(7);
    expect(lines.join('\n')).not.toMatch(/FINISHED|RUNNING/);
    expect(announceChanges(model, cursor, NOW_MS + 120_000).lines).toEqual([]);
  });

  it('announces a live and a lost connection', () => {
    const { model } = open();
    const { lines: live, cursor } = announceChanges(model, { ...INITIAL_ANNOUNCEMENT_CURSOR, sequence: 1e9 }, NOW_MS);
    expect(live[0]).toMatch(/live, the leader is m2:5050$/);
    model.disconnected({ reason: 'm2:5050 refused', retryAtUnixMs: NOW_MS + 4000 }, NOW_MS);
    const { lines: lost } = announceChanges(model, { ...cursor, sequence: 1e9 }, NOW_MS);
    expect(lost[0]).toMatch(/connection lost: m2:5050 refused; retrying in 4s$/);
  });
});
