/** Converts between the texts of forms, lists of names, and the words of commands. Pure. */

/** Splits a list that is separated by commas or spaces, and drops duplicates. */
export function splitWords(text: string): readonly string[] {
  return [...new Set(text.split(/[\s,]+/).filter(Boolean))];
}

/** Returns the words of a command's flag, which is repeated for each value. */
export function flagWords(flag: string, ...values: readonly (string | undefined)[]): readonly string[] {
  return values.flatMap((value) => (value === undefined ? [] : [flag, value]));
}

/** Chains commands, so that a password prompt of one does not read the next when they are pasted together. */
export function chainCommands(commands: readonly string[]): string {
  return commands.join(' &&\n  ');
}
