/** Hook for refetching data that has no subscription. Suspended on hover, on focus, and while updates are paused. */
import { useEffect, useState } from 'react';
import { useIsPaused } from './hooks.js';

const REFRESH_INTERVAL_MS = 10_000;

interface PeriodicRefresh {
  /** A counter that increments every ten seconds. Pass it to `useRequest` as the version. */
  readonly turn: number;
  /** Event handlers to spread onto the element that displays the data, to detect hover and focus. */
  readonly reader: Readonly<Record<'onPointerEnter' | 'onPointerLeave' | 'onFocus' | 'onBlur', () => void>>;
}

export function usePeriodicRefresh(): PeriodicRefresh {
  const [turn, setTurn] = useState(0);
  const [isPointed, setPointed] = useState(false);
  const [isFocused, setFocused] = useState(false);
  const isHeld = useIsPaused() || isPointed || isFocused;
  useEffect(() => {
    if (isHeld) return;
    const timer = setInterval(() => setTurn((before) => before + 1), REFRESH_INTERVAL_MS);
    return () => clearInterval(timer);
  }, [isHeld]);
  return {
    turn,
    reader: {
      onPointerEnter: () => setPointed(true),
      onPointerLeave: () => setPointed(false),
      onFocus: () => setFocused(true),
      onBlur: () => setFocused(false),
    },
  };
}
