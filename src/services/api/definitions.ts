/**
 * The types of app and job definitions, and the functions that inspect them. Every command may import this file, so it
 * must not load the readers, zod or croner.
 */

export type { AccountDefaults } from '../spec/account-defaults.js';
export {
  absoluteId,
  ID_SEGMENT_PATTERN,
  INVALID_JOB_ID_MESSAGE,
  instanceIdPrefix,
  isWithinGroup,
  jobIdOfName,
  parentGroupId,
  toIdSegment,
  validateAppId,
} from '../spec/app-id.js';
export type { AppSpec, AppVolume, HealthCheck, RouteSpec } from '../spec/app-spec.js';
export {
  DOCKER_STOP_GRACE_SECONDS,
  declaredPortsOf,
  effectiveKillGraceSeconds,
  fixedHostPortsOf,
  hasDockerSemantics,
  hasPersistentVolumes,
  hasPrivatePorts,
  isBridge,
  isOnHostNetwork,
  isPrivatePort,
  isSchedulerCheck,
  PORT_VARIABLES_LABEL,
  persistentVolumesOf,
  volumeMountPathOf,
} from '../spec/app-traits.js';
export { backupMountsOf, warnOfUncoveredMounts } from '../spec/backup-coverage.js';
export type { FileEntry, FileMap, FileSpec, SecretDeclarations } from '../spec/common-spec.js';
export { isDeepEqual } from '../spec/configuration.js';
export { describeDockerEngineRequirement, dockerEngineOnlyFields } from '../spec/images/docker-requirements.js';
export { type ImageWorkload, ROOT_USER } from '../spec/images/image-semantics.js';
export {
  type BatchSettings,
  INTERACTIVE_LEASE_MS,
  type JobSpec,
  type Schedule,
  SUBMIT_DIR_VARIABLE,
  UNLIMITED_RETRIES,
  UNLIMITED_WAIT_SECONDS,
} from '../spec/job-spec.js';
export { cycleMessage, hasChildrenMessage, parentsFirst } from '../spec/jobs/dependency-graph.js';
export { printPlacement } from '../spec/native/placement.js';
export {
  formatRoute,
  type HttpAddress,
  normalizeRoute,
  parseRouteUrl,
  type RouteAddress,
  routeKey,
  routesOf,
  validateRoutes,
} from '../spec/network/routes.js';
export type { PodSpec } from '../spec/pod-spec.js';
export { MAX_PRIORITY, MIN_PRIORITY, priorityOf } from '../spec/priority.js';
export {
  ANONYMOUS_VOLUME_PREFIX,
  COMPOSE_PROJECT_LABEL,
  isGitPlaceholder,
  isImpliedVolume,
  LOCAL_VOLUME_PREFIX,
  projectNameOf,
} from '../spec/project-spec.js';
export { maxLatenessMs } from '../spec/schedule/job-due-time.js';
export {
  directoryPrefix,
  hasFiles,
  MAX_FILE_CONTENT_BYTES,
  MAX_FILES,
  mapFiles,
  withoutContent,
} from '../spec/secrets/file-map.js';
export { type SpecWithSecrets, secretReferencesOf, secretSourceOf } from '../spec/secrets/secret-references.js';
export { keyOfDockerVolume } from '../spec/shared-volumes.js';
export { type FieldError, type FieldPath, isSpecErrors, SpecErrors } from '../spec/spec-errors.js';
export { formatWarning, isEmpty, type OnWarnings, withoutEmpty } from '../spec/warnings.js';
