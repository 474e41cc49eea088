/** Builds and pushes the images of documents, and replaces each `build` with the image's digest. */
import { existsSync } from 'node:fs';
import { assertPresent } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { groupBy } from '../../../base/group-by.js';
import { formatBytes } from '../../../base/text/format.js';
import { parseImageConfig } from '../../../runtime/provision/image-config.js';
import type { PlanRequest } from '../../../services/api/changes.js';
import {
  type BuildTarget,
  findBuilds,
  isRemoteContext,
  readBuildKeys,
  withBuiltImage,
} from '../../../services/formats/native/builds.js';
import { valueAt } from '../../../services/formats/native/draft-builder.js';
import { scalarTextOf } from '../../../services/formats/native/parse-document.js';
import type { SourceDocument } from '../../../services/formats/parse-definitions.js';
import { fetchDefaultRoles } from '../../../views/operations/projects/project-secrets.js';
import { formatClusterImageName } from '../../../wire/cluster-images.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import { withAbsolutePaths } from '../image/build-arguments.js';
import { type Builder, type BuilderFlags, withBuilder } from '../image/builder.js';
import { listPlatforms } from '../image/call-agents.js';
import { describeLocalImage, pushLocalImage } from '../image/local-image.js';
import { warnOfOmittedRoles } from '../image/push-image.js';

export interface BuildFlags extends BuilderFlags {
  /** If false, nothing is built and the currently deployed images are reused. */
  readonly build?: boolean | undefined;
  readonly platform?: string | undefined;
  readonly 'dry-run': boolean;
}

interface LocalDocument extends SourceDocument {
  /** The base directory for the document's relative paths. */
  readonly directory: string;
  /** The variables of a Compose project, which include those of `.env`. */
  readonly variables?: ReadonlyMap<string, string> | undefined;
}

interface Target extends BuildTarget {
  readonly source: LocalDocument;
}

/**
 * Builds and pushes the documents' images. A dry run does not push them, but lists them in the result's `pending` for
 * the plan request.
 */
export async function buildImages(sources: readonly LocalDocument[], flags: BuildFlags, session: ServicesSession) {
  const { cluster, console } = session;
  const targets = sources.flatMap((source) => findBuilds(source.value).map((one): Target => ({ ...one, source })));
  const values = new Map<SourceDocument, SourceDocument['value']>();
  const setImage = ({ at, source }: Target, image: string) =>
    values.set(source, withBuiltImage(values.get(source) ?? source.value, { at }, image));
  const pending: NonNullable<PlanRequest['pending_images']> = [];
  const store = async (builder: Builder, image: string, target: Target) => {
    const { repository } = target;
    if (flags['dry-run']) {
      const { config, digest } = await describeLocalImage(builder, image);
      const name = formatClusterImageName({ repository, digest });
      pending.push({ name, ports: [...(parseImageConfig(config).runtime.exposedPorts ?? [])] });
      return name;
    }
    const forRole = await findRole(target, session);
    const pushed = await pushLocalImage(builder, image, { name: repository, forRole }, cluster);
    const { reference, uploadedBytes } = pushed;
    console.printMessage(
      `image ${repository}: ${uploadedBytes === 0 ? 'nothing to upload' : `uploaded ${formatBytes(uploadedBytes)}`}.`,
    );
    warnOfOmittedRoles(pushed, [repository, '--file', 'ARCHIVE'], cluster);
    return reference;
  };
  if (flags.build === false) for (const target of targets) setImage(target, await findDeployedImage(target, session));
  else if (targets.length > 0) {
    const platforms = await findPlatforms(flags, session);
    const builds = targets.map((target) => ({ target, ...prepareBuild(target, platforms) }));
    await withBuilder(flags, async (builder) => {
      // Builds once per distinct `build` setting, so that an app and its migration job with equal settings get the same
      // image.
      for (const same of groupBy(builds, ({ keys }) => JSON.stringify(keys)).values()) {
        const { keys, target: first, variables } = assertPresent(same[0], 'a group is not empty');
        console.printMessage(`image ${first.repository}: building for ${keys.platforms[0]} with ${builder.kind}.`);
        if (keys.cache_from !== undefined && builder.kind !== 'docker')
          console.printMessage(`note: ${locate(first, 'ignored: only docker reads this cache', 'cache_from')}`);
        await builder.build(formatClusterImageName(first), keys, variables, async (image) => {
          for (const { target } of same) setImage(target, await store(builder, image, target));
        });
      }
    });
  }
  const documents = sources.map((source) => ({ ...source, value: values.get(source) ?? source.value }));
  return { documents, pending: pending.length === 0 ? undefined : pending };
}

