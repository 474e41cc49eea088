import { STORAGE_VARIES } from '../data-fixtures.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';

testGuide('recover/full-disk.md', {
  setup: `a1# mkdir /var/lib/mesoctl/agent && mount -t tmpfs -o size=200M,mode=755 disk /var/lib/mesoctl/agent
${cluster({ agents: ['a1'] })}`,
  varies: STORAGE_VARIES,
});
