/**
 * Entry point of `mesoctl __complete`, which the shell scripts run on each TAB to print candidates. It must respond
 * within 300 ms, of which the cluster gets 200 ms, so it never loads oclif and loads the client only for cluster
 * queries. It writes nothing to stderr.
 */
import { readFileSync } from 'node:fs';
import { isRejection } from '../../../base/rejection.js';
import { parseDuration } from '../../../base/text/duration.js';
import { formatAddress } from '../../../net/address.js';
import { parseBashLine } from './bash-line.js';
import {
  type CommandTree,
  type Completion,
  type CompletionCandidate,
  complete,
  type DynamicCompletionRequest,
} from './complete.js';
import { type CompletionOutput, formatBashCompletions, formatCompletions } from './format-candidates.js';

/** Default timeout for cluster queries. MESOCTL_COMPLETION_TIMEOUT overrides it. */
const DEFAULT_TIMEOUT_MS = 200;
/** Value of COMP_TYPE when bash lists candidates without inserting one, on the second TAB. */
const BASH_LISTS = '63';
const DEFAULT_COLUMNS = 80;

/**
 * Prints the completions and exits. `argv` is `bash COMP_TYPE COLUMNS COMP_WORDBREAKS LINE` or `zsh|fish WORD...
 * CURRENT`.
 */
export async function completeMain(argv: readonly string[]): Promise<never> {
  try {
    process.stdout.write(await completionOutput(argv));
  } catch {
    // Ignore errors, because printing them would corrupt the command line that the user is typing.
  }
  process.exit(0);
}

async function completionOutput([shell, ...rest]: readonly string[]): Promise<string> {
  if (shell === 'bash') {
    const [compType, columns, breaks = '', typed = ''] = rest;
    const line = parseBashLine(typed, breaks);
    return formatBashCompletions(await findCompletions(line.words.slice(1), line.current), line, {
      isListing: compType === BASH_LISTS,
      columns: Number(columns) || DEFAULT_COLUMNS,
    });
  }
  return formatCompletions(await findCompletions(rest.slice(0, -1), rest.at(-1) ?? ''));
}

async function findCompletions(words: readonly string[], current: string): Promise<CompletionOutput> {
  const completion = complete(readTree(), words, current);
  return completion.live === undefined
    ? completion
    : { candidates: await liveCandidates(completion, completion.live), files: completion.files };
}

async function liveCandidates(
  { context, master }: Completion,
  { head, kind, reference, task }: DynamicCompletionRequest,
): Promise<readonly CompletionCandidate[]> {
  if (kind === 'CONTEXTS') {
    const { loadContexts } = await import('../../../client/contexts/choose-cluster.js');
    const names = [...(await loadContexts(process.env)).entries.keys()];
    return names
      .filter((name) => name.startsWith(reference))
      .map((name) => ({ value: `${head}${name}`, description: '' }));
  }
  const { completeEntityNames } = await import('./cluster-names.js');
  const { resolveClusterAccess } = await import('../../../client/contexts/resolve-cluster.js');
  const { access, masters } = await resolveClusterAccess({ context, master }, process.env);
  const limitMs = parseDuration(process.env.MESOCTL_COMPLETION_TIMEOUT ?? '');
  const names = await completeEntityNames(
    { access, kind, reference, masters: masters.map(formatAddress).join(','), task },
    { env: process.env, nowUnixMs: Date.now, timeoutMs: isRejection(limitMs) ? DEFAULT_TIMEOUT_MS : limitMs },
  );
  return names.map(({ value, description }) => ({ value: `${head}${value}`, description }));
}

/** Reads the commands from oclif's manifest and the topics from package.json. */
function readTree(): CommandTree {
  const read = (name: string) => JSON.parse(readFileSync(new URL(`../../../../${name}`, import.meta.url), 'utf8'));
  return { commands: Object.values(read('oclif.manifest.json').commands), topics: read('package.json').oclif.topics };
}
