/** Marathon's `/v2/info` and `/v2/leader`. They use only Marathon's fields, because strict clients reject others. */
import { SERVICE_PORT_RANGE } from '../../../wire/service-port-range.js';
import type { ApiRequest } from '../api-request.js';
import { ErrorReply, jsonReply, type Reply } from '../reply.js';

/** The Marathon version whose API is implemented. */
export const MARATHON_VERSION = '1.11.24';

export interface SchedulerInfo {
  /** HOST:PORT of this process. */
  readonly address: string;
  readonly port: number;
  readonly masters: string;
  readonly defaultUser: string;
  /** The value of --max-service-port. */
  readonly maxServicePort?: number | undefined;
}

export function showInfo(
  { services }: ApiRequest,
  { address, defaultUser, masters, maxServicePort, port }: SchedulerInfo,
): Reply {
  return jsonReply({
    name: 'marathon',
    version: MARATHON_VERSION,
    buildref: 'unknown',
    elected: true,
    leader: address,
    frameworkId: services.view.framework.id,
    marathon_config: {
      master: masters,
      hostname: address.slice(0, address.lastIndexOf(':')),
      ha: true,
      checkpoint: true,
      framework_name: 'marathon',
      mesos_user: defaultUser,
      failover_timeout: 31_536_000,
      local_port_min: SERVICE_PORT_RANGE.first,
      local_port_max: maxServicePort ?? SERVICE_PORT_RANGE.last,
      features: [],
    },
    zookeeper_config: {},
    http_config: { http_port: port },
  });
}

export function showLeader({ address }: SchedulerInfo): Reply {
  return jsonReply({ leader: address });
}

export function refuseAbdication(): Reply {
  return new ErrorReply(
    422,
    'Leader abdication is not supported: stop this scheduler process, and a standby takes over',
  );
}
