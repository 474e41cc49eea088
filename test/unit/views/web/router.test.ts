import { expect, test } from 'vitest';
import { entityPath } from '../../../../src/views/web/components/entity-link.js';
import { detailPath, matchPath, pathOfMesosUiLink } from '../../../../src/views/web/shell/router.js';

test('ids with special characters round-trip through a path', () => {
  const path = detailPath('tasks', 'f-1', 'a/b c%?#');
  expect(matchPath('/tasks/:framework/:task', path)).toEqual({ framework: 'f-1', task: 'a/b c%?#' });
  expect(entityPath('tasks', 'f-1/a/b c%?#')).toBe(path);
});

test('a path matches only its own route', () => {
  expect(matchPath('/', '/')).toEqual({});
  expect(matchPath('/tasks', '/tasks/')).toEqual({});
  expect(matchPath('/tasks', '/tasks/f-1')).toBeUndefined();
  expect(matchPath('/agents/:id', '/agents')).toBeUndefined();
  expect(matchPath('/agents/:id', '/roles/web')).toBeUndefined();
  expect(matchPath('/agents/:id', '/agents/%zz')).toEqual({ id: '%zz' });
});

test.each([
  ['#/agents/S1', '/agents/S1'],
  ['#/slaves/S1', '/agents/S1'],
  ['#/agents/S1/browse?path=%2Ftmp', '/agents/S1'],
  ['#/agents/S1/frameworks/F1/executors/e', '/frameworks/F1'],
  ['#/frameworks', '/frameworks'],
  ['#/', undefined],
  ['#main', undefined],
  ['', undefined],
])('the Mesos UI link %s maps to %s', (hash, path) => expect(pathOfMesosUiLink(hash)).toBe(path));
