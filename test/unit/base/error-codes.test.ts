import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { EXIT_STATUS_OF_ERROR } from '../../../src/base/error.js';
import { projectRoot } from '../../harness/process.mjs';

it('docs/reference/errors.md lists every error code once, with its exit status', () => {
  const page = readFileSync(join(projectRoot, 'docs/reference/errors.md'), 'utf8');
  const documented = [...page.matchAll(/^\| `([A-Z_]+)` \| (\d+) /gm)].map(([, code, status]) => `${code} ${status}`);
  const defined = Object.entries({ ...EXIT_STATUS_OF_ERROR, USAGE: 2 }).map(([code, status]) => `${code} ${status}`);
  expect(documented.sort()).toEqual(defined.sort());
});
