/**
 * Parses seccomp profiles in the format of Docker and Podman. Unknown values are errors unless they are only
 * descriptive. Pure.
 */
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { type CapabilityName, capabilityMaskFromNames, parseCapabilityName } from '../../wire/capability-sets.js';
import { tryParseHandwrittenJson } from '../../wire/json/json.js';

export type Operator = 'NE' | 'LT' | 'LE' | 'EQ' | 'GE' | 'GT' | 'MASKED_EQ';

/** A comparison on one system call argument. */
export interface SeccompArgCondition {
  readonly index: number;
  readonly operator: Operator;
  /** The operand. For MASKED_EQ it is the mask, and `other` is the expected result. */
  readonly value: bigint;
  readonly other: bigint;
}

/** A rule's `includes` or `excludes` selector. Empty fields impose no condition. */
export interface SeccompRuleSelector {
  /** A capability bit set (`wire/capability-sets.ts`). */
  readonly capabilities: bigint;
  readonly architectures: readonly string[];
  readonly minKernelVersion?: readonly [major: number, minor: number] | undefined;
}

export interface SeccompRule {
  readonly names: readonly string[];
  /** The action, as a SECCOMP_RET_* value with its data. */
  readonly action: number;
  /** Argument conditions, all of which must match. */
  readonly conditions: readonly SeccompArgCondition[];
  readonly includes: SeccompRuleSelector;
  readonly excludes: SeccompRuleSelector;
}

export interface SeccompProfile {
  readonly defaultAction: number;
  readonly rules: readonly SeccompRule[];
}

export const SECCOMP_ACTION_CODES = {
  SCMP_ACT_KILL_PROCESS: 0x8000_0000,
  SCMP_ACT_KILL_THREAD: 0,
  SCMP_ACT_KILL: 0,
  SCMP_ACT_TRAP: 0x0003_0000,
  SCMP_ACT_ERRNO: 0x0005_0000,
  SCMP_ACT_TRACE: 0x7ff0_0000,
  SCMP_ACT_LOG: 0x7ffc_0000,
  SCMP_ACT_ALLOW: 0x7fff_0000,
} as const;

const OPERATORS: ReadonlySet<string> = new Set(['NE', 'LT', 'LE', 'EQ', 'GE', 'GT', 'MASKED_EQ'] satisfies Operator[]);
const EPERM = 1;
const MAX_ERRNO = 0xfff;
const ARGUMENTS = 6;
const MAX_ARGUMENT = 0xffff_ffff_ffff_ffffn;

/** Parses a seccomp profile. Throws BAD_INPUT with the cause if it is invalid. */
export function parseProfile(text: string): SeccompProfile {
  const written = tryParseHandwrittenJson(text);
  if (isRejection(written)) throw invalidProfile(written.message);
  const root = membersOf(written, 'the profile');
  return {
    defaultAction: actionOf(root.defaultAction, root.defaultErrnoRet, 'defaultAction'),
    rules: itemsOf(root.syscalls, 'syscalls').map((rule, index) => ruleOf(rule, `syscalls[${index}]`)),
  };
}

function ruleOf(written: unknown, fieldPath: string): SeccompRule {
  const rule = membersOf(written, fieldPath);
  const names = textsOf(rule.names ?? (rule.name === undefined ? undefined : [rule.name]), `${fieldPath}.names`);
  if (names.length === 0) throw invalidProfile(`${fieldPath}.names must name a system call`);
  const conditions = itemsOf(rule.args, `${fieldPath}.args`).map((one, index) =>
    conditionOf(one, `${fieldPath}.args[${index}]`),
  );
  // This is ambiguous: Docker combines the conditions with OR, but readers expect AND.
  if (new Set(conditions.map(({ index }) => index)).size < conditions.length)
    throw invalidProfile(`${fieldPath}.args has two conditions on one argument: write two rules`);
  return {
    names,
    action: actionOf(rule.action, rule.errnoRet, `${fieldPath}.action`),
    conditions,
    includes: parseSelector(rule.includes, `${fieldPath}.includes`),
    excludes: parseSelector(rule.excludes, `${fieldPath}.excludes`),
  };
}

