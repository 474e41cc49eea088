import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openArchiveImage } from '../../../src/runtime/provision/archive/open-archive-image.js';
import { parseImageReference } from '../../../src/runtime/provision/reference.js';
import { savedFiles } from '../../contract/images/saved-image.js';
import { tar } from '../fetcher/archives.js';

test.each([
  ['app:latest', 'app'],
  ['app', 'app:latest'],
])('the archive %s.tar provides the image %s, but no other tag', async (saved, name) => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-archives-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, `${saved}.tar`), tar(savedFiles({ app: { layers: [tar([{ path: 'a' }])] } })));
  const { signal } = new AbortController();
  const resolve = (image: string) =>
    openArchiveImage({ directory, reference: parseImageReference(image) }, directory).resolve(signal);
  expect((await resolve(name)).layers).toHaveLength(1);
  await expect(resolve('app:2')).rejects.toThrow('not found');
});
