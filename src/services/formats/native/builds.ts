/**
 * Finds and replaces the `build` keys of a native document. The CLI builds the images, so no stored definition has that
 * key. Pure.
 */
import { isJsonObject } from '../../../base/json-object.js';
import { parseWithCoercion } from '../../spec/schemas/schema.js';
import type { FieldError, FieldPath } from '../../spec/spec-errors.js';
import { prefixWarningPaths } from '../../spec/warnings.js';
import { buildSchema } from './container-schema.js';
import type { BuildKeys } from './document-schema.js';
import { type Json, valueAt } from './draft-builder.js';
import { isNativeDocument, scalarTextOf, type TextAt } from './parse-document.js';

/** A container with the key `build`. */
export interface BuildTarget {
  /** The container's path in the document. */
  readonly at: FieldPath;
  /**
   * The image repository, such as `shop/web`. It joins the names of the document, service and pod container, as
   * applicable.
   */
  readonly repository: string;
  /** The value of the `build` key, not yet validated. */
  readonly build: unknown;
}

export function findBuilds(document: Json): readonly BuildTarget[] {
  const find = (own: unknown, at: FieldPath, repository: string): BuildTarget[] => {
    if (!isJsonObject(own)) return [];
    const key =
      at.length === 0 && own.kind === 'project' ? 'services' : at.length < 3 && own.kind === 'pod' && 'containers';
    if (key === false) return (own.build ?? null) === null ? [] : [{ at, repository, build: own.build }];
    const members = Object.entries(isJsonObject(own[key]) ? own[key] : {});
    return members.flatMap(([name, member]) => find(member, [...at, key, name], `${repository}/${name}`));
  };
  const name = scalarTextOf(document.name) ?? '';
  return isNativeDocument(document) ? find(document, [], name.replace(/^\/|\/$/g, '')) : [];
}

export function validateBuild(document: Json, { at, build }: BuildTarget, textAt: TextAt): readonly FieldError[] {
  const read = parseBuild(build, (path) => textAt([...at, 'build', ...path]));
  const errors: FieldError[] = Array.isArray(read) ? read : [];
  if (valueAt(document, [...at, 'image']) !== undefined)
    errors.push({ at: [], why: 'cannot be combined with "image": remove one of them' });
  return prefixWarningPaths([...at, 'build'], errors);
}

/** Returns a validated `build` value as an object. A string is short for `context`. */
export function readBuildKeys({ build }: BuildTarget): BuildKeys {
  const read = parseBuild(build);
  return typeof read === 'string' ? { context: read } : (read as BuildKeys);
}

function parseBuild(build: unknown, textAt?: TextAt) {
  return parseWithCoercion(buildSchema, build, (at) => textAt?.(at) ?? scalarTextOf(valueAt(build, at)));
}

export function withBuiltImage(document: Json, { at: [step, ...at] }: Pick<BuildTarget, 'at'>, image: string): Json {
  if (step !== undefined) return { ...document, [step]: withBuiltImage(document[step] as Json, { at }, image) };
  const { build: _, ...others } = document;
  return { ...others, image };
}

/** Whether the builder fetches the context itself, as for a Git URL or `docker-image://NAME`. */
export function isRemoteContext(context: string): boolean {
  return /^([a-z][\w+-]*:\/\/|git@|github\.com\/)/.test(context);
}
