// A TypeDoc plugin that groups the exports by subject, lists the methods of `Api`, and reports missing comments.
// TypeDoc's own check for comments cannot exempt generated code. It runs in the root of the repository.
import { readFileSync } from 'node:fs';
import { Application, Comment, CommentTag, Converter, makeRecursiveVisitor, ReflectionKind, UnionType } from 'typedoc';

/** The first pattern that matches the source file of an export selects its group. */
const GROUPS = [
  [/\/wire\/gen\/|\/reference\/|int64/, 'Generated types'],
  [/\/errors?\.ts$/, 'Errors'],
  [/\/sdk\/executor/, 'Executor'],
  [/\/sdk\/(scheduler|offer)/, 'Scheduler'],
  [/\/client\/(store|lease)/, 'Store'],
  [/\/(sdk|services)\//, 'Client'],
  [/./, 'Protocol clients'],
];

export function load(app) {
  // TypeDoc shows the resolved types of a method, in which a type from a zod schema has no name and fills many screens.
  app.converter.on(Converter.EVENT_CREATE_SIGNATURE, (context, signature, node) => {
    const scope = context.withScope(signature);
    useWrittenType(scope, signature, node);
    for (const one of signature.parameters ?? []) {
      useWrittenType(
        scope,
        one,
        node?.parameters?.find(({ name }) => name.text === one.name),
      );
      if (one.name === '__namedParameters') one.name = 'options';
    }
  });
  // This union is written with Exclude, which hides most of its members.
  app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, alias) => {
    if (alias.name !== 'DriverEvent') return;
    const { types } = context.checker.getDeclaredTypeOfSymbol(context.getSymbolFromReflection(alias));
    app.converter.deferConversion(() => {
      alias.type = new UnionType(types.map((type) => app.converter.convertType(context.withScope(alias), type)));
    });
  });
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const namespace of project.getChildrenByKind(ReflectionKind.Namespace))
      for (const codec of namespace.getChildrenByKind(ReflectionKind.Variable)) project.removeReflection(codec);
    for (const one of project.children) {
      const file = `/${project.getSymbolIdFromReflection(one).packagePath}`;
      const [, group] = GROUPS.find(([pattern]) => pattern.test(file));
      one.comment ??= new Comment();
      one.comment.blockTags.push(new CommentTag('@group', [{ kind: 'text', text: group }]));
    }
    project.getChildByName('Api').comment.summary.push({ kind: 'text', text: describeRoutes() });
  });
  app.on(Application.EVENT_VALIDATE_PROJECT, (project) => {
    const handWritten = project.children.filter((one) => !one.kindOf(ReflectionKind.Namespace));
    for (const one of handWritten.flatMap((parent) => [parent, ...(parent.children ?? [])]))
      if (!isDocumented(one)) app.logger.warn(`${one.getFullName()} needs a doc comment`);
  });
}

function useWrittenType(context, reflection, node) {
  if (!node?.type || node.type.getText().includes('typeof ')) return;
  const remove = ({ declaration }) => context.project.removeReflection(declaration);
  reflection.type?.visit(makeRecursiveVisitor({ reflection: remove }));
  reflection.type = context.converter.convertType(context, node.type);
}

function isDocumented(one) {
  if (one.inheritedFrom || one.kindOf(ReflectionKind.Constructor)) return true;
  return [one, ...one.getAllSignatures()].some(({ comment }) => comment?.summary.length > 0);
}

/** Returns a Markdown table. TypeDoc would show only the mapped type from which the methods are derived. */
function describeRoutes() {
  const { paths, components } = JSON.parse(readFileSync('docs/schemas/openapi.json', 'utf8'));
  const fieldsOf = (schema = {}) => {
    if (schema.$ref) return fieldsOf(components.schemas[schema.$ref.split('/').at(-1)]);
    return [...Object.keys(schema.properties ?? {}), ...(schema.oneOf ?? schema.anyOf ?? []).flatMap(fieldsOf)];
  };
  const rows = Object.values(paths)
    .flatMap(Object.values)
    .map(({ operationId, parameters = [], requestBody, summary }) => {
      const names = parameters.filter((one) => one.in === 'path' || one.in === 'query').map(({ name }) => name);
      const fields = new Set([...names, ...fieldsOf(requestBody?.content['application/json'].schema)]);
      return `| \`${operationId}\` | ${[...fields].map((name) => `\`${name}\``).join(', ')} | ${summary} |`;
    });
  return ['\n\n| Method | Fields of the request | Purpose |', '|---|---|---|', ...rows].join('\n');
}
