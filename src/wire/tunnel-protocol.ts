/**
 * The Upgrade protocol and path with which a client opens a tunnel to a master (docs/reference/authentication.md#clients-without-tls).
 */
export const TUNNEL_PROTOCOL = 'mesoctl-tunnel/1';
export const TUNNEL_PATH = '/api/mesoctl/v1/tunnel';

/** The Upgrade protocol for a connection through an agent to a task's port (docs/reference/extension-api.md#port-forwarding). */
export const FORWARD_PROTOCOL = 'mesoctl-forward/1';
export const FORWARD_PATH = '/forward';
/**
 * The query parameter that replaces `port` to select the frames of net/framed-connection.ts. Agents up to 0.4.0 then miss
 * `port` and respond with 400, so they never pass frames to a task. The masters of every release relay frames as bytes.
 */
export const FRAMED_PORT_PARAMETER = 'framed_port';
