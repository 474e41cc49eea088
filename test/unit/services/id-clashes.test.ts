import { expect, it } from 'vitest';
import { AppTable } from '../../../src/services/core/model/app-table.js';
import { findIdClash } from '../../../src/services/core/validation/id-clashes.js';
import type { App } from '../../../src/services/records/apps.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';

const specOf = (id: string) => ({ id }) as AppSpec;
const put = (id: string) => [{ id, spec: specOf(id), basedOn: null }];

/** Builds scheduler state from `apps`, which maps each id to whether the app is being deleted. */
function stateWith(apps: Readonly<Record<string, boolean>>) {
  const entries = Object.entries(apps).map(
    ([id, isDeleting]) => [id, { spec: specOf(id), isDeleting } as App] as const,
  );
  return { apps: new AppTable(entries), groups: new Map() };
}

it('apps with a stored id clash can be changed, but no further app can join the clash', () => {
  const state = stateWith({ '/a': false, '/a/b': false });
  expect(findIdClash(state, put('/a'), new Map())).toBeUndefined();
  expect(findIdClash(state, put('/a/b'), new Map())).toBeUndefined();
  expect(findIdClash(state, put('/a/c'), new Map())).toContain('/a is an app');
});

it('an app that is being deleted blocks no id and cannot be recreated with a clashing id', () => {
  expect(findIdClash(stateWith({ '/a/b': true }), put('/a'), new Map())).toBeUndefined();
  expect(findIdClash(stateWith({ '/a': true, '/a/b': false }), put('/a'), new Map())).toContain('/a is a group');
});
