/**
 * The Upgrade protocol and path with which a client opens a tunnel to a master (docs/reference/authentication.md#clients-without-tls).
 */
export const TUNNEL_PROTOCOL = 'mesoctl-tunnel/1';
export const TUNNEL_PATH = '/api/mesoctl/v1/tunnel';

/** The Upgrade protocol for a connection through an agent to a task's port (docs/reference/extension-api.md#port-forwarding). */
export const FORWARD_PROTOCOL = 'mesoctl-forward/1';
export const FORWARD_PATH = '/forward';
