import { expect, test } from 'vitest';
import { excerptLog } from '../../../src/views/text/log-excerpt.js';

const FRAMES = new Array<string>(10).fill('    at Layer.handleError (layer.js:1:1)');
const REQUESTS = new Array<string>(10).fill('GET / 200');

test.each([
  ['a stack trace', ['start', 'TypeError: x', ...FRAMES], ['TypeError: x', ...FRAMES]],
  ['an access log', ['ERROR old', 'FATAL: new', ...FRAMES, ...REQUESTS], ['FATAL: new', '...', ...REQUESTS]],
])('keeps the last error that %s has displaced', (_, lines, expected) => {
  expect(excerptLog([lines])).toEqual(expected);
});

test('adds no earlier error if the last lines have one', () => {
  expect(excerptLog([['ERROR old', ...REQUESTS, 'panic: new']])).toEqual([...REQUESTS.slice(1), 'panic: new']);
});
