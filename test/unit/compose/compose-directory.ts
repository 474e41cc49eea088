/** A temporary project directory named `shop`, whose Compose file is converted without a cluster. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { readDefinitionSources } from '../../../src/cli/shared/files/definition-files.js';
import { diskFiles } from '../../../src/cli/shared/files/disk-files.js';
import type { Json } from '../../../src/compose/compose-schema.js';
import { type ComposeFlags, convertCompose } from '../../../src/compose/convert-compose.js';

export type Files = Readonly<Record<string, string | Uint8Array>>;

export interface ConvertOptions extends ComposeFlags {
  readonly env?: Record<string, string>;
  readonly isPiped?: boolean;
}

/** Returns the path of compose.yaml. Shell scripts are executable, and only their owner can read files named `password`. */
export function writeProject(compose: Files[string], files: Files = {}): string {
  const parent = mkdtempSync(join(tmpdir(), 'mesoctl-compose-'));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  for (const [name, content] of Object.entries({ 'compose.yaml': compose, ...files })) {
    const path = join(parent, 'shop', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content, { mode: name.endsWith('.sh') ? 0o755 : name.endsWith('password') ? 0o600 : 0o644 });
  }
  return join(parent, 'shop/compose.yaml');
}

export async function convertFile(
  paths: string | readonly string[],
  { env = {}, isPiped = false, ...flags }: ConvertOptions = {},
) {
  const sources = await readDefinitionSources([paths].flat());
  const result = convertCompose(
    diskFiles,
    sources.map((source) => ({ ...source, file: basename(source.file), isPiped })),
    flags,
    env,
  );
  const document = result.source.value;
  return {
    ...result,
    document,
    services: document.services as Record<string, Json>,
    notes: result.notes.map(({ message }) => message),
    notedServices: result.notes.map(({ service }) => service),
  };
}

/** Returns the lines of the error, or none if the conversion succeeds. */
export function errorsOf(result: Promise<unknown>): Promise<readonly string[]> {
  return result.then(
    () => [],
    (error: Error) => error.message.split('\n'),
  );
}
