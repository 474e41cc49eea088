/** Selects the lines of a failed task that commands and the web UI show with its failure. Pure. */

const LINES_PER_STREAM = 10;
const MAX_LINE_LENGTH = 500;
/** Indented lines do not match, because they are usually the frames of a stack trace. */
const ERROR_LINE = /^(?!\s).*(error|exception|fatal|panic)\b/i;

/**
 * Returns the last lines of each stream that are not blank. The stream's last error precedes them if a stack trace or
 * an access log has displaced it.
 */
export function excerptLog(streams: readonly (readonly string[])[]): string[] {
  return streams.flatMap((stream) => {
    const lines = stream.filter((line) => line.trim() !== '').map((line) => line.slice(0, MAX_LINE_LENGTH));
    const tail = lines.splice(-LINES_PER_STREAM);
    const isError = (line: string) => ERROR_LINE.test(line);
    const error = tail.some(isError) ? undefined : lines.findLast(isError);
    return error === undefined ? tail : [error, ...(error === lines.at(-1) ? [] : ['...']), ...tail];
  });
}
