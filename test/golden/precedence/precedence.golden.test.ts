/** Replays one script for each rule of src/offers/precedence.ts. ../sharing/interpreter.ts describes the language. */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { CLAIM_RULES, KEEP_RULES } from '../../../src/offers/precedence.js';
import { replayScripts } from '../replay.js';
import { SharingInterpreter } from '../sharing/interpreter.js';

const directory = new URL('./', import.meta.url);
const rules = [...CLAIM_RULES, ...KEEP_RULES];

describe('golden scripts of precedence', () => {
  replayScripts(directory, () => new SharingInterpreter());

  it('has one script for each rule, and no other', () => {
    const scripts = readdirSync(directory).filter((file) => file.endsWith('.txt'));
    expect(new Set(scripts)).toEqual(new Set(rules.map(({ name }) => `${name}.txt`)));
  });

  it.each(rules)('shows $name deciding for the $winner in its script', ({ name, winner }) => {
    const decision = new RegExp(
      `^[\\d:]+ \\[${name}\\] .* ${winner === 'challenger' ? 'wins' : 'loses'} against `,
      'm',
    );
    expect(readFileSync(new URL(`${name}.txt`, directory), 'utf8')).toMatch(decision);
  });
});
