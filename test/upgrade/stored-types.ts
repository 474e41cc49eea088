/**
 * The types that are written to disk as JSON, without a schema in between. Their field names and literal values are stored
 * keys: released-state.test.ts compares them with those of the release. Protobuf records are pinned by the released surface.
 */

import type { StoredMasters } from '../../src/client/contexts/stored-masters.js';
import type { StoredImageRoot } from '../../src/daemon/agent/images/image-roots.js';
import type { InitProcessIdentity } from '../../src/runtime/docker/init-process.js';
import type { OutputProgressRecord } from '../../src/runtime/docker/output/output-record.js';
import type { BridgeAttachmentPlan } from '../../src/runtime/network/bridge/bridge-plan.js';
import type { StoredInterface } from '../../src/runtime/network/interfaces.js';
import type { ListedImage } from '../../src/runtime/provision/store/image-list.js';
import type { ImageUse } from '../../src/runtime/provision/store/image-uses.js';
import type { LayerMetadata } from '../../src/runtime/provision/store/layer-metadata.js';
import type { StoredExternalVolume } from '../../src/runtime/volumes/drivers/shared-mounts.js';
import type { Caller } from '../../src/security/caller.js';
import type { ActionObject } from '../../src/security/rules/approver.js';
import type { StoredRecord } from '../../src/services/core/protocol/protocol.js';
import type { KnownIngress, Route } from '../../src/services/records/routes.js';
import type { ValuePartsRef } from '../../src/services/store/codec.js';
import type { StoredInstance } from '../../src/services/store/stored-instance.js';
import type { StoredRuns } from '../../src/services/store/stored-runs.js';
import type { BackupPlan } from '../../src/wire/backup-task.js';
import type { PrivatePortRules, Scope } from '../../src/wire/gen/mesoctl-scopes.js';

/** The keys are quoted paths, which the recorded lists begin with. Do not rename them. */
export interface StoredTypes {
  'services/records': Exclude<StoredRecord, { readonly kind: 'instance' | 'runs' }>;
  'services/instances': StoredInstance;
  'services/runs': StoredRuns;
  'services/parts': ValuePartsRef;
  'services/ingresses': KnownIngress;
  'images/list': ListedImage;
  'images/uses': ImageUse;
  'images/roots': StoredImageRoot;
  'images/layers': LayerMetadata;
  'containers/network': StoredInterface;
  'containers/bridge-plan': BridgeAttachmentPlan;
  'containers/csi-volume': StoredExternalVolume;
  'containers/docker-volume': StoredExternalVolume;
  'docker/first-process': InitProcessIdentity;
  'docker/output': OutputProgressRecord;
  'agent/scopes': Scope;
  'ingress/routes': Route;
  'agent/private-ports': PrivatePortRules;
  'agent/backup-plan': BackupPlan;
  'agent/sandbox-owner': Pick<ActionObject, 'owner' | 'roles' | 'users' | 'value'>;
  'master/receiver-creator': Caller;
  'client/masters': StoredMasters;
}
