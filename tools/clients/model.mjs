// Describes the native API and the scheduler API in terms that every language of the client libraries can express.
import { readFileSync } from 'node:fs';
import { readOpenApi } from './openapi-model.mjs';
import { readSchedulerProto } from './proto-model.mjs';

/**
 * `integer` has 64 bits. `bytes` is base64 text in JSON. `any` is arbitrary JSON. A `string` with `values` has only those
 * today; one value in a required field is a tag such as `kind: app`. A `union` has at most one member for each type of
 * JSON value, except for objects that differ in their tag `kind`. `null` occurs only in unions. `ref` names a declaration.
 *
 * @typedef {{kind: 'string', values?: string[]} | {kind: 'integer' | 'number' | 'boolean' | 'bytes' | 'any' | 'null'}
 *   | {kind: 'list' | 'map', of: Type} | {kind: 'union', of: Type[]} | {kind: 'ref', name: string}} Type
 */

/**
 * @typedef {object} Field
 * @property {string} name The key in JSON. It can be a keyword of the target language.
 * @property {Type} type
 * @property {boolean} isRequired
 * @property {string} [description] Markdown on one line, without links.
 */

/**
 * A declaration follows all those that it refers to, except for itself, as in `ContainerID.parent`. Its name is in
 * PascalCase. Later releases may add fields and enum values.
 *
 * @typedef {{name: string, description?: string} & ({kind: 'object', fields: Field[]} | {kind: 'enum', values: string[]}
 *   | {kind: 'alias', type: Type})} Declaration
 */

/**
 * @typedef {object} Operation
 * @property {string} name In camelCase.
 * @property {string} description
 * @property {'GET' | 'POST' | 'DELETE'} method
 * @property {string} path Such as `/mesoctl/v2/apps/{name}`.
 * @property {Field[]} pathParameters
 * @property {Field[]} queryParameters
 * @property {Type} [body]
 * @property {Type} response `bytes` is a raw body, whose headers matter too.
 * @property {boolean} isChange It takes an idempotency key, and a read-only context refuses it.
 */

/**
 * @typedef {object} Model
 * @property {string} version The version of the product.
 * @property {Operation[]} operations The routes of the native API.
 * @property {Declaration[]} api The types of those routes.
 * @property {Declaration[]} mesos The scheduler API's `Call` and `Event`, with their parts. A namespace of its own.
 */

const readJson = (path) => JSON.parse(readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8'));

/** @returns {Model} */
export function buildModel(openApi = readJson('docs/schemas/openapi.json')) {
  const { declarations, operations } = readOpenApi(openApi);
  return {
    version: readJson('package.json').version,
    operations,
    api: sortByDependency(declarations),
    mesos: sortByDependency(readSchedulerProto()),
  };
}

function sortByDependency(declarations) {
  const byName = new Map();
  for (const declaration of declarations) {
    if (byName.has(declaration.name))
      throw new Error(`Cannot generate the libraries: two types are named ${declaration.name}. Rename one.`);
    byName.set(declaration.name, declaration);
  }
  const sorted = [];
  const visit = (name) => {
    const declaration = byName.get(name);
    if (!byName.delete(name)) return;
    for (const { type } of declaration.fields ?? [declaration]) referencesOf(type).forEach(visit);
    sorted.push(declaration);
  };
  [...byName.keys()].sort().forEach(visit);
  return sorted;
}

function referencesOf(type) {
  return type?.kind === 'ref' ? [type.name] : [type?.of ?? []].flat().flatMap(referencesOf);
}
