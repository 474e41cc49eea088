/** For what lasts longer than a request: says when it is time to ask whether those who began it still count. */

/** Tokens end without anybody doing anything. */
const REVIEW_MS = 1_000;

interface Accounts {
  /** Calls back when accounts or tokens change. */
  onChange(listener: () => void): () => void;
}

/** Returns a function that ends it. */
export function reviewNowAndThen(accounts: Accounts, review: () => void): () => void {
  const stop = accounts.onChange(review);
  const timer = setInterval(review, REVIEW_MS).unref();
  return () => {
    clearInterval(timer);
    stop();
  };
}
