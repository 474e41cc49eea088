/** Expands the short form `{secret: NAME}` of files and flags, by adding the declaration that Marathon's and Metronome's APIs require. Pure. */
import type { SecretDeclarations } from '../common-spec.js';

type Field = string | { readonly secret?: string | undefined } | undefined;

/** The fields that can refer to a declaration, in the JSON of an app, a pod, a job's `run`, or one of their containers. */
interface ReferringFields {
  readonly secrets?: SecretDeclarations;
  readonly env?: Readonly<Record<string, Field>>;
  readonly environment?: Readonly<Record<string, Field>>;
  readonly volumes?: readonly Field[];
  readonly docker?: { readonly pullConfig?: Field };
  readonly image?: { readonly pullConfig?: Field };
  readonly container?: ReferringFields;
  readonly containers?: readonly ReferringFields[];
}

/** Declares each undeclared key as its own source. `json` must match the schema of an app, a pod or a job's `run`. */
export function withDeclaredSecrets<Json extends object>(json: Json): Json {
  const fields: ReferringFields = json;
  const { secrets = {} } = fields;
  const missing = keysIn(fields).filter((key) => !Object.hasOwn(secrets, key));
  if (missing.length === 0) return json;
  return { ...json, secrets: { ...secrets, ...Object.fromEntries(missing.map((source) => [source, { source }])) } };
}

function keysIn(fields: ReferringFields): readonly string[] {
  const { container, containers = [], docker, env, environment, image, volumes = [] } = fields;
  const own = [...Object.values(env ?? environment ?? {}), ...volumes, (docker ?? image)?.pullConfig];
  return [
    ...own.flatMap((field) => (typeof field === 'object' ? (field.secret ?? []) : [])),
    ...(container === undefined ? containers : [container]).flatMap(keysIn),
  ];
}
