/** Reads and validates team files (docs/reference/teams.md#keys). */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { isScalar } from '../../../base/text/yaml.js';
import { type ParsedYamlDocument, yamlErrorAtOffset } from '../../../base/text/yaml-text.js';
import { parseAmount, validateResourceSpelling } from '../../../offers/resources/amount-text.js';
import { DURATION, SIZE, type Unit } from '../../../services/formats/native/units.js';
import { MAX_REPORTED_ERRORS, nodeAt, plainValue } from '../../../services/formats/parse-definitions.js';
import { mapSchema, parseWithCoercion, strictSchemaFactory } from '../../../services/spec/schemas/schema.js';
import type { FieldError, FieldPath } from '../../../services/spec/spec-errors.js';
import { formatWarning } from '../../../services/spec/warnings.js';
import { DEFAULT_NETWORK, mapSorted } from '../../../views/fields/access/team-document.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import { findTeamError } from '../../../wire/validation/team-call.js';
import { readDefinitionSources } from '../../shared/files/definition-files.js';

const { fields } = strictSchemaFactory;
const names = z.array(z.string().min(1)).default([]);

const amounts = mapSchema(z.string()).transform((texts, context) =>
  mapSorted(texts, (text, name) => {
    const value = validateResourceSpelling(name) ?? parseAmount(name, text);
    if (!isRejection(value)) return { value };
    context.addIssue({ code: 'custom', message: value.message, path: [name] });
    return { value: 0 };
  }),
);

const wholeAmount = (unit: Unit) =>
  z.string().transform((text, context) => {
    const value = unit.parse(text);
    if (!isRejection(value)) return Math.ceil(value);
    context.addIssue({ code: 'custom', message: value.message });
    return 0;
  });
const seconds = wholeAmount(DURATION);

const portRange = z
  .string()
  .regex(/^\d{1,5}(-\d{1,5})?$/, 'must be a port, or a range such as 9000-9010')
  .transform((text) => {
    const [begin = 0, end = begin] = text.split('-').map(Number);
    return { begin, end };
  });

const teamSchema = fields({
  kind: z.literal('team', 'must be team'),
  name: z.string(),
  quota: fields({
    guarantee: amounts.optional(),
    limit: amounts.optional(),
    max_priority: z.int().optional(),
    default_kill_after: seconds.optional(),
    max_kill_after: seconds.optional(),
    account_limit: amounts.optional(),
    runs_only: z.boolean().optional(),
  }).optional(),
  members: fields({ operate: names, view: names }).optional(),
  ci: z
    .array(
      fields({
        issuer: z.string(),
        claims: mapSchema(z.string()),
        level: z.enum(['operate', 'deploy']).default('operate'),
      }),
    )
    .optional(),
  domains: z.array(z.string().toLowerCase()).optional(),
  listen: z.array(portRange).optional(),
  host_user: z.string().optional(),
  host_paths: mapSchema(z.enum(['ro', 'rw'])).default({}),
  driver_volumes: mapSchema(fields({ names, options: names })).default({}),
  storage: mapSchema(wholeAmount(SIZE)).optional(),
  networks: z.array(z.string()).default([DEFAULT_NETWORK]),
  without_image: z.boolean().optional(),
  seccomp: z.string().optional(),
  setuid: z.boolean().optional(),
  share: z
    .string()
    .regex(/^\d+(\.\d+)?%$/, 'must be a percentage such as 10%')
    .transform((text) => Number.parseFloat(text))
    .optional(),
}).transform(
  ({
    ci,
    domains,
    driver_volumes,
    host_paths,
    kind: _,
    listen,
    members,
    name,
    quota,
    share,
    storage,
    ...policy
  }): Team => ({
    ...{ name, members, domains, listen, share, storage },
    ci: ci?.flatMap(({ level, ...rule }) => (level === 'operate' ? rule : [])),
    deploy_ci: ci?.flatMap(({ level, ...rule }) => (level === 'deploy' ? rule : [])),
    quota: {
      guarantees: quota?.guarantee,
      limits: quota?.limit,
      run_limits: {
        role: name,
        max_priority: quota?.max_priority,
        default_timeout: quota?.default_kill_after,
        max_timeout: quota?.max_kill_after,
        account_limit: quota?.account_limit,
        runs_only: quota?.runs_only || undefined,
      },
    },
    policy: {
      ...policy,
      host_paths: Object.entries(host_paths).map(([path, mode]) => ({ path, writable: mode === 'rw' })),
      driver_volumes: Object.entries(driver_volumes).map(([driver, grant]) => ({ driver, ...grant })),
    },
  }),
);

/**
 * Reads team files. For a directory, reads its YAML and JSON files, without recursion. Throws BAD_INPUT listing the
 * errors.
 */
export async function readTeamFiles(paths: readonly string[]): Promise<readonly Team[]> {
  const teams = new Map<string, Team>();
  const errors: string[] = [];
  for (const { documents, file } of await readDefinitionSources((await Promise.all(paths.map(listFiles))).flat()))
    for (const written of documents) {
      const read = parseTeam(written, file, teams);
      if ('name' in read) teams.set(read.name, read);
      else errors.push(...read.map((error) => locate(error, written, file)));
    }
  if (errors.length > 0) throw new MesoError('BAD_INPUT', errors.slice(0, MAX_REPORTED_ERRORS).join('\n'));
  if (teams.size === 0) throw new MesoError('BAD_INPUT', `no team is defined in ${paths.join(', ')}`);
  return [...teams.values()];
}

async function listFiles(path: string): Promise<readonly string[]> {
  // If the path cannot be listed, it is treated as a file, and reading that file reports any error.
  const entries = await readdir(path).catch(() => undefined);
  const files = entries?.filter((name) => /^[^.].*\.(ya?ml|json)$/.test(name));
  return files?.sort().map((name) => join(path, name)) ?? [path];
}

function parseTeam(
  written: ParsedYamlDocument,
  file: string,
  earlier: ReadonlyMap<string, Team>,
): Team | readonly FieldError[] {
  const textAt = (at: FieldPath) => {
    const node = nodeAt(written, at);
    return isScalar(node) && node.value !== null ? node.source : undefined;
  };
  const team = parseWithCoercion(teamSchema, plainValue(written, file), textAt);
  if (!('name' in team)) return team;
  const error = earlier.has(team.name) ? { key: 'name', why: `${team.name} is defined twice` } : findTeamError(team);
  return error === undefined ? team : [{ at: [error.key], why: error.why }];
}

function locate(error: FieldError, written: ParsedYamlDocument, file: string): string {
  const offset = nodeAt(written, error.at, true)?.range?.[0] ?? 0;
  return yamlErrorAtOffset({ file, lines: written.lines }, offset, formatWarning(error)).message;
}
