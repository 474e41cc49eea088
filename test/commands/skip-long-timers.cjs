// Preloaded into a command. SIGUSR2 fires its pending timers of a minute or more, so that a test need not wait for them.
const { setTimeout: set, clearTimeout: clear } = globalThis;
const pending = new Map();

globalThis.setTimeout = (callback, ms, ...args) => {
  const timer = set(callback, ms, ...args);
  if (ms >= 60_000) pending.set(timer, () => callback(...args));
  return timer;
};
globalThis.clearTimeout = (timer) => {
  pending.delete(timer);
  clear(timer);
};
process.on('SIGUSR2', () => {
  for (const [timer, fire] of [...pending]) {
    globalThis.clearTimeout(timer);
    fire();
  }
});
