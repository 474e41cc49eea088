/** Handles SIGINT and SIGTERM. The first requests a graceful stop, and the second exits immediately. */

const SIGNALS = { SIGINT: 2, SIGTERM: 15 } as const;

/**
 * Calls `onFirst` on the first signal. A second signal exits with 128 plus its number. Install it before opening
 * anything. Returns a function that removes the handlers.
 */
export function onTerminationSignal(onFirst: (signal: string) => void): () => void {
  let received = 0;
  const handlers = Object.entries(SIGNALS).map(([name, number]) => {
    const handler = () => {
      received += 1;
      if (received > 1) process.exit(128 + number);
      onFirst(name);
    };
    process.on(name, handler);
    return { name, handler };
  });
  return () => {
    for (const { name, handler } of handlers) process.removeListener(name, handler);
  };
}
