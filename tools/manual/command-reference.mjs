// Writes the part of a manual page that is particular to one command as a section of Markdown. It has the methods of
// ManPage (tools/man-page.mjs), so that tools/gen-man.mjs describes a command only once. Pure.
import { sentence } from '../man-page.mjs';

/** The reference describes these once for all commands. */
const OMITTED_SECTIONS = new Set(['GLOBAL OPTIONS', 'ENVIRONMENT']);
const UNTITLED_SECTIONS = new Set(['SYNOPSIS', 'DESCRIPTION', 'OPTIONS']);
const COMMON_STATUSES = new Set([
  '0 Success.',
  '1 Failure.',
  '2 Usage error; nothing was changed.',
  '130 Interrupted by Ctrl-C.',
]);

const textOf = (spans) => spans.map((span) => (typeof span === 'string' ? span : span[1])).join('');

/** Escapes prose, sets flags as code, and links the topics of `mesoctl help` that are pages. */
function prose(text) {
  return text
    .trim()
    .replace(/\s+/g, ' ')
    .split(/((?<![\w-])--[a-z][\w-]*|"?mesoctl help \w+\/[\w-]+"?)/)
    .map((part, index) => {
      if (index % 2 === 0) return part.replace(/[\\*<[`~]|(?<!\w)_/g, '\\$&');
      const topic = /\w+\/[\w-]+/.exec(part)?.[0];
      return topic === undefined ? `\`${part}\`` : `[${topic}](../${topic}.md)`;
    })
    .join('');
}

export class CommandSection {
  #blocks = [];
  #section = '';
  /** The title of the current section, until its first content is written. */
  #title;

  constructor(title, summary) {
    this.#blocks.push(title, prose(sentence(summary)));
  }

  heading(text) {
    this.#section = text;
    this.#title = UNTITLED_SECTIONS.has(text) ? undefined : `**${text[0]}${text.slice(1).toLowerCase()}**`;
    return this;
  }

  subheading(text) {
    return this.#add(`**${text}**`);
  }

  paragraph(text) {
    return text.trim() === '' || prose(text) === this.#blocks[1] ? this : this.#add(prose(text));
  }

  synopsis(command, items) {
    const words = items.map(textOf);
    const required = words.filter((word) => !/^\[-(?!-\]| )|^\[flags\]/.test(word.replace(/^\[-- /, '[ ')));
    return this.#add(`\`\`\`text\n${[command, '[flags]', ...required].join(' ')}\n\`\`\``);
  }

  term(spans, ...paragraphs) {
    const [name, text] = [textOf(spans), prose(paragraphs.join(' '))];
    if (COMMON_STATUSES.has(`${name} ${text}`)) return this;
    const item = `- \`${name}\`${text === '' ? '' : `: ${text}`}`;
    const isInList =
      this.#title === undefined && this.#blocks.at(-1).startsWith('- ') && !OMITTED_SECTIONS.has(this.#section);
    return this.#add(isInList ? `${this.#blocks.pop()}\n${item}` : item);
  }

  examples(rows) {
    const lines = rows.map(([command, note]) => (note === '' ? command : `${command}   # ${note}`));
    return this.#add(`\`\`\`sh\n${lines.join('\n')}\n\`\`\``);
  }

  seeAlso() {
    return this;
  }

  toString() {
    return `${this.#blocks.join('\n\n')}\n`;
  }

  #add(block) {
    if (OMITTED_SECTIONS.has(this.#section)) return this;
    this.#blocks.push(...(this.#title === undefined ? [] : [this.#title]), block);
    this.#title = undefined;
    return this;
  }
}
