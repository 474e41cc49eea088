/** Reads a build's Dockerfile, to avoid the defaults with which a builder would silently make the wrong image. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ownPlatform } from '../../../runtime/provision/platform.js';
import { isRemoteContext } from '../../../services/formats/native/builds.js';
import type { BuildKeys } from '../../../services/formats/native/document-schema.js';

interface DockerfileInfo {
  /** The path of a local Dockerfile. As in Compose, `Dockerfile` is preferred, unlike in podman and buildah. */
  readonly path: string | undefined;
  /**
   * Docker's legacy builder lacks newer syntax, leaves arguments such as TARGETARCH empty, and copies what
   * `Dockerfile.dockerignore` excludes. Its cache can also return an image of another architecture.
   */
  readonly needsBuildKit: boolean;
  /**
   * Whether podman and buildah may use their layer cache. Many versions reuse a step although its bind mount,
   * argument or here-document has changed (buildah issues 5400, 5501, 5656 and 6609). A remote Dockerfile may have such
   * steps.
   */
  readonly isCacheSafe: boolean;
}

/** Matches the instructions that have no effect on files. */
const SETTING = /^\s*(ARG|CMD|ENTRYPOINT|ENV|EXPOSE|HEALTHCHECK|LABEL|STOPSIGNAL)\s.*/gim;
/** Matches an ARG whose name a later ARG or ENV assigns, except as in `ENV NAME=$NAME`. */
const OVERWRITTEN_ARGUMENT = /^\s*ARG\b.*[ \t](\w+)\b[\s\S]*^\s*(ARG|ENV)\b.*[ \t]\1(=|[ \t]+)(?!\s|"?\$\{?\1\b)/im;
/** Matches the automatic platform arguments, and the options of COPY and ADD that the legacy builder refuses. */
const BUILDKIT_SYNTAX = /\b(BUILD|TARGET)(ARCH|OS|PLATFORM|VARIANT)\b|^\s*(ADD|COPY)\s+(--\S+\s+)*--(?!chown|from)/m;

/** Describes the Dockerfile of a build whose local paths are absolute. */
export function inspectDockerfile(keys: BuildKeys & { readonly context: string }): DockerfileInfo {
  const { context, dockerfile, dockerfile_inline: inline } = keys;
  const candidates = dockerfile ? [dockerfile] : ['Dockerfile', 'Containerfile'].map((name) => join(context, name));
  const isFile = (one: string) => existsSync(one) && statSync(one).isFile();
  const path = inline || isRemoteContext(context) ? undefined : candidates.find(isFile);
  const text = (inline || (path ? readFileSync(path, 'utf8') : '')).replaceAll(/^\s*#.*/gm, '');
  const mounts: readonly string[] = text.match(/--mount=\S+/g) ?? [];
  // The default type of a mount is bind.
  const hasBindMount = mounts.some((mount) => !/\btype=(cache|secret|ssh|tmpfs)\b/.test(mount));
  const hasHereDocument = /<<-?\s*["']?([\w.-]+).*^\t*\1$/ms.test(text);
  const isCrossBuild = (keys.platforms ?? []).some((one) => one.split('/')[1] !== ownPlatform().architecture);
  return {
    path,
    needsBuildKit:
      isCrossBuild ||
      mounts.length > 0 ||
      hasHereDocument ||
      BUILDKIT_SYNTAX.test(text) ||
      (path !== undefined && existsSync(`${path}.dockerignore`)),
    isCacheSafe: text !== '' && !hasBindMount && !hasHereDocument && !hasUntrackedArgument(text, keys),
  };
}

/**
 * Whether the cache of podman and buildah can miss a new value of an ARG. Only a RUN step compares the values, so each
 * one must reach a RUN of its stage unchanged. Until then it may be used only in settings, which that RUN writes again.
 */
function hasUntrackedArgument(text: string, { args = {} }: BuildKeys): boolean {
  const joined = text.replaceAll(/\\\s*\n/g, ' ');
  const declared = joined.match(/^\s*ARG\s.*/gim)?.flatMap((line) => line.split(/=\S*|\s/)) ?? [];
  // An undeclared argument may be meant for an ONBUILD step of the base image, which cannot be checked.
  if (Object.keys(args).some((name) => !declared.includes(name))) return true;
  const [, ...stages] = joined.split(/^\s*FROM\s/im);
  return stages.some((stage) =>
    stage.split(/^\s*RUN\s.*/im).some((steps, i, all) => {
      const untilRun = /^\s*ARG\s.*/ims.exec(steps)?.[0];
      if (untilRun === undefined) return false;
      return (
        i === all.length - 1 || OVERWRITTEN_ARGUMENT.test(untilRun) || untilRun.replaceAll(SETTING, '').includes('$')
      );
    }),
  );
}
