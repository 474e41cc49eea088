/** Recognizes the files of other schedulers, so that the error names the format instead of listing unknown keys. Pure. */

type Fields = Readonly<Record<string, unknown>>;

const FORMATS: readonly { readonly matches: (fields: Fields) => boolean; readonly advice: string }[] = [
  {
    matches: ({ apiVersion, kind }) => typeof apiVersion === 'string' && typeof kind === 'string',
    advice:
      'this is a Kubernetes manifest, which mesoctl does not read. Describe the workload with "kind: app", "name", "image", "instances", "env" and "ports"',
  },
  {
    matches: ({ kind, services }) => kind === undefined && typeof services === 'object' && services !== null,
    advice:
      'this is a Docker Compose file: deploy it with "mesoctl app deploy", or translate it with "mesoctl app convert"',
  },
];

/** Returns the error message for a file of another tool, or undefined. Every definition of ours has an `id`, and none of these formats does. */
export function foreignFormatError(value: object): string | undefined {
  return 'id' in value ? undefined : FORMATS.find(({ matches }) => matches(value as Fields))?.advice;
}
