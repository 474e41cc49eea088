/** The placement of a launched task, and the addresses for reaching it. */
import { type Address, hostAndPort } from '../../../net/address.js';
import type * as mesos from '../../../wire/gen/mesos.js';

export interface TaskPlacement {
  readonly taskId: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly hostname: string;
  readonly agent: Address | undefined;
  /** Virtual path of the task's sandbox. */
  readonly sandbox: string;
  /** The task's host port mappings. Undefined if it publishes no ports. */
  readonly published?: readonly mesos.NetworkInfo_PortMapping[] | undefined;
}

/** Describes each published port, such as `10.0.0.4:31005 leads to port 80 of web.11d0`. */
export function describePublishedPorts({ agent, hostname, published = [], taskId }: TaskPlacement): readonly string[] {
  return published.map(({ container_port, host_port, protocol }) => {
    const address = hostAndPort(agent?.host ?? hostname, host_port);
    return `${address}${protocol === 'udp' ? ' (udp)' : ''} forwards to port ${container_port} of ${taskId}`;
  });
}
