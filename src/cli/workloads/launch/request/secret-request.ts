/** Adds the secrets and files of the flags to a task. The task holds only references, which the master resolves. Pure. */

import { invalidFlagError } from '../../../../base/flags/bad-flag.js';
import { validateFileMap } from '../../../../services/spec/rules/file-rules.js';
import {
  buildFileModeLabels,
  buildFileVolumes,
  buildSecretReference,
} from '../../../../services/spec/secrets/secret-volumes.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { requireImageForPullSecret, type SecretInput } from '../../secret/secret-input.js';
import type { TaskRequest } from './task-request.js';

/** Returns the request with the secrets and files. Throws BAD_INPUT naming the invalid flag. */
export function withTaskSecrets(request: TaskRequest, input: SecretInput | undefined): TaskRequest {
  if (input === undefined) return request;
  const { command, image, volumes = [] } = request;
  const files = Object.fromEntries(input.files.flatMap(({ entries }) => entries));
  const [error] = validateFileMap(files, {
    hasImage: image !== undefined,
    volumePaths: volumes.map(({ container_path }) => container_path),
  });
  if (error !== undefined) {
    const path = String(error.at[1]);
    throw invalidFlagError(
      files[path]?.secret === undefined ? '--config-file' : '--secret-file',
      `${path}: ${error.why}`,
    );
  }
  const variables = [
    ...(command.environment?.variables ?? []).filter(({ name }) => !input.variables.has(name)),
    ...[...input.variables].flatMap(([name, source]): mesos.Environment_Variable[] =>
      source === undefined ? [] : [{ name, type: 'SECRET', secret: referenceTo(source) }],
    ),
  ];
  return {
    ...request,
    command: { ...command, environment: { variables } },
    image: withPullSecret(image, input),
    volumes: [...volumes, ...buildFileVolumes({ files, secrets: {} })],
    labels: buildFileModeLabels(files),
    usesSecrets: true,
  };
}

function withPullSecret(image: mesos.Image | undefined, input: SecretInput): mesos.Image | undefined {
  requireImageForPullSecret(input, image !== undefined);
  if (input.pullSecret === undefined || image?.docker === undefined) return image;
  if (image.docker.config !== undefined)
    throw invalidFlagError('--pull-secret', 'cannot be used with --image-secret-file');
  return { ...image, docker: { ...image.docker, config: referenceTo(input.pullSecret) } };
}

function referenceTo(source: string): mesos.Secret {
  return buildSecretReference({ secrets: {} }, source);
}
