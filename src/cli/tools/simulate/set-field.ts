/**
 * Applies overrides such as `--set frameworks.*.scheduler.delay=5s` before validation, so that a variation needs no
 * second file. A path joins keys and list indexes with dots, and `*` selects all elements of a list.
 */
import { parse } from 'yaml';
import { MesoError } from '../../../base/error.js';
import type { ScenarioIssue } from './scenario-error.js';

type Container = Record<string, unknown>;

/** Returns a copy of `document` with the assignments applied. Throws BAD_INPUT. */
export function setFields(document: unknown, assignments: readonly string[]): unknown {
  const copy = structuredClone(document);
  for (const assignment of assignments) {
    const path = pathOf(assignment);
    if (path === '') throw new MesoError('BAD_INPUT', `--set ${assignment}: expected PATH=VALUE, as in --set seed=7`);
    setAt(copy, path.split('.'), readValue(assignment), assignment);
  }
  return copy;
}

/** Whether the assignment sets the invalid field or one of its ancestors, or names the unknown key. */
export function causesIssue(assignment: string, { path, unknownKey }: ScenarioIssue): boolean {
  const field = unknownKey === undefined ? path : [...path, unknownKey];
  const assigned = pathOf(assignment).split('.');
  // An assignment below an unknown key creates that key, so the rest of its path does not matter.
  const parts = unknownKey === undefined ? assigned : assigned.slice(0, field.length);
  return (
    parts.length <= field.length &&
    parts.every((part, i) => part === String(field[i]) || (part === '*' && typeof field[i] === 'number'))
  );
}

function pathOf(assignment: string): string {
  return assignment.slice(0, Math.max(0, assignment.indexOf('='))).trim();
}

function readValue(assignment: string): unknown {
  const text = assignment.slice(assignment.indexOf('=') + 1);
  try {
    return parse(text);
  } catch {
    throw new MesoError('BAD_INPUT', `--set ${assignment}: "${text}" is not valid YAML`);
  }
}

function setAt(holder: unknown, [part = '', ...rest]: readonly string[], value: unknown, assignment: string): void {
  if (typeof holder !== 'object' || holder === null)
    throw new MesoError('BAD_INPUT', `--set ${assignment}: cannot set "${part}" on a scalar value`);
  if (Array.isArray(holder) && part === '*') {
    for (let i = 0; i < holder.length; i++) setAt(holder, [String(i), ...rest], value, assignment);
    return;
  }
  if (Array.isArray(holder) && !(/^(0|[1-9]\d*)$/.test(part) && Number(part) < holder.length))
    throw new MesoError(
      'BAD_INPUT',
      `--set ${assignment}: invalid index "${part}" for a list of length ${holder.length}`,
      {
        suggestions: ['0 for the first, * for all'],
      },
    );
  if (['__proto__', 'constructor', 'prototype'].includes(part))
    throw new MesoError('BAD_INPUT', `--set ${assignment}: unknown field "${part}"`);
  const container = holder as Container;
  if (rest.length === 0) container[part] = value;
  else {
    container[part] ??= {};
    setAt(container[part], rest, value, assignment);
  }
}
