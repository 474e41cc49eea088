/**
 * Re-exports helpers that validate, build and serialize parts of definitions, without loading zod. They have their own
 * module so that only the commands that use them pay the load time.
 */

export { type ArrayIndexes, memberIndexesOf, parseArrayIndexes } from '../spec/array-indexes.js';
export {
  definedImageOptionKeys,
  type ImageOptions,
  INSTANCE_PLACEHOLDER,
  toDockerParameterName,
  validateImageOptions,
  withImageOptions,
} from '../spec/images/image-options.js';
export { withImageCheckKey, withoutImageCheckKey } from '../spec/native/image-check.js';
export { toNativeDocument } from '../spec/native/print-document.js';
export { restrictsAccess } from '../spec/network/marathon-lb-access.js';
export { hostPatternsOf, matchRequest, wildcardOf } from '../spec/network/match-request.js';
export { RouteOwners } from '../spec/network/route-owners.js';
export { isServiceName } from '../spec/network/scope.js';
export { servicePortsOf } from '../spec/network/service-ports.js';
export { findTeamRouteViolation } from '../spec/network/team-routes.js';
export { DEFINITION_FEATURE_LEVEL, featureLevelOf, JOURNAL_FEATURE_LEVEL } from '../spec/rules/definition-features.js';
export { validateFileMap } from '../spec/rules/file-rules.js';
export type { InstanceCount } from '../spec/rules/instance-count.js';
export { DEFAULT_RESIDENT_ROLE } from '../spec/rules/resident-rules.js';
export { changeDirectoryLine, withShellPrelude } from '../spec/run-command.js';
export { buildFileModeLabels, buildFileVolumes, buildSecretReference } from '../spec/secrets/secret-volumes.js';
