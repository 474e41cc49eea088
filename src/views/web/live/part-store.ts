/** External store for one component's subscription. It tracks the request, and freezes while updates are paused. */
import type { PartFor, PartRequest } from '../protocol.js';
import type { LivePart } from './link.js';
import { drawSoon } from './pace.js';
import { isHeldByUser, isUnderFinger, link, watchLink } from './page-link.js';

export class PartStore<Request extends PartRequest> {
  private part: LivePart<Request> | undefined;
  private request = '';
  private shown: PartFor<Request> | undefined;
  /** Whether the request has just changed. If so, the next value is shown even while updates are paused. */
  private isNew = false;
  private listener: (() => void) | undefined;

  /** Opens or updates the subscription. An undefined request closes it. */
  follow(request: Request | undefined): void {
    const text = request === undefined ? '' : JSON.stringify(request);
    if (text === this.request) return;
    // Publish pending data before a hold begins. Publishing it later would move rows under the pointer.
    this.take();
    this.request = text;
    this.isNew = true;
    if (request === undefined) this.close();
    else if (this.part === undefined) this.part = link.open(request, () => drawSoon(this.take));
    else this.part.change(request);
  }

  close(): void {
    this.part?.close();
    this.part = undefined;
    this.request = '';
    this.shown = undefined;
    this.listener?.();
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listener = listener;
    const stopWatching = watchLink(this.take);
    return () => {
      this.listener = undefined;
      stopWatching();
    };
  };

  readonly get = (): PartFor<Request> | undefined => this.shown;

  private readonly take = (): void => {
    const value = this.part?.value;
    if (value === this.shown || isUnderFinger() || (isHeldByUser() && !this.isNew)) return;
    this.isNew = false;
    this.shown = value;
    this.listener?.();
  };
}
