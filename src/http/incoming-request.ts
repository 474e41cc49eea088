/**
 * A request that ignores an offer to switch to HTTP/2. Java's HttpClient and `curl --http2` send `Upgrade: h2c` with ordinary
 * requests, and Mesos serves them over HTTP/1.1. Node 20 gives every request with that header to the `upgrade` listener, without
 * its body, and decides that by this property alone.
 */
import { IncomingMessage } from '../net/listen.js';

export class IncomingRequest extends IncomingMessage {
  /** Declared without an initializer, because the base constructor sets it. */
  declare private offersUpgrade: boolean | null;

  get upgrade(): boolean {
    return this.offersUpgrade === true && this.headers.upgrade?.toLowerCase() !== 'h2c';
  }

  set upgrade(value: boolean | null) {
    this.offersUpgrade = value;
  }
}
