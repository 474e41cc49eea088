/**
 * The Upgrade protocol and path with which a client opens a tunnel to a master (docs/security.md#clients-without-tls).
 */
export const TUNNEL_PROTOCOL = 'mesoctl-tunnel/1';
export const TUNNEL_PATH = '/api/mesoctl/v1/tunnel';
