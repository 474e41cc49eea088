/** Guards the parsing of YAML that users type into the editors of apps, jobs and projects. */
import { createHash } from 'node:crypto';
import { MesoError } from '../../../base/error.js';
import { exceedsYamlTokens, type ParsedYamlDocument, parseYamlDocuments } from '../../../base/text/yaml-text.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { masterSessionOf } from './cluster-access.js';

/** Parsing blocks the thread that serves all browsers. This allows about 2,500 keys. */
const MAX_TOKENS = 20_000;
const MAX_ALIAS_EXPANSION = { nodes: 5_000, chars: 2 ** 20 };

/** Keeps accounts that can change nothing from occupying the parser. The scheduler authorizes the change itself. */
export async function requireOperateLevel(context: BrowserClientContext, objects: string): Promise<void> {
  const { client, timeoutMs } = masterSessionOf(context);
  const { whoami } = await withinTimeout(timeoutMs, 'the master', (signal) =>
    client.callExtension({ type: 'WHOAMI' }, { signal }),
  );
  if ((whoami?.level === 'VIEW' && whoami.deploy !== true) || whoami?.level === 'FRAMEWORK')
    throw new MesoError(
      'NOT_ALLOWED',
      `Permission denied for ${whoami.principal}: changing ${objects} requires level deploy or operate`,
    );
}

/** `file` names the text in messages, and `command` is the alternative for a text that is too large. */
export function parseWithinLimits(text: string, file: string, command: string): readonly ParsedYamlDocument[] {
  if (exceedsYamlTokens(text, MAX_TOKENS))
    throw new MesoError('BAD_INPUT', `The definition is too large for the editor. Use: ${command}`);
  return parseYamlDocuments(text, file, MAX_ALIAS_EXPANSION);
}

/** Returns a digest by which a request names the text that its user has seen. */
export function revisionOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}
