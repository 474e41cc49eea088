/** Provides the cluster name for confirmation prompts, so that users notice when they target the wrong cluster. */
import { hostAndPort } from '../../../net/address.js';
import { formatClusterName } from '../../../views/fields/cluster/cluster-name.js';
import { type ClusterClient, type ClusterSession, withinTimeout } from './session.js';

/**
 * Returns a label made of the context name and the cluster name. Falls back to a cluster ID prefix and the master's
 * address.
 */
export async function fetchClusterDisplayName({
  client,
  context,
  timeoutMs,
}: Pick<ClusterSession<Pick<ClusterClient, 'getInfo'>>, 'client' | 'context' | 'timeoutMs'>): Promise<string> {
  const { cluster_name, cluster_id, master_info } = await withinTimeout(
    timeoutMs,
    'the name of the cluster',
    (signal) => client.getInfo({ signal }),
  );
  const name = formatClusterName(context?.name, cluster_name ?? '');
  if (name !== '') return name;
  const address = master_info.address;
  const where = address === undefined ? '' : ` at ${hostAndPort(address.ip ?? address.hostname ?? '', address.port)}`;
  return `cluster ${cluster_id.slice(0, 8)}${where}`;
}
