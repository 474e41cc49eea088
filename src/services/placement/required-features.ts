/**
 * Derives the agent features that a task needs. A feature of the host is required only if the agent would refuse the
 * launch without it (`runtime/validation/support.ts`), and not if it would ignore the setting. Pure.
 */
import { type AgentFeature, featuresOfCsiPlugins, listFeatures } from '../../wire/agent-features.js';
import { featuresOfRateLimits } from '../../wire/rate-limits.js';
import type { TaskTemplate } from '../spec/app-spec.js';
import { isPrivatePort } from '../spec/app-traits.js';
import { csiPluginsOf, usesCsiVolumes } from '../spec/csi-volume.js';
import { imagesOf } from '../spec/image-digests.js';
import {
  dockerEngineOnlyFields,
  mayUseDockerEngine,
  needsContainerSettings,
  needsDockerSemantics,
  prefersDockerEngine,
  usesClusterImage,
} from '../spec/images/docker-requirements.js';
import { hasFileOwners, listFiles } from '../spec/secrets/file-map.js';
import { usesSecretsOrFiles } from '../spec/secrets/secret-references.js';

/** Returns what an agent with or without Docker Engine needs in addition. The engine uses no isolators. */
export function requiredFeatures(spec: TaskTemplate, hasEngine: boolean): readonly AgentFeature[] {
  const isBuiltIn = !(hasEngine && prefersDockerEngine(spec));
  const limits = (spec.pod?.containers ?? [spec]).map(({ resourceLimits }) => resourceLimits ?? {});
  const needs = {
    docker: !hasEngine && dockerEngineOnlyFields(spec).length > 0,
    'docker-semantics': needsDockerSemantics(spec) && !(hasEngine && mayUseDockerEngine(spec)),
    secrets: usesSecretsOrFiles(spec),
    'file-owners': hasFileOwners(spec),
    scopes: spec.scope !== undefined,
    ipv4: servesScope(spec),
    'reached-scopes': spec.reaches !== undefined,
    'container-settings': needsContainerSettings(spec),
    'cluster-images': usesClusterImage(spec),
    'cgroups/cpu': isBuiltIn && limits.some(({ cpus }) => Number.isFinite(cpus)),
    'cgroups/mem': isBuiltIn && limits.some(({ mem }) => Number.isFinite(mem)),
    'namespaces/pid': isBuiltIn && imagesOf(spec).length > 0,
    'namespaces/mnt': isBuiltIn && (needsMounts(spec) || usesCsiVolumes(spec)),
    'nftables/private-ports':
      isBuiltIn && spec.container?.portMappings?.some((port) => isPrivatePort(port) && port.hostPort !== undefined),
    'network-volumes': spec.volumeClasses !== undefined,
    ...featuresOfRateLimits(spec.rateLimits),
    ...featuresOfCsiPlugins(csiPluginsOf(spec)),
  };
  return listFeatures(needs, true);
}

/** Whether the task is a backend of its scope, which needs an IPv4 address. */
export function servesScope({ container, scope }: TaskTemplate): boolean {
  return scope !== undefined && container?.portMappings?.some(({ hostPort }) => hostPort !== undefined) === true;
}

/** Without a mount namespace, an agent can still link a writable volume into the sandbox. */
function needsMounts(spec: TaskTemplate): boolean {
  if (listFiles(spec).some(({ directory }) => !directory)) return true;
  const ofPod = spec.pod?.containers.flatMap(({ volumeMounts }) => volumeMounts);
  if (ofPod !== undefined) return ofPod.some(({ mountPath, readOnly }) => readOnly || mountPath.startsWith('/'));
  return [...(spec.container?.volumes ?? []), ...(spec.sharedVolumes ?? [])].some(
    (volume) => 'secret' in volume || volume.mode === 'RO' || volume.containerPath.startsWith('/'),
  );
}
