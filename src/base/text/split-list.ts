/** The items of `a, b`, or of one a line; blanks around them and empty ones mean nothing. */
export function splitList(text: string, separator: RegExp = /[,\n]/): string[] {
  return text
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/** Without lines that begin with `#`, and without what follows a `#` that stands alone: `rack:#3` is a value. */
export function withoutComments(text: string): string {
  return text.replaceAll(/^[^\S\n]*#.*|[^\S\n]#(?:[^\S\n].*)?$/gm, '');
}

/** Removes the comments of a file that holds a list or JSON, and keeps line numbers. JSON loses only whole lines, because its strings may contain `#`. */
export function withoutFileComments(text: string): string {
  const rest = text.replaceAll(/^[^\S\n]*#.*/gm, '');
  return /^\s*(?:\{|\[\s*[{"])/.test(rest) ? rest : withoutComments(rest.replaceAll('\r\n', '\n'));
}
