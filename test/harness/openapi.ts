/** Checks responses of `/mesoctl/v2` against docs/schemas/openapi.json. It also rejects fields that are not described. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { projectRoot } from './process.mjs';
import { closed, FORMATS } from './schemas.js';

interface DescribedResponse {
  readonly $ref?: string;
  readonly headers?: Record<string, { readonly required: boolean }>;
  readonly content: Record<string, { readonly schema?: { readonly $ref: string } }>;
}

interface Description {
  readonly paths: Record<string, Record<string, { readonly responses: Record<string, DescribedResponse> }>>;
  readonly components: { readonly responses: Record<string, DescribedResponse> };
}

interface SeenResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

export const OPENAPI_FILE = join(projectRoot, 'docs/schemas/openapi.json');

let loaded: { readonly description: Description; readonly ajv: Ajv2020 } | undefined;

function load() {
  const description: Description = JSON.parse(readFileSync(OPENAPI_FILE, 'utf8'));
  const ajv = new Ajv2020({ allErrors: true, formats: FORMATS, strict: false });
  ajv.addSchema({ components: closed(description.components) }, 'api');
  return { description, ajv };
}

/** Throws unless the response is one that the description allows. It ignores requests to the other APIs. */
export function assertDescribed(method: string, url: string, response: SeenResponse): void {
  const { pathname } = new URL(url);
  if (!pathname.startsWith('/mesoctl/v2/') || method === 'HEAD') return;
  const problem = findProblem(method, pathname, response);
  if (problem !== undefined)
    throw new Error(
      `The ${response.status} response to ${method} ${pathname} violates openapi.json: ${problem}. If the schemas changed, run: npm run openapi\n${response.text}`,
    );
}

function findProblem(method: string, pathname: string, { headers, status, text }: SeenResponse): string | undefined {
  loaded ??= load();
  const { ajv, description } = loaded;
  const { components, paths } = description;
  const path = Object.keys(paths).find((one) => new RegExp(`^${one.replaceAll(/\{\w+\}/g, '.+')}$`).test(pathname));
  const operation = paths[path ?? '']?.[method.toLowerCase()];
  // A request for an operation that does not exist gets an error in the common format.
  const listed =
    operation === undefined && status >= 400 ? components.responses.NotFound : operation?.responses[status];
  const described = listed?.$ref === undefined ? listed : components.responses[listed.$ref.replace(/.*\//, '')];
  if (described === undefined) return 'the status is not described';
  const missing = Object.entries(described.headers ?? {}).find(
    ([name, { required }]) => required && !headers.has(name),
  );
  if (missing !== undefined) return `the header ${missing[0]} is missing`;
  const content = described.content[headers.get('content-type') ?? ''];
  if (content === undefined) return `the content type ${headers.get('content-type')} is not described`;
  if (content.schema === undefined) return undefined;
  const validate = ajv.getSchema(`api${content.schema.$ref}`);
  return validate?.(JSON.parse(text)) === true ? undefined : ajv.errorsText(validate?.errors);
}
