import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

// The page shows an agent without cgroups/io, which a host with cgroup v2 would otherwise enable.
const agentFlags = '--isolation posix/cpu,posix/mem,namespaces/pid,namespaces/mnt';

testGuide('apps/rate-limits.md', { setup: cluster({ agentFlags }) });
