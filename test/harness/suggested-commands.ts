/** Finds suggested commands in source text that interpolate a value without quoting it for a shell. */
import ts from 'typescript';

export interface UnquotedCommand {
  readonly line: number;
  readonly value: string;
}

/** The start of a command in a sentence, and the punctuation that ends one. */
const START = /(?:^|(?<=[\s'`(]))mesoctl (?=-|[a-z])/g;
const END = /[,.:;)'](?:\s|$)|\n| {2}/;
const QUOTING = new Set(['shellCommand', 'shellWord']);

/** Returns the unquoted interpolations in `text`. `commands` contains the first word of every command. */
export function findUnquotedCommands(text: string, file: string, commands: ReadonlySet<string>): UnquotedCommand[] {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const found: UnquotedCommand[] = [];
  const check = (parts: readonly (string | ts.Expression)[]) => {
    let isInCommand = false;
    for (const part of parts) {
      if (typeof part === 'string') isInCommand = endsInCommand(part, isInCommand, commands);
      else if (isInCommand && !isQuoted(part))
        found.push({ line: source.getLineAndCharacterOfPosition(part.getStart()).line + 1, value: part.getText() });
    }
  };
  const visit = (node: ts.Node): void => {
    if (ts.isTemplateExpression(node) && !ts.isTaggedTemplateExpression(node.parent))
      check([node.head.text, ...node.templateSpans.flatMap(({ expression, literal }) => [expression, literal.text])]);
    if (ts.isJsxElement(node)) check(node.children.map(partOfJsx));
    ts.forEachChild(node, visit);
  };
  visit(source);
  return found;
}

function partOfJsx(child: ts.JsxChild): string | ts.Expression {
  if (ts.isJsxText(child)) return child.text.replaceAll(/\s+/g, ' ');
  return (ts.isJsxExpression(child) ? child.expression : undefined) ?? '\n';
}

function endsInCommand(text: string, wasInCommand: boolean, commands: ReadonlySet<string>): boolean {
  const rest = [...text.matchAll(START)]
    .map(({ 0: start, index }) => text.slice(index + start.length))
    .findLast((words) => words.startsWith('-') || commands.has(words.split(' ')[0] ?? ''));
  return rest === undefined ? wasInCommand && !END.test(text) : !END.test(rest);
}

function isQuoted(node: ts.Expression): boolean {
  if (ts.isStringLiteralLike(node)) return true;
  if (ts.isConditionalExpression(node)) return isQuoted(node.whenTrue) && isQuoted(node.whenFalse);
  if (ts.isTaggedTemplateExpression(node)) return node.tag.getText() === 'sh';
  return ts.isCallExpression(node) && QUOTING.has(node.expression.getText());
}

/** Returns the literals in `text` that start with a command. Each is split at its interpolations, like a template. */
export function listCommandTemplates(text: string, file: string): string[][] {
  const templates: string[][] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLike(node)) templates.push([node.text]);
    if (ts.isTemplateExpression(node))
      templates.push([node.head.text, ...node.templateSpans.map(({ literal }) => literal.text)]);
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
  return templates.filter(([start]) => start?.startsWith('mesoctl '));
}
