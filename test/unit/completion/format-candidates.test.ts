/** The output format that the shell completion scripts parse. */
import { describe, expect, it } from 'vitest';
import { formatBashCompletions, formatCompletions } from '../../../src/cli/tools/completion/format-candidates.js';

const named = (...values: readonly string[]) => ({
  candidates: values.map((value) => ({ value, description: `about ${value.slice(0, 3)}` })),
  files: false,
});
const LINE = { prefix: '', quote: '' } as const;
const INSERT = { isListing: false, columns: 80 };

describe('formatCompletions', () => {
  it('starts with a directive for the shell script', () => {
    expect(formatCompletions(named('kill', 'list'))).toBe('words\nkill\tabout kil\nlist\tabout lis\n');
    expect(formatCompletions(named('--color=', '--master='))).toMatch(/^open\n/);
    expect(formatCompletions({ candidates: [], files: true })).toBe('files\n');
    expect(formatCompletions({ candidates: [], files: false })).toBe('words\n');
  });

  it('leaves out names that would move the cursor or break the line', () => {
    const hostile = named('ok', 'a\nb', 'a\tb', '\x1b[2J', 'a\x9bb', 'a\u202eb', 'a\u2028b', 'a\ud800');
    expect(formatCompletions(hostile)).toBe('words\nok\tabout ok\n');
    const described = { candidates: [{ value: 'web', description: 'x\x1b]0;title\x07\ny\u202ez' }], files: false };
    expect(formatCompletions(described)).toBe('words\nweb\tx ]0;title y z\n');
  });

  it('returns at most 200 candidates', () => {
    const many = named(...Array.from({ length: 1000 }, (_, i) => `task-${i}`));
    expect(formatCompletions(many).split('\n').length).toBe(202);
  });
});

describe('formatBashCompletions', () => {
  it('quotes candidates and omits the prefix that bash retains', () => {
    expect(formatBashCompletions(named('a b', '$(x)'), LINE, INSERT)).toBe('words\na\\ b\n\\$\\(x\\)\n');
    expect(formatBashCompletions(named('--output=wide'), { prefix: '--output=', quote: '' }, INSERT)).toBe(
      'words\nwide\n',
    );
    expect(formatBashCompletions(named("it's", '$5'), { prefix: '', quote: "'" }, INSERT)).toBe('words\n$5\n');
    expect(formatBashCompletions(named('a!b', 'a"', 'a$b'), { prefix: '', quote: '"' }, INSERT)).toBe('words\na\\$b\n');
  });

  it('lists one candidate per terminal line, with its description', () => {
    const [directive, ...lines] = formatBashCompletions(named('kill', 'a b'), LINE, {
      isListing: true,
      columns: 40,
    }).split('\n');
    expect(directive).toBe('words');
    expect(lines.slice(0, -1).map((line) => line.trimEnd())).toEqual(['kill  about kil', 'a b   about a b']);
    for (const line of lines.slice(0, -1)) expect(line.length).toBeGreaterThan(20);
  });

  it('omits the description of a single candidate, because bash may insert it', () => {
    expect(formatBashCompletions(named('kill'), LINE, { isListing: true, columns: 40 })).toBe('words\nkill\n');
  });
});
