/** Selects a command's output format (`-o`, `--json`) and serializes JSON and YAML. */
import { MesoError } from '../../../base/error.js';

export type OutputFormat = 'table' | 'wide' | 'json' | 'yaml' | 'name';

/** Returns the output format, treating `--json` as `-o json`. Throws BAD_INPUT if the two conflict. */
export function resolveOutputFormat(flags: {
  readonly output?: OutputFormat | undefined;
  readonly json: boolean;
}): OutputFormat {
  if (flags.json && flags.output !== undefined && flags.output !== 'json')
    throw new MesoError('BAD_INPUT', `--json and -o ${flags.output} cannot be used together`, {
      suggestions: ['remove one of the two flags'],
    });
  return flags.json ? 'json' : (flags.output ?? 'table');
}

/** Serializes a value as JSON or YAML. */
export async function formatJsonOrYaml(format: 'json' | 'yaml', document: unknown): Promise<string> {
  if (format === 'json') return `${JSON.stringify(document, null, 2)}\n`;
  const { stringify } = await import('../../../base/text/yaml.js');
  return stringify(document, { lineWidth: 0 });
}
