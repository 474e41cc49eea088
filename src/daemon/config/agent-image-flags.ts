/** The agent's flags for registries and the image store. */
import { type FlagTable, flagWithDefault, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';
import * as imageKinds from './image-kinds.js';

export const AGENT_IMAGE_FLAGS = {
  dockerRegistry: flagWithDefault(
    {
      name: 'docker-registry',
      summary: 'default registry for image names without one: a URL or a directory of archives',
      kind: imageKinds.registry,
      group: 'images',
    },
    'https://registry-1.docker.io',
  ),
  dockerMirrors: flagWithDefault(
    {
      name: 'docker-mirrors',
      summary: 'mirror URLs to try first, by registry name',
      kind: imageKinds.mirrors,
      group: 'images',
    },
    '{}',
  ),
  dockerConfig: optionalFlag({
    name: 'docker-config',
    summary: 'registry credentials file in docker login format; read at each pull',
    kind: imageKinds.dockerConfig,
    group: 'images',
  }),
  dockerCredentialHelpers: flagWithDefault(
    {
      name: 'docker-credential-helpers',
      summary: "run the credHelpers and the credsStore of --docker-config, with the agent's user and environment",
      kind: kinds.boolean,
      group: 'images',
    },
    'false',
  ),
  dockerCertsDir: flagWithDefault(
    {
      name: 'docker-certs-dir',
      summary: 'CAs and client certificates for registries, in one subdirectory per HOST[:PORT]',
      kind: kinds.path,
      group: 'images',
    },
    '/etc/docker/certs.d',
  ),
  dockerStoreDir: optionalFlag({
    name: 'docker-store-dir',
    summary: 'image store directory (default: in the work directory)',
    kind: kinds.path,
    group: 'images',
  }),
  imageGc: flagWithDefault(
    {
      name: 'image-gc-config',
      summary: 'image garbage collection settings: disk headroom, check interval and excluded images',
      kind: imageKinds.imageGc,
      group: 'images',
    },
    '{}',
  ),
} as const satisfies FlagTable;
