import { clampTimerDelay } from '../timer-delay.js';

/**
 * Sets a timeout for a wait on a socket, and returns a function that cancels it. Node runs timers before it reads sockets,
 * so a process that was busy or descheduled would blame its peer for data that has long arrived. This reads them first.
 */
export function setIoTimeout(ms: number, onExpired: () => void): () => void {
  let immediate: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    immediate = setImmediate(onExpired);
  }, clampTimerDelay(ms));
  return () => {
    clearTimeout(timer);
    clearImmediate(immediate);
  };
}
