/** Selects the lines of a failed task that commands and the web UI show with its failure. Pure. */

const LINES_PER_STREAM = 10;
const MAX_LINE_LENGTH = 500;

/** Returns the last lines of each stream that are not blank. */
export function excerptLog(streams: readonly (readonly string[])[]): string[] {
  return streams
    .flatMap((lines) => lines.filter((line) => line.trim() !== '').slice(-LINES_PER_STREAM))
    .map((line) => line.slice(0, MAX_LINE_LENGTH));
}
