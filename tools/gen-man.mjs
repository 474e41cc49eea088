// Generates man/, its page list in package.json and docs/reference/commands.md from the sources of `--help`: command
// metadata, daemon flag tables and src/cli/help-topics.ts. It needs no build. `--check` only compares.
// Run by: npm run man
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { ManPage, sentence, tagline } from './man-page.mjs';
import { CommandSection } from './manual/command-reference.mjs';
import { relativeToReference } from './manual/links.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const outDir = join(root, 'man');
const REFERENCE = 'docs/reference/commands.md';
const check = process.argv.includes('--check');
const source = (path) => import(pathToFileURL(join(root, 'src', path)).href);

const { ENVIRONMENT, EXIT_STATUSES, HELP_TOPICS, ROOT_EXAMPLES, ROOT_SUMMARY } = await source('cli/help-topics.ts');
const { BASIC_COMMANDS, COMMAND_GROUPS, groupFlags } = await source('cli/help-groups.ts');
const { MASTER_FLAGS } = await source('daemon/config/master-flags.ts');
const { AGENT_FLAGS } = await source('daemon/config/agent-flags.ts');
const { defaultTextOf, environmentNamesOf } = await source('base/flags/flag.ts');

/** Commands that are daemons, and their flags. Their pages are in section 8. */
const DAEMONS = { 'master:start': MASTER_FLAGS, 'agent:join': AGENT_FLAGS };
/** The help topics in `PAGED_TOPICS` get their own page in this section. The others are part of mesoctl(1). */
const TOPIC_SECTION = 7;
const PAGED_TOPICS = new Set(['filters']);

/** With more flags than this, the synopsis shows only `[flags]`. */
const MAX_SYNOPSIS_FLAGS = 24;

const packagePath = join(root, 'package.json');
const packageJson = JSON.parse(readFileSync(packagePath, 'utf8'));
const { oclif } = packageJson;
const commands = await loadCommands();
const topics = topicsOf(commands);
const pages = [
  rootPage(),
  ...topics.map(topicPage),
  ...commands.map((command) => describeCommand(command, commandPage(command))),
  ...HELP_TOPICS.filter(({ name }) => PAGED_TOPICS.has(name)).map(helpTopicPage),
];
process.exitCode = check ? compare(pages) : write(pages);

// Loading commands and topics.

async function loadCommands() {
  const dir = join(root, 'src/commands');
  const files = readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map((entry) => relative(dir, join(entry.parentPath ?? entry.path, entry.name)))
    .sort();
  const loaded = await Promise.all(files.map(loadCommand));
  return loaded.filter(({ hidden }) => !hidden);
}

async function loadCommand(file) {
  const { default: command } = await source(`commands/${file}`);
  const words = file.replace(/\.tsx?$/, '').split('/');
  if (words.at(-1) === 'index') words.pop();
  const flags = Object.entries({ ...command.baseFlags, ...command.flags })
    .filter(([, flag]) => flag.hidden !== true)
    .map(([name, flag]) => ({ ...flag, name }));
  const id = words.join(':');
  return {
    id,
    words,
    fileName: fileNameOf(words, DAEMONS[id] === undefined ? 1 : 8),
    summary: command.summary ?? '',
    description: command.description ?? '',
    usage: command.usage,
    aliases: command.aliases ?? [],
    examples: (command.examples ?? []).map(exampleOf),
    extras: command.helpExtras ?? {},
    args: Object.entries(command.args ?? {}).map(([name, arg]) => ({ ...arg, name })),
    isStrict: command.strict !== false,
    flags,
    hidden: command.hidden === true,
  };
}

/** Splits a help example into its command and description. */
function exampleOf(example) {
  if (typeof example !== 'string') return [example.command, example.description ?? ''];
  const [command, ...note] = example.split(/ {2,}/);
  return [command, note.join(' ')];
}

function topicsOf(all) {
  const names = [...new Set(all.flatMap(({ words }) => (words.length > 1 ? [words[0]] : [])))].sort();
  return names.map((name) => ({
    name,
    description: oclif.topics?.[name]?.description ?? '',
    commands: all.filter(({ words }) => words[0] === name),
  }));
}

function fileNameOf(words, section) {
  return `${['mesoctl', ...words].join('-')}.${section}`;
}

// Pages.

