/** Schedules the revalidation of callers that hold long-lived streams or connections. */

/** Polling interval. Polling is needed because tokens expire without any registry change. */
const REVIEW_MS = 1_000;

interface Accounts {
  /** Calls back when accounts or tokens change. */
  onChange(listener: () => void): () => void;
}

/** Calls `review` on every account change and once per second. Returns a function that stops both. */
export function reviewNowAndThen(accounts: Accounts, review: () => void): () => void {
  const stop = accounts.onChange(review);
  const timer = setInterval(review, REVIEW_MS).unref();
  return () => {
    clearInterval(timer);
    stop();
  };
}
