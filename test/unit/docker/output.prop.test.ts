import { mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { EngineLogEntry } from '../../../src/runtime/docker/engine/engine.js';
import { OutputFiles } from '../../../src/runtime/docker/output/output-files.js';

let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'mesoctl-output-'));
});

afterEach(() => rm(directory, { recursive: true, force: true }));

const START_MS = Date.UTC(2026, 0, 1);

function timeAt(nanoseconds: number): string {
  const date = new Date(START_MS + Math.floor(nanoseconds / 1e6)).toISOString();
  return `${date.slice(0, -1)}${String(nanoseconds % 1e6).padStart(6, '0')}Z`;
}

/** Concatenates the rotated files and the current file, oldest first. */
async function textOf(sandbox: string, name: string): Promise<string> {
  const ages = (await readdir(sandbox)).flatMap((file) => {
    const [, age = '0'] = new RegExp(`^${name}(?:\\.(\\d+))?$`).exec(file) ?? [undefined, 'none'];
    return age === 'none' ? [] : [Number(age)];
  });
  const parts = ages
    .sort((a, b) => b - a)
    .map((age) => readFile(join(sandbox, age === 0 ? name : `${name}.${age}`), 'utf8'));
  return (await Promise.all(parts)).join('');
}

/** Truncates the file to simulate a crash during the last write. */
async function loseEnd(path: string, mark: { readonly inode: number; readonly size: number }, bytes: number) {
  const { ino, size } = await stat(path);
  await truncate(path, Math.max(ino === mark.inode ? mark.size : 0, size - bytes));
}

const entries = fc
  .array(
    fc.record({
      isError: fc.boolean(),
      // Generates equal timestamps, out-of-order timestamps and long gaps.
      stepNs: fc.oneof(fc.constant(0), fc.nat(2_000_000), fc.nat(20_000_000_000)),
      lateNs: fc.nat(1_000),
      length: fc.nat(40),
    }),
    { maxLength: 60 },
  )
  .map((rows): readonly EngineLogEntry[] => {
    let now = 1_000_000;
    const last = { stdout: 0, stderr: 0 };
    return rows.map(({ isError, lateNs, length, stepNs }, index) => {
      now += stepNs;
      const name = isError ? 'stderr' : 'stdout';
      last[name] = Math.max(last[name], now - lateNs);
      return { name, time: timeAt(last[name]), data: Buffer.from(`${index}${'.'.repeat(length)}\n`) };
    });
  });

describe('Docker output files in the sandbox', () => {
  it('contain every line exactly once, wherever the agent crashes', async () => {
    let trial = 0;
    await fc.assert(
      fc.property(
        entries,
        fc.array(fc.nat(60), { maxLength: 4 }),
        fc.integer({ min: 20, max: 500 }),
        fc.nat(60),
        async (log, kills, maxBytes, lostBytes) => {
          const sandboxDir = await mkdtemp(join(directory, `${trial++}-`));
          const options = { sandboxDir, recordPath: `${sandboxDir}.record`, maxBytes, oldFiles: 100 };
          for (const end of [...kills, log.length]) {
            const files = await OutputFiles.open(options);
            const start = files.begin();
            for (const entry of log.slice(0, end))
              if (start === undefined || entry.time >= start) await files.add(entry);
            await files.settle();
            // Simulate a crash by discarding the record that `close` writes.
            const record = await readFile(options.recordPath);
            await files.close();
            if (end === log.length) continue;
            await writeFile(options.recordPath, record);
            for (const name of ['stdout', 'stderr'] as const)
              await loseEnd(join(sandboxDir, name), JSON.parse(String(record))[name].mark, lostBytes);
          }
          for (const name of ['stdout', 'stderr']) {
            const written = log.filter((entry) => entry.name === name).map(({ data }) => data.toString());
            expect(await textOf(sandboxDir, name)).toBe(written.join(''));
          }
        },
      ),
      { numRuns: 25 },
    );
  });
});
