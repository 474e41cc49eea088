// Formats a failed test case's error with its stack and its chain of causes.
export function messageAndCause(error) {
  const own = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return error instanceof Error && error.cause !== undefined
    ? `${own}\ncaused by ${messageAndCause(error.cause)}`
    : own;
}
