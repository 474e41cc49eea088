/** The error for a failed volume driver call. Callers prefix its message with the driver's name. */
export class DriverFailure extends Error {
  override readonly name = 'DriverFailure';
  /** Whether the call may have taken effect although no valid response arrived. */
  readonly isInDoubt: boolean;
  /** Whether the request was never sent because the driver was unreachable. */
  readonly isUnreached: boolean;

  constructor(
    message: string,
    options: { readonly cause?: unknown; readonly isInDoubt?: boolean; readonly isUnreached?: boolean } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.isInDoubt = options.isInDoubt ?? false;
    this.isUnreached = options.isUnreached ?? false;
  }
}
