/**
 * Whether the locale uses UTF-8, so that block characters can be shown. As in setlocale(3), the first variable that is
 * set decides.
 */
export function isUtf8Locale({ LC_ALL, LC_CTYPE, LANG }: NodeJS.ProcessEnv): boolean {
  return /utf-?8/i.test([LC_ALL, LC_CTYPE, LANG].find((value) => value !== undefined && value !== '') ?? '');
}
