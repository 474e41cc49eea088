/** Schedules the revalidation of callers that hold long-lived streams or connections. */

/** Polling interval. Polling is needed because tokens expire without any registry change. */
const REVALIDATION_INTERVAL_MS = 1_000;

interface Accounts {
  /** Registers a listener for account and token changes. */
  onChange(listener: () => void): () => void;
}

/** Calls `revalidate` on every account change and once per second. Returns a function that stops both. */
export function startRevalidation(accounts: Accounts, revalidate: () => void): () => void {
  const stop = accounts.onChange(revalidate);
  const timer = setInterval(revalidate, REVALIDATION_INTERVAL_MS).unref();
  return () => {
    clearInterval(timer);
    stop();
  };
}