function rootPage() {
  const page = new ManPage('mesoctl', 1, ROOT_SUMMARY);
  page.heading('SYNOPSIS');
  page.synopsis('mesoctl', [[['I', 'COMMAND']], ['[', ['I', 'flags'], ']']]);
  page.synopsis('mesoctl help', [['[', ['I', 'COMMAND'], ' | ', ['I', 'TOPIC'], ']']]);
  page.heading('DESCRIPTION');
  page.paragraph(
    'Masters offer cluster resources to frameworks, frameworks decide which tasks to run, and agents run them in containers. Frameworks and tools written for Apache Mesos work unchanged.',
  );
  page.paragraph(
    'Commands write data to stdout and diagnostics to stderr. Each command has its own page, such as mesoctl-task-launch(1) for task launch. Daemons are in section 8.',
  );
  page.heading('COMMANDS');
  page.subheading('Basic commands');
  for (const [name, description] of BASIC_COMMANDS) page.term([['B', name]], sentence(description));
  for (const [title, names] of COMMAND_GROUPS) {
    page.subheading(title);
    for (const command of names.flatMap((name) => commands.filter(({ words }) => words[0] === name)))
      page.term([['B', command.words.join(' ')]], sentence(tagline(command.summary)));
  }
  globalOptions(page, globalFlagsOf(commands));
  for (const { name, summary, blocks } of HELP_TOPICS.filter(({ name }) => name === 'flags')) {
    page.heading(`WRITING ${name.toUpperCase()}`);
    page.paragraph(sentence(summary));
    helpBlocks(page, blocks);
  }
  environmentSection(page, ENVIRONMENT);
  exitStatusSection(page, { rows: EXIT_STATUSES });
  page.heading('EXAMPLES').examples(ROOT_EXAMPLES.map(([command, note]) => [command, note]));
  return page.seeAlso([...commands.map(({ fileName }) => fileName), ...pagedTopicFiles()]);
}

function topicPage(topic) {
  const page = new ManPage(`mesoctl-${topic.name}`, 1, tagline(topic.description));
  page.heading('SYNOPSIS').synopsis(`mesoctl ${topic.name}`, [[['I', 'COMMAND']], ['[', ['I', 'flags'], ']']]);
  page.heading('DESCRIPTION').paragraph(sentence(topic.description));
  page.heading('COMMANDS');
  for (const command of topic.commands)
    page.term([['B', command.words.slice(1).join(' ')]], sentence(tagline(command.summary)));
  page.heading('EXAMPLES').examples(topic.commands.flatMap(({ examples }) => examples.slice(0, 1)));
  return page.seeAlso(['mesoctl.1', ...topic.commands.map(({ fileName }) => fileName)]);
}

function commandPage({ fileName, id, summary }) {
  return new ManPage(fileName.slice(0, -2), DAEMONS[id] === undefined ? 1 : 8, tagline(summary));
}

/** `page` is a ManPage or a CommandSection. */
function describeCommand(command, page) {
  const { id, words, summary, description, examples, extras, flags } = command;
  const table = DAEMONS[id];
  page.heading('SYNOPSIS').synopsis(`mesoctl ${words.join(' ')}`, usageItems(command));
  page.heading('DESCRIPTION');
  if (description.trim() === '') page.paragraph(sentence(summary));
  else for (const paragraph of description.trim().split(/\n\s*\n/)) page.paragraph(paragraph);
  if (command.aliases.length > 0)
    page.paragraph(`Aliases: ${command.aliases.map((alias) => `mesoctl ${alias.replaceAll(':', ' ')}`).join(', ')}.`);
  optionsSection(page, command, table);
  globalOptions(page, flags.filter(isGlobal));
  columnsSection(page, extras);
  // MESOCTL_MASTER is not for daemons, whose --master is a flag of their own.
  const heeded = table === undefined ? flags : flags.filter(isGlobal);
  const names = new Set([...heeded, ...command.args].map(({ name }) => name));
  environmentSection(
    page,
    ENVIRONMENT.filter((row) => row.flags.some((name) => names.has(name))),
    table,
  );
  exitStatusSection(page, exitsOf(extras.exits));
  filesSection(page, Object.entries(extras.files ?? {}));
  if (examples.length > 0) page.heading('EXAMPLES').examples(examples);
  const siblings = commands.filter((other) => other !== command && words.length > 1 && other.words[0] === words[0]);
  const next = commands.filter((other) => other !== command && mentions(extras.next, other.words));
  const topicFile = words.length > 1 ? [fileNameOf([words[0]], 1)] : [];
  const topicPages = pagedTopicFiles().filter((file) => flags.some(({ name }) => file.includes(name)));
  return page.seeAlso([
    'mesoctl.1',
    ...topicFile,
    ...[...siblings, ...next].map((other) => other.fileName),
    ...topicPages,
  ]);
}

