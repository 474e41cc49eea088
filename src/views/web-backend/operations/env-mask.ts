/** Keeps the values of a pasted `.env` out of responses, where a diff or an error could quote them. Pure. */

/** Shorter values, such as `true` or `8080`, occur in messages by chance. */
const MIN_MASKED_LENGTH = 6;

/**
 * Returns a function that replaces each value with `${NAME}`, and each line of a multi-line value too. It skips what
 * `publicText` contains, so that `POSTGRES_DB=wordpress` does not hide the name of the service `wordpress`.
 */
export function createEnvMask(variables: ReadonlyMap<string, string>, publicText: string): (text: string) => string {
  const names = new Map<string, string>();
  for (const [name, value] of variables)
    for (const line of value.split('\n').map((one) => one.trim()))
      if (line.length >= MIN_MASKED_LENGTH) names.set(line, name).set(JSON.stringify(line).slice(1, -1), name);
  const longestFirst = [...names].sort(([a], [b]) => b.length - a.length);
  return (text) =>
    longestFirst.reduce(
      (masked, [value, name]) =>
        masked.includes(value) && !publicText.includes(value) ? masked.replaceAll(value, () => `\${${name}}`) : masked,
      text,
    );
}