async function findPlatforms({ platform }: BuildFlags, { cluster }: ServicesSession): Promise<readonly string[]> {
  if (platform === undefined) return listPlatforms(cluster);
  if (/^linux(\/\w+){1,2}$/.test(platform)) return [platform];
  throw invalidFlagError('--platform', 'must be one platform, such as linux/amd64 or linux/arm64');
}

/** Resolves a build's paths, variables and platform before any build starts. Throws BAD_INPUT if they are invalid. */
function prepareBuild(target: Target, available: readonly string[]) {
  const { directory, variables: known } = target.source;
  const invalid = (why: string, ...at: string[]) => new MesoError('BAD_INPUT', locate(target, why, ...at));
  const keys = withAbsolutePaths(readBuildKeys(target), directory);
  const secrets = Object.values(keys.secrets ?? {});
  const paths = [
    ...(isRemoteContext(keys.context) ? [] : [keys.context, keys.dockerfile]),
    ...secrets.map(({ from }) => from),
  ];
  const missing = paths.find((path) => path !== undefined && !isRemoteContext(path) && !existsSync(path));
  if (missing !== undefined) throw invalid(`${missing} does not exist: correct the path`);
  const variables = secrets.flatMap(({ env }) => (env ? [[env, known?.get(env) ?? process.env[env]] as const] : []));
  if (variables.some(([, value]) => value === undefined)) throw invalid('a variable is not set: export it', 'secrets');
  if (available.length === 0) throw invalid('no agent reports its platform: start an agent, or set --platform');
  const platforms = available.filter((one) => keys.platforms?.some((own) => `${own}/`.startsWith(`${one}/`)) ?? true);
  if (platforms.length === 0)
    throw invalid(`the image must run on ${available.join(' or ')}: add that platform`, 'platforms');
  if (platforms.length > 1)
    throw invalid(
      `the agents run ${platforms.join(' and ')}, but an image has one platform: choose it with --platform`,
    );
  return { keys: { ...keys, platforms }, variables: Object.fromEntries(variables) };
}

function locate({ at, source }: Target, why: string, ...below: string[]): string {
  return source.locate([...at, 'build', ...below], why);
}

/**
 * Predicts the role that will run the image: the document's role, else the default role, else the currently deployed
 * role, else the fallback role. Returns undefined if none is set.
 */
export async function findRole(target: Target, session: ServicesSession): Promise<string | undefined> {
  const given = target.source.value.role ?? undefined;
  if (given !== undefined) return scalarTextOf(given);
  const { fallbackRole, role } = await fetchDefaultRoles(target.repository.replace(/\/.*/, ''), session);
  return role ?? scalarTextOf(valueAt(await fetchDeployed(target, session), ['role'])) ?? fallbackRole;
}

async function findDeployedImage(target: Target, session: ServicesSession): Promise<string> {
  const image = valueAt(await fetchDeployed(target, session), [...target.at, 'image']);
  const name = typeof image === 'string' ? image : valueAt(image, ['name']);
  if (typeof name === 'string') return name;
  throw new MesoError(
    'NOT_FOUND',
    locate(target, `${target.repository} has no deployed image to keep: remove --no-build`),
  );
}

async function fetchDeployed({ source: { value } }: Target, session: ServicesSession): Promise<unknown> {
  const kind = value.kind === 'project' || value.kind === 'job' ? value.kind : 'app';
  const name = String(value.name).replace(/^\//, '');
  return send(session, async (signal) => (await session.services.native[kind]({ name }, signal))?.definition);
}
