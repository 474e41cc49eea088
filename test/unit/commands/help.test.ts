/** Tests the width, content and section order of every command's help, rendered in-process. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Config } from '@oclif/core';
import { beforeAll, describe, expect, it } from 'vitest';
import type { HelpExtras } from '../../../src/cli/base-command.js';
import { MesoctlHelp } from '../../../src/cli/help.js';
import { HELP_TOPICS } from '../../../src/cli/help-topics.js';
import { projectRoot } from '../../harness/process.mjs';

class RecordedHelp extends MesoctlHelp {
  readonly lines: string[] = [];

  protected override log(...texts: string[]): void {
    this.lines.push(...texts.join(' ').split('\n'));
  }
}

let config: Config;
beforeAll(async () => {
  config = await Config.load(projectRoot);
});

async function helpOf(...words: string[]): Promise<readonly string[]> {
  const help = new RecordedHelp(config);
  await help.showHelp(words);
  return help.lines;
}

/** Returns the names of the flags that the help lists, by section title. */
function flagSectionsOf(lines: readonly string[]): Map<string, string[]> {
  const sections = new Map<string, string[]>();
  let title = '';
  for (const line of lines) {
    if (/^\S/.test(line)) title = line;
    const name = /^ {2}(?:-\w, | {4})?--(?:\[no-\])?([\w-]+)/.exec(line)?.[1];
    if (name !== undefined) sections.set(title, [...(sections.get(title) ?? []), name]);
  }
  return sections;
}

const ownCommands = () => config.commands.filter(({ hidden, pluginName }) => !hidden && pluginName === 'mesoctl');

describe('the main help', () => {
  it('describes every top-level command and topic once, and nothing else', async () => {
    const lines = await helpOf();
    const described = lines.flatMap((line) => /^ {2}([a-z]+) {2,}\S+ \S/.exec(line)?.[1] ?? []);
    const names = new Set(ownCommands().map(({ id }) => id.split(':')[0]));
    expect(described.sort()).toEqual([...names].sort());
  });

  it('ends with the way to the manual', async () => {
    expect((await helpOf()).at(-1)).toMatch(/mesoctl help manual.*mesoctl help TOPIC/);
  });
});

describe('the flags in help', () => {
  it('are all listed once, and the common ones come first', async () => {
    for (const command of ownCommands()) {
      const { id, flags, helpExtras } = command as typeof command & { helpExtras?: HelpExtras };
      const sections = flagSectionsOf(await helpOf(...id.split(':')));
      const own = Object.values(flags).filter(({ hidden, helpGroup }) => hidden !== true && helpGroup !== 'GLOBAL');
      expect([...sections.values()].flat().sort(), id).toEqual(own.map(({ name }) => name).sort());
      if (own.length > 30 || helpExtras?.commonFlags !== undefined)
        expect([...sections][0], id).toEqual(['COMMON FLAGS', helpExtras?.commonFlags]);
    }
  });

  it.each(['master start', 'agent join'])(
    'of %s start with ten common ones and end with those without effect, as in the man page',
    async (command) => {
      const sections = [...flagSectionsOf(await helpOf(...command.split(' ')))];
      expect(sections[0]?.[1]).toHaveLength(10);
      expect(sections.at(-1)).toEqual([
        expect.stringMatching(/^WITHOUT EFFECT/),
        expect.arrayContaining(['ssl-verify-ipadd', 'ssl-enable-ssl-v3', 'http-authenticators']),
      ]);
      const page = readFileSync(join(projectRoot, `man/mesoctl-${command.replace(' ', '-')}.8`), 'utf8');
      const options = page.slice(0, page.indexOf('.SH GLOBAL')).replaceAll('\\-', '-');
      const names = [...options.matchAll(/^\.TP\n\\fB--([\w-]+)/gm)].map(([, name]) => name);
      expect(names).toEqual(sections.flatMap(([, flags]) => flags));
    },
  );
});

describe('help', () => {
  it('fits 80 columns, except for examples and single long words', async () => {
    const subjects = [[], ...HELP_TOPICS.map(({ name }) => [name]), ...config.topics.map(({ name }) => [name])];
    for (const words of [...subjects, ...config.commandIDs.map((id) => id.split(':'))]) {
      const lines = await helpOf(...words);
      expect(lines.length).toBeGreaterThan(3);
      const wide = lines.filter((line) => line.length > 80 && !line.startsWith('  $ ') && line.trim().includes(' '));
      expect({ words, wide }).toEqual({ words, wide: [] });
    }
  });

  it('starts with a summary and shows examples before the usage for every command', async () => {
    for (const { id, hidden, pluginName, summary } of config.commands) {
      if (hidden === true || pluginName !== 'mesoctl') continue;
      const lines = await helpOf(...id.split(':'));
      expect({ id, summary }).toEqual({ id, summary: expect.stringMatching(/^[A-Z].*[.]$/) });
      expect(lines.join(' ').slice(0, summary?.length)).toBe(summary);
      const [examples, usage] = [lines.indexOf('EXAMPLES'), lines.findIndex((line) => line.startsWith('USAGE  '))];
      expect({ id, examples: examples > 0 && examples < usage }).toEqual({ id, examples: true });
      expect(lines[usage]).not.toContain(`${id} ${id}`.replaceAll(':', ' '));
      expect(lines.some((line) => line.startsWith('GLOBAL  --color'))).toBe(true);
    }
  });

  it('has examples that can be pasted unchanged', async () => {
    for (const words of [[], ['context'], ...config.commandIDs.map((id) => id.split(':'))])
      for (const line of (await helpOf(...words)).filter((text) => text.startsWith('  $ ')))
        expect(line).toMatch(/^ {2}\$ (\S+ )*\S+( {2,}# \S.*)?$/);
  });

  it('names the columns and fields of lists', async () => {
    const lines = await helpOf('task', 'list');
    expect(lines.find((line) => line.startsWith('COLUMNS '))).toMatch(/^COLUMNS task .*state/);
    expect(lines.find((line) => line.startsWith('FIELDS '))).toMatch(/^FIELDS {2}task .*since/);
  });

  it('omits hidden aliases', async () => {
    const text = (await helpOf()).join('\n');
    const hidden = config.commands.flatMap(({ hiddenAliases = [] }) => hiddenAliases);
    for (const alias of hidden) expect(text).not.toMatch(new RegExp(`^ {2}${alias}\\b`, 'm'));
  });
});
