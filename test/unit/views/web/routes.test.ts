import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROUTES } from '../../../../src/views/web/routes.js';
import { projectRoot } from '../../../harness/process.mjs';

it('links every page to a guide that exists', () => {
  expect(ROUTES.filter(({ guide }) => !existsSync(join(projectRoot, 'docs', `${guide}.md`)))).toEqual([]);
});

it('gives each sidebar entry its own key, and keeps the released keys', () => {
  const keys = ROUTES.flatMap(({ nav, path }) => (nav === undefined ? [] : [[nav.goKey, path]]));
  expect(new Set(keys.map(([key]) => key)).size).toBe(keys.length);
  expect(Object.fromEntries(keys)).toMatchObject({
    ...{ o: '/', e: '/events', c: '/projects', p: '/apps', b: '/jobs', t: '/tasks', u: '/routes', s: '/secrets' },
    ...{ v: '/volumes', a: '/agents', m: '/masters', n: '/maintenance', r: '/roles', d: '/usage' },
    ...{ f: '/frameworks', h: '/offers' },
  });
});
