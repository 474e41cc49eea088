/** Changes V8's flags at run time. V8 accepts a code cache only under the flags that wrote it. */

/** An event and a mark of `process`, because the loader of the program is bundled apart from the program. */
const FLAG_CHANGE = Symbol.for('mesoctl.v8-flag-change');

export function setV8Flag(flag: string): void {
  process.emit(FLAG_CHANGE);
  Reflect.set(process, FLAG_CHANGE, true);
  process.getBuiltinModule('node:v8').setFlagsFromString(flag);
}

/** Calls `listener` at once if a flag has already changed. */
export function beforeFirstV8FlagChange(listener: () => void): void {
  if (FLAG_CHANGE in process) listener();
  else process.once(FLAG_CHANGE, listener);
}
