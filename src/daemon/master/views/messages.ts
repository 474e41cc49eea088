/** Messages between the master's main thread and the web UI worker thread. */
import type { AgentEndpoint } from '../../../client/agent-endpoint.js';
import type { ExpiringAuthorization } from '../../../client/renewed-access.js';
import type { Address } from '../../../net/address.js';

/** The worker's startup settings. */
export interface ViewsWorkerSettings {
  /** The local master's address. It redirects the worker to the leader. */
  readonly master: Address;
  /** The master address displayed to browser clients. */
  readonly servedBy: string;
  readonly version: string;
  /**
   * PEM CA certificates of a secured cluster. If set, the worker requests tickets for itself and for browser clients.
   */
  readonly authorities?: readonly string[] | undefined;
}

/** The client id for requests that the worker makes on its own behalf. */
export const WORKER_CLIENT_ID = 0;

export type ToViewsWorker =
  /** A browser client connected. `visibilityKey` is its visibility key from `WebUiAccess`, and '' means the whole cluster. */
  | { readonly kind: 'open'; readonly tab: number; readonly visibilityKey: string }
  | { readonly kind: 'close'; readonly tab: number }
  | { readonly kind: 'text'; readonly tab: number; readonly text: string }
  /** The `text` message with this number has been written to the socket. */
  | { readonly kind: 'sent'; readonly number: number }
  /** Response to the `ticket` request with the same `number`. */
  | {
      readonly kind: 'ticket';
      readonly number: number;
      readonly ticket: ExpiringAuthorization | { readonly error: string };
    }
  /** Answered by `location` with the same number. */
  | {
      readonly kind: 'locate';
      readonly number: number;
      readonly visibilityKey: string;
      readonly task: string;
      readonly path: string;
    };

export type FromViewsWorker =
  | { readonly kind: 'text'; readonly tab: number; readonly text: string; readonly number: number }
  /** Requests a ticket for the user of the browser client, or of the `locate` request, with the id `tab`. */
  | { readonly kind: 'ticket'; readonly number: number; readonly tab: number }
  /** A closed browser client has no background operation left, so its credentials are no longer needed. */
  | { readonly kind: 'released'; readonly tab: number }
  /** The browser client must be disconnected because of an internal error. */
  | { readonly kind: 'fault'; readonly tab: number; readonly message: string; readonly stack: string | undefined }
  | {
      readonly kind: 'location';
      readonly number: number;
      readonly location: SandboxFileLocation | { readonly error: string };
    };

/** The agent and path of a file in a task's sandbox. */
export interface SandboxFileLocation {
  readonly agent: AgentEndpoint;
  readonly path: string;
}
