const ELLIPSIS = ' ... ';

/** Shortens a message to at most `maxChars` by cutting its middle, because an error message ends with the fix. */
export function truncateMiddle(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text;
  const half = Math.floor((maxChars - ELLIPSIS.length) / 2);
  // Neither part may keep half of a surrogate pair.
  const head = text.slice(0, half).replace(/[\ud800-\udbff]$/, '');
  return `${head}${ELLIPSIS}${text.slice(-half).replace(/^[\udc00-\udfff]/, '')}`;
}
