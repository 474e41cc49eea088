/**
 * Throttles rendering. After each render, the next one waits three times as long as that render took, so a slow machine
 * stays responsive to input. Changes that arrive during the wait are batched.
 */
const IDLE_FACTOR = 3;

const due = new Set<() => void>();
let idleUntilMs = 0;

/** Schedules `draw` for the next render. Repeated calls with the same function are coalesced. */
export function scheduleRender(draw: () => void): void {
  if (due.size === 0) setTimeout(drawDue, Math.max(0, idleUntilMs - performance.now()));
  due.add(draw);
}

function drawDue(): void {
  const startedMs = performance.now();
  const all = [...due];
  due.clear();
  for (const draw of all) draw();
  // React renders in a microtask that is already queued, so this one runs afterwards and includes that time.
  queueMicrotask(() => {
    const endedMs = performance.now();
    idleUntilMs = endedMs + IDLE_FACTOR * (endedMs - startedMs);
  });
}
