/** The default directories of CNI configurations and plugins, upstream and in distributions. */

export const CNI_CONFIG_DIR = '/etc/cni/net.d';
export const CNI_PLUGIN_DIRS: readonly string[] = ['/opt/cni/bin', '/usr/lib/cni', '/usr/libexec/cni'];
