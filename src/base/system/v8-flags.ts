/** Changes V8's flags at run time. V8 accepts a code cache only under the flags that wrote it. */

/** An event of `process`, because the loader of the program is bundled apart from the program. */
const BEFORE_CHANGE = 'mesoctl:before-v8-flag-change';

export function setV8Flag(flag: string): void {
  process.emit(BEFORE_CHANGE);
  process.getBuiltinModule('node:v8').setFlagsFromString(flag);
}

export function beforeFirstV8FlagChange(listener: () => void): void {
  process.once(BEFORE_CHANGE, listener);
}
