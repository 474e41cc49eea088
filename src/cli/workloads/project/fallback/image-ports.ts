/** Finds the ports that the images of a project expose. */
import { getErrorMessage, MesoError } from '../../../../base/error.js';
import { canonicalName, parseImageReference } from '../../../../runtime/provision/reference.js';
import { parseSecretReference } from '../../../../security/secrets/secret-rules.js';
import type { splitProject } from '../../../../services/api/documents.js';
import type { AppReport } from '../../../../services/api/reports.js';
import type { AppDocument } from '../../../../services/formats/native/document-schema.js';
import { IMAGE_PORTS_LABEL } from '../../../../services/formats/native/image-ports.js';
import { NON_DESTRUCTIVE } from '../../../../views/operations/deleted-names.js';
import type { LocalProject } from '../../../../views/operations/projects/local-project.js';
import { callSecretsApi, unwrapSecretName } from '../../../../views/operations/secrets.js';
import type { Call, Image } from '../../../../wire/gen/mesoctl-agent.js';
import type { Agent } from '../../../../wire/gen/mesoctl-api.js';
import type { ServicesSession } from '../../../shared/sessions/services-session.js';
import { withinTimeout } from '../../../shared/sessions/session.js';
import { callAgents, findAgents } from '../../image/call-agents.js';

/** The number of agents that are tried for one image. */
const MAX_AGENTS = 3;

/**
 * Returns the ports that each app's image exposes, such as `80/tcp`, by app id. If an image cannot be inspected, falls
 * back on the app's previous ports or throws BAD_INPUT.
 */
export async function findImagePorts(
  project: LocalProject,
  services: Awaited<ReturnType<typeof splitProject>>,
  deployed: readonly AppReport[],
  session: ServicesSession,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const result = new Map<string, readonly string[]>();
  const inspector = new ImageInspector(session, project);
  const errors: string[] = [];
  for (const service of services.filter(({ withPorts }) => withPorts !== undefined)) {
    const { image: written = '', ports = {} } = service.document as AppDocument;
    const { name: image, pull_secret } =
      typeof written === 'string' ? { name: written, pull_secret: undefined } : written;
    const before = deployed.find(({ id }) => id === service.id)?.spec;
    const recorded = before?.labels[IMAGE_PORTS_LABEL];
    result.set(service.id, recorded?.match(/\d+\/\w+/g) ?? []);
    if (recorded !== undefined && before?.container?.docker?.image === image) continue;
    try {
      result.set(service.id, await inspector.portsOf(image, pull_secret));
    } catch (error) {
      const describe = (advice: string) =>
        project.source.locate(
          ['services', service.name, 'image'],
          `cannot read the ports of ${image}: ${getErrorMessage(error)}. ${advice}`,
        );
      const isNeeded = services.some(({ dependencies }) => dependencies.includes(service));
      const hasExpose = project.ports.get(service.name)?.hasExpose === true;
      if (!hasExpose && !isForbidden(error))
        errors.push(
          describe('Correct the image or x-mesoctl.pull_secret, or list its ports in "expose" to deploy anyway'),
        );
      else if (!hasExpose && Object.keys(ports).length === 0 && !recorded && isNeeded)
        errors.push(describe('List them in "expose", so that other services can reach it'));
      else
        session.console.printMessage(
          `warning: ${describe(`The service has only the ports in "ports" and "expose"${recorded ? `, and ${recorded} as before` : ''}`)}`,
        );
    }
  }
  if (errors.length > 0) throw new MesoError('BAD_INPUT', errors.join('\n'));
  return result;
}

function isForbidden(error: unknown): boolean {
  return error instanceof MesoError && error.code === 'NOT_ALLOWED';
}

class ImageInspector {
  readonly #session: ServicesSession;
  readonly #project: LocalProject;
  readonly #found = new Map<string, readonly string[]>();
  #agents: readonly Agent[] | undefined;

  constructor(session: ServicesSession, project: LocalProject) {
    this.#session = session;
    this.#project = project;
  }

  async portsOf(name: string, pullSecret: string | undefined): Promise<readonly string[]> {
    const known = this.#found.get(name);
    if (known !== undefined) return known;
    this.#agents ??= (await findAgents([], this.#session.cluster, NON_DESTRUCTIVE))
      .filter(({ state }) => state === 'ACTIVE')
      .slice(0, MAX_AGENTS);
    const image = (await this.#findCached(name, this.#agents)) ?? (await this.#pull(name, pullSecret, this.#agents));
    const ports = (image?.exposed_ports ?? []).flatMap(({ port, protocol }) =>
      protocol === 'sctp' ? [] : `${port}/${protocol}`,
    );
    this.#found.set(name, ports);
    return ports;
  }

  /** Any account may list images. An image without ports is skipped, because an earlier release recorded none. */
  async #findCached(name: string, agents: readonly Agent[]): Promise<Image | undefined> {
    const stored = canonicalName(parseImageReference(name));
    const images = await this.#call(agents, { type: 'LIST_IMAGES' }).catch(() => []);
    return images.find(({ exposed_ports = [], names = [] }) => names.includes(stored) && exposed_ports.length > 0);
  }

  async #pull(name: string, pullSecret: string | undefined, agents: readonly Agent[]): Promise<Image | undefined> {
    const { cluster, console } = this.#session;
    if (cluster.context?.readonly === true) throw new MesoError('NOT_ALLOWED', 'a read-only context pulls no images');
    const docker_config = pullSecret === undefined ? undefined : await this.#readSecret(pullSecret);
    let failure: unknown = new Error('the cluster has no active agent');
    if (agents.length > 0) console.printMessage(`Pulling ${name} to read its ports.`);
    for (const agent of agents) {
      try {
        return (await this.#call([agent], { type: 'PULL_IMAGE', pull_image: { name, docker_config } }))[0];
      } catch (error) {
        if (isForbidden(error)) throw new MesoError('NOT_ALLOWED', 'your account may not run "mesoctl image pull"');
        failure = error;
      }
    }
    throw failure;
  }

  async #readSecret(text: string): Promise<Uint8Array | undefined> {
    const { cluster } = this.#session;
    const reference = unwrapSecretName(parseSecretReference(text));
    const { name, secrets } = this.#project;
    return (
      [...secrets].find(([key]) => `${name}/${key}` === reference.name)?.[1] ??
      (await callSecretsApi(cluster, (options) => cluster.client.readSecret(reference, options))).value
    );
  }

  async #call(agents: readonly Agent[], call: Call): Promise<readonly Image[]> {
    const { cluster } = this.#session;
    const results = await withinTimeout(cluster.timeoutMs, 'the image', (signal) =>
      callAgents(agents, call, cluster, signal),
    );
    return results.flatMap(({ response }) => response.images ?? []);
  }
}
