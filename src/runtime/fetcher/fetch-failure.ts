/** The error for a file that cannot be fetched. Callers prefix its message with the URI. */
export class FetchFailure extends Error {
  override readonly name = 'FetchFailure';

  constructor(message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
  }
}