function commandReference() {
  const ungrouped = BASIC_COMMANDS.map(([name]) => name).filter((name) => !name.includes(' '));
  const groups = [['Dashboard', ungrouped], ...COMMAND_GROUPS].map(([title, names]) => ({
    title,
    members: names.flatMap((name) => commands.filter(({ words }) => words[0] === name)),
  }));
  const linkTo = ({ words }) => `[${words.join(' ')}](#mesoctl-${words.join('-')})`;
  const common = new CommandSection('## Flags of every command', 'Most commands accept these flags.');
  for (const flag of globalFlagsOf(commands)) common.term(termOf(flag), ...flagTexts(flag));
  return [
    '# Commands\n',
    'This page describes every command, argument and flag. It is generated from the same text as `mesoctl COMMAND --help` and the man pages.',
    relativeToReference(
      '[The command line](docs/reference/cli.md) explains how commands select a cluster, and lists their common exit statuses. A command lists only the exit statuses that are particular to it.\n',
    ),
    ...groups.map(({ members, title }) => `- **${title}:** ${members.map(linkTo).join(', ')}`),
    '',
    common,
    ...groups.flatMap(({ members, title }) => [
      `## ${title}\n`,
      ...members.map((one) =>
        describeCommand(one, new CommandSection(`### mesoctl ${one.words.join(' ')}`, one.summary)),
      ),
    ]),
  ].join('\n');
}

function helpTopicPage({ name, summary, blocks }) {
  const page = new ManPage(`mesoctl-${name}`, TOPIC_SECTION, summary);
  page.heading('DESCRIPTION');
  helpBlocks(page, blocks);
  return page.seeAlso(['mesoctl.1']);
}

function pagedTopicFiles() {
  return HELP_TOPICS.filter(({ name }) => PAGED_TOPICS.has(name)).map(({ name }) => fileNameOf([name], TOPIC_SECTION));
}

function helpBlocks(page, blocks) {
  for (const block of blocks) {
    if (block.text !== undefined) page.paragraph(block.text);
    for (const [term, meaning] of block.terms ?? []) page.term([['B', term]], sentence(meaning));
    if (block.commands !== undefined) page.examples(block.commands.map((command) => [command, '']));
  }
}

function mentions(next, words) {
  return (next ?? '').split(' · ').some((line) => `${line} `.startsWith(`mesoctl ${words.join(' ')} `));
}

// Sections.

function isGlobal({ helpGroup }) {
  return helpGroup === 'GLOBAL';
}

function usageItems(command) {
  const own = command.flags.filter((flag) => !isGlobal(flag));
  const flagItems =
    own.length > MAX_SYNOPSIS_FLAGS
      ? [['[', ['I', 'flags'], ']']]
      : own.map((flag) => (flag.required === true ? flagSpans(flag) : ['[', ...flagSpans(flag), ']']));
  if (typeof command.usage === 'string')
    return command.usage.split(' ').flatMap((word) => (word === '[flags]' ? flagItems : [usageSpans(word)]));
  const args = command.args
    .filter(({ hidden }) => hidden !== true)
    .map((arg) => {
      const name = `${arg.name.toUpperCase()}${arg.multiple === true || !command.isStrict ? '...' : ''}`;
      return arg.required === true ? [['I', name]] : ['[', ['I', name], ']'];
    });
  return [...args, ...flagItems];
}

/** Styles one word of a usage string: punctuation is plain, placeholders are italic and literals bold. */
function usageSpans(word) {
  return word
    .split(/([[\]|]|\.\.\.)/)
    .filter((part) => part !== '')
    .map((part) => (/^([[\]|]|\.\.\.)$/.test(part) ? part : /^[A-Z]/.test(part) ? ['I', part] : ['B', part]));
}

/** `-o, --output FORMAT`, as in help. */
function flagSpans(flag, separator = ' | ') {
  const short = flag.char === undefined ? [] : [['B', `-${flag.char}`], separator];
  return [...short, ['B', `--${flag.name}`], ...(flag.type === 'boolean' ? [] : [' ', ['I', valueLabel(flag)]])];
}

