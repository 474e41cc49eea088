/**
 * The types that are written to disk as JSON, without a schema in between. Their field names and literal values are stored
 * keys: released-state.test.ts compares them with those of the release. Protobuf records are pinned by the released surface.
 */
import type { FirstProcess } from '../../src/runtime/docker/first-process.js';
import type { OutputRecord } from '../../src/runtime/docker/output/output-record.js';
import type { BridgePlan } from '../../src/runtime/network/bridge/bridge-plan.js';
import type { KeptInterface } from '../../src/runtime/network/interfaces.js';
import type { ListedImage } from '../../src/runtime/provision/store/image-list.js';
import type { ImageUse } from '../../src/runtime/provision/store/image-uses.js';
import type { LayerFacts } from '../../src/runtime/provision/store/layer-facts.js';
import type { KeptVolume } from '../../src/runtime/volumes/drivers/volume-drivers.js';
import type { StoredRecord } from '../../src/services/core/protocol.js';
import type { Parts } from '../../src/services/store/codec.js';
import type { KeptInstance } from '../../src/services/store/instance-pages.js';
import type { KeptRuns } from '../../src/services/store/kept-runs.js';

/** The keys are quoted paths, which the recorded lists begin with. Do not rename them. */
export interface StoredTypes {
  'services/records': Exclude<StoredRecord, { readonly kind: 'instance' | 'runs' }>;
  'services/instances': KeptInstance;
  'services/runs': KeptRuns;
  'services/parts': Parts;
  'images/list': ListedImage;
  'images/uses': ImageUse;
  'images/layers': LayerFacts;
  'containers/network': KeptInterface;
  'containers/bridge-plan': BridgePlan;
  'containers/docker-volume': KeptVolume;
  'docker/first-process': FirstProcess;
  'docker/output': OutputRecord;
}
