/** React hooks and helpers through which pages access the cluster: subscriptions, requests and master time. */
import { useEffect, useState, useSyncExternalStore } from 'react';
import type { AnswerTo, PartFor, PartRequest, Question } from '../protocol.js';
import { Refused } from './link.js';
import { holdUpdates, isHeldByUser, isLinkLost, isPageOld, link, watchLink } from './page-link.js';
import { PartStore } from './part-store.js';

/**
 * Subscribes to live data and returns its latest value, which is retained while disconnected. Returns undefined until
 * data arrives, or if `request` is undefined.
 */
export function usePart<Request extends PartRequest>(request: Request | undefined): PartFor<Request> | undefined {
  const [store] = useState(() => new PartStore<Request>());
  useEffect(() => store.follow(request));
  useEffect(() => () => store.close(), [store]);
  return useSyncExternalStore(store.subscribe, store.get);
}

export type Answer<Value> =
  | { readonly state: 'asking' }
  | { readonly state: 'answered'; readonly value: Value }
  | { readonly state: 'refused'; readonly error: Refused };

const ASKING = { state: 'asking' } as const;

/** Sends a request and returns its state. Resends it when the request or `version` changes, and after a reconnect. */
export function useAnswer<Asked extends Question>(question: Asked | undefined, version = 0): Answer<AnswerTo<Asked>> {
  const [answer, setAnswer] = useState<Answer<AnswerTo<Asked>>>(ASKING);
  const text = question === undefined ? '' : JSON.stringify(question);
  const isOpen = useSyncExternalStore(watchLink, () => link.state.kind === 'open');
  // biome-ignore lint/correctness/useExhaustiveDependencies: a new version must resend the request
  useEffect(() => {
    if (text === '' || !isOpen) return;
    const ending = new AbortController();
    link.ask(JSON.parse(text) as Asked, ending.signal).then(
      (value) => setAnswer({ state: 'answered', value }),
      (error: unknown) => {
        if (!ending.signal.aborted) setAnswer({ state: 'refused', error: refusalOf(error) });
      },
    );
    return () => ending.abort();
  }, [text, version, isOpen]);
  return answer;
}

/** Sends a one-off request to the master, for user actions. Rejects with `Refused`. */
export function ask<Asked extends Question>(question: Asked): Promise<AnswerTo<Asked>> {
  return link.ask(question);
}

function refusalOf(error: unknown): Refused {
  if (error instanceof Refused) return error;
  return new Refused({ code: 'FAILED', message: String(error), suggestions: [] });
}

/** Formats a request error, followed by its suggestions. */
export function messageOfRefusal(error: unknown): string {
  const { message, suggestions } = refusalOf(error);
  return suggestions.length === 0 ? message : `${message} Try: ${suggestions.join(', or ')}`;
}

/** The master's clock, Unix seconds. */
export function masterNow(): number {
  return link.now();
}

export function useIsPaused(): boolean {
  return useSyncExternalStore(watchLink, isHeldByUser);
}

export function turnPause(isPaused: boolean): void {
  holdUpdates(isPaused);
}

/** Returns whether the master that serves this page has been unresponsive for a while. */
export function useIsLost(): boolean {
  return useSyncExternalStore(watchLink, isLinkLost);
}

/** Returns whether the master was upgraded after this page was loaded, so that a reload would get a newer UI. */
export function useIsPageOld(): boolean {
  return useSyncExternalStore(watchLink, isPageOld);
}

export function retry(): void {
  link.retry();
}
