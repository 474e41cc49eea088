/** Classic BPF instructions, and comparisons of 64-bit system call arguments in 32-bit halves. Pure. */
import type { Condition, SeccompRule } from './profile.js';

export interface Instruction {
  readonly code: number;
  /** Number of instructions to skip if the comparison is true (`yes`) or false (`no`). */
  readonly yes: number;
  readonly no: number;
  readonly value: number;
}

/** Opcode that loads a word of `struct seccomp_data` by offset. */
export const LOAD = 0x20;
export const OP = { skip: 0x05, equal: 0x15, above: 0x25, atLeast: 0x35, mask: 0x54, return: 0x06 } as const;

const ARGUMENTS_AT = 16;
const LOW_WORD_MASK = 0xffff_ffffn;

export function statement(code: number, value: number): Instruction {
  return { code, yes: 0, no: 0, value };
}

export function jump(code: number, value: number, yes: number, no: number): Instruction {
  return { code, yes, no, value };
}

/** A jump target: the next instruction, the end of the satisfied condition, or the end of the failed rule. */
type JumpTarget = 'next' | 'holds' | 'fails';
type Step = readonly [code: number, value: bigint, yes?: JumpTarget, no?: JumpTarget];

/** Emits code that returns the rule's action if all conditions hold, and otherwise falls through. */
export function conditionsCode({ action, conditions }: SeccompRule): readonly Instruction[] {
  const parts = conditions.map(stepsOf);
  const length = parts.flat().length + 1;
  const code: Instruction[] = [];
  for (const steps of parts) {
    const end = code.length + steps.length;
    for (const [operation, value, yes = 'next', no = 'next'] of steps) {
      const here = code.length + 1;
      const distance = { next: 0, holds: end - here, fails: length - here };
      code.push(jump(operation, Number(value), distance[yes], distance[no]));
    }
  }
  return [...code, statement(OP.return, action)];
}

function stepsOf({ index, operator, other, value }: Condition): readonly Step[] {
  const offset = BigInt(ARGUMENTS_AT + 8 * index);
  const [loadLow, loadHigh]: readonly [Step, Step] = [
    [LOAD, offset],
    [LOAD, offset + 4n],
  ];
  const [low, high] = [value & LOW_WORD_MASK, value >> 32n];
  /** Compares the high halves, then the low halves with `code` if those are equal. */
  const compare = (code: number, isWanted: boolean): readonly Step[] => {
    const [yes, no]: readonly [JumpTarget, JumpTarget] = isWanted ? ['holds', 'fails'] : ['fails', 'holds'];
    return [loadHigh, [OP.above, high, yes, 'next'], [OP.equal, high, 'next', no], loadLow, [code, low, yes, no]];
  };
  switch (operator) {
    case 'EQ':
      return [loadHigh, [OP.equal, high, 'next', 'fails'], loadLow, [OP.equal, low, 'holds', 'fails']];
    case 'NE':
      return [loadHigh, [OP.equal, high, 'next', 'holds'], loadLow, [OP.equal, low, 'fails', 'holds']];
    case 'GT':
      return compare(OP.above, true);
    case 'GE':
      return compare(OP.atLeast, true);
    case 'LT':
      return compare(OP.atLeast, false);
    case 'LE':
      return compare(OP.above, false);
    case 'MASKED_EQ': {
      const wanted = other & value;
      return [
        loadHigh,
        [OP.mask, high],
        [OP.equal, wanted >> 32n, 'next', 'fails'],
        loadLow,
        [OP.mask, low],
        [OP.equal, wanted & LOW_WORD_MASK, 'holds', 'fails'],
      ];
    }
  }
}
