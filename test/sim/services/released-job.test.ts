/** The wait limit of a job whose record release 30911955 wrote. See test/fixtures/README.md. */
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { expect, it } from 'vitest';
import type { StoredRecord } from '../../../src/services/core/protocol/protocol.js';
import { WRITE_SEQUENCE_KEY } from '../../../src/services/shell/ordered-writes.js';
import { RecordCodec } from '../../../src/services/store/record-codec.js';
import { SERVICES_NAMESPACE } from '../../../src/wire/validation/store-call.js';
import { JobSimulation } from './job-simulation.js';

const FIXTURE = join(import.meta.dirname, '../../fixtures/state-30911955/master/registry/registry.sqlite');
const MINUTE_MS = 60_000;

/** Decodes the services store of the fixture. It opens a copy, because SQLite creates files next to a database. */
function readReleasedRecords(): readonly StoredRecord[] {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-released-'));
  copyFileSync(FIXTURE, join(directory, 'registry.sqlite'));
  const database = new Sqlite(join(directory, 'registry.sqlite'));
  try {
    const query = database.prepare('SELECT key, value FROM store_entries WHERE namespace = ? ORDER BY key');
    const entries = query.all(SERVICES_NAMESPACE) as { key: string; value: Uint8Array }[];
    const codec = new RecordCodec();
    const decoding = codec.decode(entries.filter(({ key }) => key !== WRITE_SEQUENCE_KEY));
    for (;;) {
      const next = decoding.next();
      if (next.done === true) return [...next.value.records, ...codec.readInstances()];
    }
  } finally {
    database.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

it('reports a run of a job from release 30911955 as missed after an hour without an agent', () => {
  const world = new JobSimulation();
  world.cluster.agents.clear();
  for (const record of readReleasedRecords())
    if (record.kind === 'job' && record.job.spec.id === 'finished') world.stored.set('job finished', record);
  world.restart();
  world.answerTo({ type: 'run-job', jobId: 'finished' });
  const state = () => world.core.jobs.runsOf('finished')[0]?.state;
  world.advance(59 * MINUTE_MS);
  expect(state()).toBe('waiting');
  world.advance(2 * MINUTE_MS);
  expect(state()).toBe('missed');
});