function valueLabel(flag) {
  const { helpValue, options } = flag;
  return [helpValue ?? options?.join('|') ?? 'VALUE'].flat().join(' ');
}

function optionsSection(page, command, table) {
  const own = command.flags.filter((flag) => !isGlobal(flag));
  const args = command.args.filter(({ hidden }) => hidden !== true);
  if (own.length + args.length === 0) return;
  page.heading('OPTIONS');
  for (const arg of args)
    page.term(
      [['I', arg.name.toUpperCase()]],
      sentence(arg.description ?? ''),
      arg.options === undefined ? '' : `One of ${arg.options.join(', ')}.`,
    );
  const groups = groupFlags(own, command.extras.commonFlags);
  for (const [title, flags] of groups) {
    if (title !== 'Flags') page.subheading(title);
    for (const flag of flags) {
      const row = table === undefined ? undefined : Object.values(table).find(({ spec }) => spec.name === flag.name);
      if (row === undefined) page.term(termOf(flag), ...flagTexts(flag));
      else page.term(termOf(flag), ...daemonFlagTexts(row));
    }
  }
}

function termOf(flag) {
  const spans = flagSpans(flag, ', ');
  return flag.allowNo === true ? [...spans, ', ', ['B', `--no-${flag.name}`]] : spans;
}

function flagTexts(flag) {
  const { summary = '', description = '', options, multiple, dependsOn = [], exclusive = [] } = flag;
  const isNamed = summary.includes(`(${flag.default})`);
  const facts = [
    options === undefined || flag.helpValue === undefined ? '' : `One of ${options.join(', ')}.`,
    typeof flag.default === 'string' || typeof flag.default === 'number'
      ? isNamed
        ? ''
        : `Default: ${flag.default}.`
      : '',
    multiple === true ? 'May be repeated.' : '',
    dependsOn.length === 0 ? '' : `Requires ${dependsOn.map((name) => `--${name}`).join(', ')}.`,
    exclusive.length === 0 ? '' : `Cannot be used with ${exclusive.map((name) => `--${name}`).join(', ')}.`,
    flag.env === undefined ? '' : `Environment: ${flag.env}.`,
  ].filter((fact) => fact !== '');
  return [[sentence(defaultNamed(summary, flag.default)), sentence(description)].join(' '), facts.join(' ')];
}

/** Expands the help's short form `(VALUE)` to `(default: VALUE)`. */
function defaultNamed(summary, value) {
  return summary.replace(` (${value})`, ` (default: ${value})`);
}

function daemonFlagTexts(row) {
  const { spec } = row;
  const { kind } = spec;
  const alsoNamed = (spec.aliases ?? []).map((name) => `--${name}`);
  const isPlain = kind.isBoolean === true || kind.isPath === true || kind.label.includes('|');
  const facts = [
    isPlain ? '' : `Takes ${kind.allowed}.`,
    defaultFact(row),
    alsoNamed.length === 0 ? '' : `Aliases: ${alsoNamed.join(', ')}.`,
  ].filter((fact) => fact !== '');
  return [sentence(spec.summary), facts.join(' '), `Environment: ${environmentNamesOf(spec).join(', ')}.`];
}

/** Describes a flag's default, separately for root and other users if they differ. */
function defaultFact(row) {
  if (row === MASTER_FLAGS.name) return 'Default: the host name.';
  const forRoot = defaultTextOf(row, { isRoot: true, env: {} });
  if (forRoot === undefined) return '';
  const forOthers = defaultTextOf(row, { isRoot: false, env: { XDG_STATE_HOME: '/STATE' } });
  const written = forRoot === '' ? 'empty' : forRoot;
  if (forOthers === forRoot) return `Default: ${written}.`;
  return `Default: ${written} for root, ${forOthers.replace('/STATE', '~/.local/state')} for other users (respects XDG_STATE_HOME).`;
}

function globalFlagsOf(all) {
  const byName = new Map(all.flatMap(({ flags }) => flags.filter(isGlobal)).map((flag) => [flag.name, flag]));
  return [...byName.values()].sort((left, right) => (left.name < right.name ? -1 : 1));
}

function globalOptions(page, flags) {
  page.heading('GLOBAL OPTIONS');
  for (const flag of flags) page.term(termOf(flag), ...flagTexts(flag));
  page.term([['B', '-h'], ', ', ['B', '--help']], 'Show help.');
}

