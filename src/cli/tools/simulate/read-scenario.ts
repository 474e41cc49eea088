/**
 * Reads a scenario file (YAML or JSON), validates the document after `--set` has been applied, and loads its trace
 * files. All file input of `simulate` happens here. Throws BAD_INPUT, or NOT_FOUND for a missing file.
 */
import { dirname, resolve } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { readTextFile, readTextStream } from '../../../base/system/read-text.js';
import { type Document, isMap, type LineCounter, type Node } from '../../../base/text/yaml.js';
import { parseYamlDocument } from '../../../base/text/yaml-text.js';
import { type BuiltScenario, buildScenario } from './build-scenario.js';
import { parseTrace, type TraceRow } from './recorded-trace.js';
import { type FieldPath, type ScenarioIssue, type ScenarioSource, scenarioError } from './scenario-error.js';
import { type ScenarioDocument, scenarioSchema } from './scenario-schema.js';

/** A scenario before validation. */
export interface RawScenario {
  readonly document: unknown;
  readonly source: ScenarioSource;
  /** Base directory for the paths in the scenario. */
  readonly directory: string;
}

/** Reads and parses a scenario file, or stdin if `path` is `-`. */
export async function readScenarioFile(path: string): Promise<RawScenario> {
  const file = path === '-' ? 'stdin' : path;
  // Opening /dev/stdin would fail if stdin is a socket.
  const text = await withFileErrors(file, () => (path === '-' ? readTextStream(process.stdin) : readTextFile(path)));
  const { document, lines } = parseYamlDocument(text, file);
  if (document.contents === null)
    throw new MesoError('BAD_INPUT', `${file} is empty: man mesoctl-simulate has an example`);
  const lineOf = (fieldPath: FieldPath) => lineOfField(document.contents, fieldPath, lines);
  return { document: plainOf(document, file), source: { file, lineOf }, directory: path === '-' ? '.' : dirname(path) };
}

/** Converts a YAML document to plain values, reporting a failure as BAD_INPUT. */
function plainOf(document: Document, file: string): unknown {
  try {
    return document.toJS();
  } catch (error) {
    throw new MesoError('BAD_INPUT', `${file}: ${getErrorMessage(error)}`, { cause: error });
  }
}

/** Validates a scenario, reads its trace files and applies defaults. */
export async function loadScenario({ document, source, directory }: RawScenario): Promise<BuiltScenario> {
  const parsed = scenarioSchema.safeParse(document);
  if (!parsed.success) {
    // Report unknown keys first, because a misspelt field is the likely cause of a missing one.
    const issues = parsed.error.issues.toSorted((left, right) => rank(left.code) - rank(right.code));
    throw scenarioError(issues.map(toScenarioIssue), source);
  }
  return buildScenario(parsed.data, await readTraces(parsed.data, directory), source);
}

function rank(code: string): number {
  return code === 'unrecognized_keys' ? 0 : 1;
}

function toScenarioIssue(issue: {
  readonly path: readonly PropertyKey[];
  readonly message: string;
  readonly keys?: readonly string[];
}): ScenarioIssue {
  const path = issue.path.map((part) => (typeof part === 'number' ? part : String(part)));
  return {
    path: path.at(-1) === 'constant' ? path.slice(0, -1) : path,
    message: issue.message,
    unknownKey: issue.keys?.[0],
  };
}

async function readTraces(
  document: ScenarioDocument,
  directory: string,
): Promise<ReadonlyMap<string, readonly TraceRow[]>> {
  const traces = new Map<string, readonly TraceRow[]>();
  const load = async (name: unknown, required: readonly (keyof TraceRow & string)[]) => {
    if (typeof name !== 'string') return;
    traces.set(
      name,
      parseTrace(await withFileErrors(name, () => readTextFile(resolve(directory, name))), name, required),
    );
  };
  for (const { tasks, arrivals } of document.frameworks) {
    await load(tasks.length.recorded, ['length']);
    await load(arrivals?.recorded, ['at']);
  }
  return traces;
}

/** Runs `read` and converts file system errors to NOT_FOUND or BAD_INPUT. */
async function withFileErrors(name: string, read: () => Promise<string>): Promise<string> {
  try {
    return await read();
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    if (code === 'ENOENT') throw new MesoError('NOT_FOUND', `file ${name} not found`, { cause: error });
    throw new MesoError('BAD_INPUT', `cannot read ${name}: ${getErrorMessage(error)}`, { cause: error });
  }
}

/** Returns the line of a field, or of its nearest ancestor that exists in the file. */
function lineOfField(contents: unknown, path: FieldPath, lines: LineCounter): number | undefined {
  let at = contents as Node | null | undefined;
  let position = at?.range?.[0];
  for (const part of path) {
    const pair = isMap(at) ? at.items.find(({ key }) => String(key) === String(part)) : undefined;
    const next =
      at !== null && at !== undefined && 'get' in at
        ? (at as { get(key: unknown, keep: true): unknown }).get(part, true)
        : undefined;
    if (next === undefined || next === null) break;
    at = next as Node;
    position = (pair?.key as Node | undefined)?.range?.[0] ?? at.range?.[0] ?? position;
  }
  return position === undefined ? undefined : lines.linePos(position).line;
}