function actionOf(name: unknown, errno: unknown, fieldPath: string): number {
  if (typeof name !== 'string' || !Object.hasOwn(SECCOMP_ACTION_CODES, name))
    throw invalidProfile(`${fieldPath} must be one of ${Object.keys(SECCOMP_ACTION_CODES).join(', ')}`);
  const action = SECCOMP_ACTION_CODES[name as keyof typeof SECCOMP_ACTION_CODES];
  if (action !== SECCOMP_ACTION_CODES.SCMP_ACT_ERRNO && action !== SECCOMP_ACTION_CODES.SCMP_ACT_TRACE) return action;
  const value = errno ?? EPERM;
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0 || value > MAX_ERRNO)
    throw invalidProfile(`${fieldPath} has an invalid errnoRet`);
  return action | value;
}

function conditionOf(written: unknown, fieldPath: string): SeccompArgCondition {
  const { index, op, value, valueTwo = 0 } = membersOf(written, fieldPath);
  const operator = typeof op === 'string' ? op.replace(/^SCMP_CMP_/, '') : '';
  if (!OPERATORS.has(operator))
    throw invalidProfile(`${fieldPath}.op must be one of ${[...OPERATORS].join(', SCMP_CMP_')}`);
  if (typeof index !== 'number' || !Number.isInteger(index) || index < 0 || index >= ARGUMENTS)
    throw invalidProfile(`${fieldPath}.index must be from 0 to ${ARGUMENTS - 1}`);
  return {
    index,
    operator: operator as Operator,
    value: argumentOf(value, `${fieldPath}.value`),
    other: argumentOf(valueTwo, `${fieldPath}.valueTwo`),
  };
}

function argumentOf(value: unknown, fieldPath: string): bigint {
  const number = typeof value === 'bigint' || Number.isSafeInteger(value) ? BigInt(value as bigint | number) : -1n;
  if (number < 0n || number > MAX_ARGUMENT) throw invalidProfile(`${fieldPath} must be an unsigned 64-bit integer`);
  return number;
}

function parseSelector(written: unknown, fieldPath: string): SeccompRuleSelector {
  const { arches, caps, minKernel } = membersOf(written ?? {}, fieldPath);
  return {
    capabilities: capabilityMaskFromNames(
      textsOf(caps, `${fieldPath}.caps`).map((name) => capabilityOf(name, fieldPath)),
    ),
    architectures: textsOf(arches, `${fieldPath}.arches`),
    minKernelVersion: minKernel === undefined ? undefined : kernelOf(minKernel, `${fieldPath}.minKernel`),
  };
}

function capabilityOf(text: string, fieldPath: string): CapabilityName {
  const name = parseCapabilityName(text);
  if (name === undefined) throw invalidProfile(`${fieldPath}.caps: unknown capability "${text}"`);
  return name;
}

function kernelOf(written: unknown, fieldPath: string): readonly [number, number] {
  const [, major, minor] = /^(\d+)\.(\d+)$/.exec(String(written)) ?? [];
  if (major === undefined) throw invalidProfile(`${fieldPath} must be a version such as 4.8`);
  return [Number(major), Number(minor)];
}

function membersOf(written: unknown, fieldPath: string): Readonly<Record<string, unknown>> {
  if (typeof written !== 'object' || written === null || Array.isArray(written))
    throw invalidProfile(`${fieldPath} must be a JSON object`);
  return written as Record<string, unknown>;
}

function itemsOf(written: unknown, fieldPath: string): readonly unknown[] {
  if (written !== undefined && written !== null && !Array.isArray(written))
    throw invalidProfile(`${fieldPath} must be a list`);
  return (written as readonly unknown[] | undefined | null) ?? [];
}

function textsOf(written: unknown, fieldPath: string): readonly string[] {
  const items = itemsOf(written, fieldPath);
  if (!items.every((item) => typeof item === 'string')) throw invalidProfile(`${fieldPath} must be a list of strings`);
  return items;
}

function invalidProfile(why: string): MesoError {
  return new MesoError('BAD_INPUT', why);
}