function columnsSection(page, { columns, fields }) {
  if (fields === undefined) return;
  page.heading(columns === undefined ? 'FIELDS' : 'COLUMNS AND FIELDS');
  if (columns !== undefined) page.paragraph(`Columns: ${columns.join(', ')}.`);
  page.paragraph(`Fields: ${fields.join(', ')}.`);
}

function environmentSection(page, rows, table) {
  page.heading('ENVIRONMENT');
  for (const { name, meaning } of rows) page.term([['B', name]], sentence(meaning));
  if (table === undefined) return;
  page.term(
    [
      ['B', 'MESOS_'],
      ['I', 'NAME'],
    ],
    'Every flag can be set with a variable, such as MESOS_WORK_DIR for --work-dir. Each flag lists its variables; the first one that is set applies. The order of precedence is command line, environment, --config file, default. An empty variable is treated as unset.',
  );
}

/**
 * Parses the help's exit status line, such as `3 no such task · 6 refused. SIGTERM stops it`. Returns `rows`, including
 * the common statuses, `before` for items without a status, and `after` for trailing sentences.
 */
function exitsOf(exits) {
  const [list = '', ...after] = (exits ?? '').split('. ');
  const parts = list.split(' · ').filter((part) => part !== '');
  const split = parts.map((part) => /^(\d+(?:\+n|(?:, \d+)*))\s+(.*)$/.exec(part)?.slice(1) ?? part);
  const own = split.filter((part) => Array.isArray(part));
  const taken = new Set(own.map(([status]) => status));
  const isOwnStatus = own.length < split.length;
  const shared = EXIT_STATUSES.filter(
    ([status]) => !taken.has(status) && (isOwnStatus ? ['2', '130'] : ['0', '1', '2', '130']).includes(status),
  );
  const rows = [...own, ...shared].sort(([left], [right]) => Number.parseInt(left, 10) - Number.parseInt(right, 10));
  return { before: split.filter((part) => !Array.isArray(part)), rows, after };
}

function exitStatusSection(page, { before = [], rows, after = [] }) {
  page.heading('EXIT STATUS');
  for (const text of before) page.paragraph(sentence(text));
  for (const [status, meaning] of rows) page.term([['B', status]], sentence(meaning));
  for (const text of after) page.paragraph(sentence(text));
}

function filesSection(page, files) {
  if (files.length === 0) return;
  page.heading('FILES');
  for (const [path, meaning] of files) page.term([['I', path]], sentence(meaning));
}

// Writing.

function write(all) {
  mkdirSync(outDir, { recursive: true });
  const wanted = new Set(all.map(({ fileName }) => fileName));
  for (const name of readdirSync(outDir)) if (/\.\d$/.test(name) && !wanted.has(name)) rmSync(join(outDir, name));
  for (const page of all) writeFileSync(join(outDir, page.fileName), page.toString());
  writeFileSync(packagePath, `${JSON.stringify({ ...packageJson, man: packageList(all) }, null, 2)}\n`);
  writeFileSync(join(root, REFERENCE), commandReference());
  console.log(`gen-man: ${all.length} pages in man/`);
  return 0;
}

/** npm installs only the pages listed in `man` of package.json, and ignores `directories.man`. */
function packageList(all) {
  return all.map(({ fileName }) => `man/${fileName}`).sort();
}

function compare(all) {
  const stale = all
    .filter(({ fileName }) => !existsSync(join(outDir, fileName)))
    .map(({ fileName }) => `man/${fileName} is missing`);
  for (const page of all) {
    const path = join(outDir, page.fileName);
    if (existsSync(path) && readFileSync(path, 'utf8') !== page.toString())
      stale.push(`man/${page.fileName} differs from the help of its command`);
  }
  const wanted = new Set(all.map(({ fileName }) => fileName));
  const present = existsSync(outDir) ? readdirSync(outDir) : [];
  for (const name of present) if (!wanted.has(name)) stale.push(`man/${name} belongs to no command`);
  if (JSON.stringify(packageJson.man) !== JSON.stringify(packageList(all)))
    stale.push('the "man" list in package.json does not match the generated pages');
  if (readFileSync(join(root, REFERENCE), 'utf8') !== commandReference())
    stale.push(`${REFERENCE} differs from the help`);
  for (const line of stale) console.error(line);
  if (stale.length > 0) console.error('run: npm run man');
  return stale.length === 0 ? 0 : 1;
}
