/** The path and headers of a request that a master relays to another daemon (docs/reference/extension-api.md#relay). */

/** It is not below the API's path, because earlier masters would handle a request to a subpath themselves. */
export const RELAY_PATH = '/relay';
/** The request header with the target's advertised HOST:PORT, followed by the path and query. */
export const RELAY_TO_HEADER = 'mesoctl-relay-to';
/** The request header that becomes `Authorization` at an agent. The original one is for the masters. */
export const AGENT_AUTHORIZATION_HEADER = 'mesoctl-agent-authorization';
/** The request header with which a master marks what it has relayed. */
export const RELAYED_HEADER = 'mesoctl-relayed';
/** The response header with a `RelayOutcome`. */
export const RELAY_OUTCOME_HEADER = 'mesoctl-relay';
/** With `forwarded`, the response is the target's. With `failed`, the target has not received the request. */
export type RelayOutcome = 'forwarded' | 'failed';
/** The response header with the source port that a master saw. A client detects a tunnel by comparing it with its own. */
export const CLIENT_PORT_HEADER = 'mesoctl-client-port';
