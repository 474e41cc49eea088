import { PLUGIN_NAME } from '../../storage/provider.js';
import { STORAGE_GUIDE } from '../../storage/storage-cluster.js';
import { redisWithData } from '../data-fixtures.js';
import { testGuide } from '../harness/guide.js';

testGuide('recover/stranded-volume.md', {
  ...STORAGE_GUIDE,
  setup: `${STORAGE_GUIDE.setup}
$ mesoctl agent deactivate a2
$ mesoctl storage set cloud --plugin ${PLUGIN_NAME} --parameter type=ssd
${redisWithData({ volumes: { '/data': { size: '1G', class: 'cloud' } } })}
$ mesoctl agent reactivate a2`,
});
