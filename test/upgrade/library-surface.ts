/**
 * Reads the public names of the Python, Java and C++ libraries from their sources, so that it needs none of their toolchains.
 * It takes the nesting from the indentation, which their formatters and generators keep regular.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** A line of code, with the more deeply indented lines that follow it. */
interface Block {
  readonly text: string;
  readonly children: Block[];
}

const PYTHON_TEXT = /"""[\s\S]*?"""|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|#.*/g;
const C_TEXT = /\/\*[\s\S]*?\*\/|\/\/.*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)'|^#.*/gm;
/** Forward declarations, operators, inherited constructors, the rest of a wrapped declaration, and labels. */
const CPP_WITHOUT_NAME = /^(namespace|friend|class|struct|return|template)\b|\boperator\b|^using \w+::|^[}:]|:$/;

/** Returns names such as `Client.deploy`, by library. A release before 0.3.0 has no libraries. */
export function readLibraryNames(root: string): Readonly<Record<string, readonly string[]>> {
  if (!existsSync(join(root, 'clients/python'))) return {};
  const read = (folder: string, extension: string, namesOf: (text: string, file: string) => readonly string[]) => {
    const directory = join(root, 'clients', folder);
    const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((one) =>
      one.endsWith(extension),
    );
    return [...new Set(files.flatMap((file) => namesOf(readFileSync(join(directory, file), 'utf8'), file)))].sort();
  };
  const entry = readFileSync(join(root, 'clients/python/src/mesoctl/__init__.py'), 'utf8');
  const exported: readonly string[] = /__all__ = \[([^\]]*)/.exec(entry)?.[1]?.match(/\w+/g) ?? [];
  const python = read('python/src/mesoctl', '.py', (text, file) => {
    const names = pythonNames(text);
    const module = /^generated\/(api|mesos|types)\.py$/.exec(file)?.[1];
    if (module !== undefined) return names.map((name) => `${module}.${name}`);
    return names.filter((name) => exported.includes(name.replace(/\W.*/, '')));
  });
  return {
    'the Python library': [...exported.map((name) => `exports ${name}`), ...python],
    'the Java library': read('java/src/main/java/mesoctl', '.java', javaNames),
    'the C++ library': read('cpp/include/mesoctl', '.hpp', cppNames),
  };
}

/** Callers can pass arguments by name, so those names are listed too, as in `connect(master)`. */
export function pythonNames(source: string): readonly string[] {
  const visit = ({ children, text }: Block): readonly string[] => {
    const [, keyword, name] = /^(?:async )?(class |def )?([a-zA-Z]\w*)(?:(?:\[.*?\])?[(:]| =)/.exec(text) ?? [];
    if (name === undefined || (keyword === undefined && text.endsWith(':'))) return [];
    if (keyword === 'class ') return withMembers(name, children.flatMap(visit));
    const parameters = keyword === undefined ? [] : (text.match(/(?<=[(,] *)[a-z]\w*(?=: )/g) ?? []);
    return [name, ...parameters.map((parameter) => `${name}(${parameter})`)];
  };
  return parseBlocks(source.replace(PYTHON_TEXT, '')).flatMap(visit);
}

export function javaNames(source: string): readonly string[] {
  const visit = ({ children, text }: Block, parent = 'class'): readonly string[] => {
    const line = withoutTypeArguments(text.replace(/@\w+(\(.*?\))? */g, ''));
    if (parent === 'enum' && /^[A-Z]\w*[(,;]|^[A-Z]\w*$/.test(line) && !line.endsWith('{'))
      return line.match(/\b[A-Z]\w*/g) ?? [];
    const isPublic = parent === 'interface' ? !/^(private|permits|extends)\b/.test(line) : line.startsWith('public ');
    if (!isPublic) return [];
    const [, kind, name, components = ''] = /\b(class|enum|interface|record) (\w+)(\(.*?\))?/.exec(line) ?? [];
    if (name === undefined) return declaredName(line);
    const members = children.flatMap((child) => visit(child, kind));
    return withMembers(name, [...(components.match(/\w+(?= *[,)])/g) ?? []), ...members]);
  };
  // A wrapped `permits` or `extends` clause would become the parent of the members after it.
  const text = source.replace(C_TEXT, '').replace(/\n +(?:permits|extends|implements) [^{]*/g, ' ');
  return parseBlocks(text).flatMap((block) => visit(block));
}

export function cppNames(source: string): readonly string[] {
  const visit = ({ children, text }: Block): readonly string[] => {
    // The members after an access label are its children, because it is indented by one space.
    if (text === 'public:') return children.flatMap(visit);
    const line = withoutTypeArguments(text).replace(/\[\[\w+\]\] /g, '');
    const [, kind, name] = /^(enum class|class|struct) (\w+).*\{/.exec(line) ?? [];
    if (name === undefined) return CPP_WITHOUT_NAME.test(line) ? [] : declaredName(line);
    const body = [line.slice(line.indexOf('{')), ...children.map((child) => child.text)].join(' ');
    if (kind === 'enum class') return withMembers(name, body.match(/\w+(?= *(?:[,}]|$))/g) ?? []);
    const members = kind === 'class' ? children.filter((child) => child.text === 'public:') : children;
    return withMembers(name, members.flatMap(visit));
  };
  const text = source.replace(C_TEXT, '').replace(/^namespace (?:mesoctl::)?detail \{[\s\S]*?^\} *$/gm, '');
  const namespace = /^namespace mesoctl::(\w+)/m.exec(text)?.[1];
  const names = parseBlocks(text).flatMap(visit);
  return namespace === undefined ? names : withMembers(namespace, names);
}

function withMembers(name: string, members: readonly string[]): readonly string[] {
  return [name, ...members.map((member) => `${name}.${member}`)];
}

/** Returns the name of a function, field or alias of Java or C++. */
function declaredName(line: string): readonly string[] {
  return /(\w+) *[({=;]/.exec(line)?.slice(1) ?? [];
}

function withoutTypeArguments(line: string): string {
  const shorter = line.replace(/<[^<>]*>/g, '');
  return shorter === line ? line : withoutTypeArguments(shorter);
}

/** Parses code without comments and strings. A line continues until its parentheses are closed. */
function parseBlocks(code: string): readonly Block[] {
  const top: Block[] = [];
  const open: { readonly indent: number; readonly block: Block }[] = [];
  let line = '';
  for (const part of code.split('\n')) {
    line += line === '' ? part : ` ${part.trim()}`;
    if (line.split('(').length > line.split(')').length) continue;
    const [indent, block] = [line.search(/\S/), { text: line.trim(), children: [] }];
    line = '';
    if (indent < 0) continue;
    while ((open.at(-1)?.indent ?? -1) >= indent) open.pop();
    (open.at(-1)?.block.children ?? top).push(block);
    open.push({ indent, block });
  }
  return top;
}
