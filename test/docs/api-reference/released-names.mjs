/**
 * `node released-names.mjs OLD NEW` compares two source trees. It prints a JSON object with, for each category of
 * public names, the number of names in OLD and those that NEW lacks. File names, parameter names and the names of
 * internal types do not affect the result.
 *
 * Names are collected in groups, such as the fields of one log line. Each old group must be a subset of a new one, so
 * renaming a field is detected even if an unrelated object has a field with the old name.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import ts from 'typescript';
import { root } from './entries.mjs';

const { Any, Unknown, NonPrimitive, Object: ObjectType, Intersection } = ts.TypeFlags;

function loadTree(directory) {
  const read = (file) => readFileSync(join(directory, file), 'utf8');
  const files = readdirSync(join(directory, 'src'), { recursive: true })
    .filter((file) => file.endsWith('.ts') && !/\/(browser|theatre)\//.test(file))
    .map((file) => join(directory, 'src', file));
  const { compilerOptions } = JSON.parse(read('tsconfig.json'));
  const { options } = ts.convertCompilerOptionsFromJson(compilerOptions, directory);
  const typeRoots = [join(root, 'node_modules/@types')];
  const program = ts.createProgram(files, { ...options, typeRoots });
  const sources = files.map((file) => program.getSourceFile(file));
  return { directory, read, program, sources, checker: program.getTypeChecker() };
}

const isBuiltIn = (symbol) =>
  symbol?.declarations?.some((node) => node.getSourceFile().isDeclarationFile) ?? false;

/** Excludes #private members, symbol keys, and members of built-in base classes. */
const ownProperties = (type) =>
  type.getProperties().filter((member) => !/^(#|__[#@])/.test(member.name) && !isBuiltIn(member));

/** Yields the types that make up `type`, each with the suffix to append to its access path. */
function* componentsOf(checker, type) {
  if (type.isUnion()) yield* type.types.map((member) => ['', member]);
  if (!(type.flags & (ObjectType | Intersection))) return;
  if (type.objectFlags & ts.ObjectFlags.Reference) {
    yield* checker.getTypeArguments(type).map((argument, index) => [`<${index}>`, argument]);
    if (isBuiltIn(type.symbol)) return;
  }
  for (const member of ownProperties(type))
    yield [`.${member.name}`, checker.getTypeOfSymbol(member)];
  for (const index of checker.getIndexInfosOfType(type)) yield ['[]', index.type];
  for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
    if (signature.declaration?.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.PrivateKeyword))
      continue;
    yield* signature.parameters.map((one, index) => [`(${index})`, checker.getTypeOfSymbol(one)]);
    yield ['()', signature.getReturnType()];
  }
}

/** The type of each exported value, and each exported type, by a path such as `raftwright/raft type Entry`. */
function* exportsOf({ directory, read, program, checker }) {
  for (const [entry, { types }] of Object.entries(JSON.parse(read('package.json')).exports)) {
    if (types === undefined) continue;
    const file = join(directory, types.replace(/dist\/types\/(.*)\.d\.ts/, 'src/$1.ts'));
    const module = checker.getSymbolAtLocation(program.getSourceFile(file));
    for (const alias of checker.getExportsOfModule(module)) {
      const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
      const path = (kind) => `${entry.replace('.', 'raftwright')} ${kind} ${alias.name}`;
      if (symbol.flags & ts.SymbolFlags.Type)
        yield [path('type'), checker.getDeclaredTypeOfSymbol(symbol)];
      if (
        symbol.flags & ts.SymbolFlags.Value &&
        !alias.declarations.some(ts.isTypeOnlyExportDeclaration)
      )
        yield [path('value'), checker.getTypeOfSymbol(symbol)];
    }
  }
}

/** Records the access path of every member reachable from a released export, and its type if primitive or literal. */
function collectExports(tree, releasedPaths, add) {
  const { checker } = tree;
  const exported = [...exportsOf(tree)].filter(([path]) => releasedPaths.has(path));
  const exportedTypes = new Set(exported.map(([, type]) => type));
  function visit(path, type, ancestors) {
    add('exports', [path]);
    if (type.intrinsicName !== undefined || type.isStringLiteral())
      add('exports', [`${path}: ${checker.typeToString(type)}`]);
    // A generic type can expand without end, so recursion is detected by declaration.
    const identity = type.symbol === undefined || isBuiltIn(type.symbol) ? type : type.symbol;
    if (ancestors.includes(identity)) return;
    const isListedSeparately = ancestors.length > 0 && exportedTypes.has(type.target ?? type);
    for (const [suffix, component] of componentsOf(checker, type)) {
      if (!isListedSeparately || suffix.startsWith('<'))
        visit(path + suffix, component, [...ancestors, identity]);
    }
  }
  for (const [path, type] of exported) visit(path, type, []);
}

/** Whether a type accepts any field name, as the parameters of `JSON.stringify` and of the logger do. */
function isUntyped(type) {
  if (type.isUnion()) return type.types.some(isUntyped);
  return (
    Boolean(type.flags & (Any | Unknown | NonPrimitive)) || type.getStringIndexType() !== undefined
  );
}

/**
 * If `node` converts a value to or from an untyped form, as JSON serialization does, returns the value's type. The
 * compiler cannot detect that renaming a field of such a type breaks compatibility.
 */
function serializedType(checker, node) {
  if (!ts.isExpression(node) || node.parent.name === node) return undefined;
  const expected = checker.getContextualType(node);
  if (expected === undefined) return undefined;
  const actual = checker.getTypeAtLocation(node);
  if (isUntyped(expected)) return actual;
  return isUntyped(actual) ? expected : undefined;
}

const stringsOf = (type) =>
  (type.isUnion() ? type.types : [type])
    .filter((one) => one.isStringLiteral())
    .map(({ value }) => value);

/** Adds the field names of a data type and of the types within it, and the values of its enum-like fields. */
function collectFields(checker, type, seen, add) {
  if (seen.has(type) || type.symbol?.flags & ts.SymbolFlags.Class) return;
  seen.add(type);
  const components = [...componentsOf(checker, type)].filter(([suffix]) => !suffix.startsWith('('));
  const fields = components.filter(([suffix]) => /^\.\D/.test(suffix));
  add(
    'fields',
    fields.map(([suffix]) => suffix.slice(1)),
  );
  for (const [suffix, field] of fields) {
    if (!field.isUnion() && !/^\.(kind|type)$/.test(suffix)) continue;
    const values = stringsOf(field).filter((value) => /^[\w-]+$/.test(value));
    for (const value of values) add('kinds', [`${suffix.slice(1)}: ${value}`]);
  }
  for (const [, component] of components) collectFields(checker, component, seen, add);
}

/** Whether a string literal is a URL path, or a path segment that a router switches on. */
const isRoute = (node) =>
  /^\/(?!proc|sys|dev|tmp)\w[\w./-]*$/.test(node.text) ||
  (ts.isCaseClause(node.parent) && node.getSourceFile().fileName.endsWith('routes.ts'));

/** Patterns that recognize public names inside string literals, by category. */
const patterns = {
  flags: /(?<![\w-])--[a-z][a-z\d-]+(?![\w:)-])/g,
  variables: /\b(?:RAFTWRIGHT|ETCD|ETCDCTL|MAELSTROM|NOTIFY)(?:_[A-Z_]*|$)/g,
  metrics: /^[a-z\d]*(?:_[a-z\d]*)+$/g,
};

/** Adds the names that an object literal declares: a flag, the syntax of a scenario command, or a metric with labels. */
function collectDeclaration(checker, object, add) {
  const field = (name) => object.properties.find((property) => property.name?.text === name);
  if (/^(string|boolean)$/.test(field('type')?.initializer?.text) && object.parent.name) {
    const short = field('short')?.initializer.text;
    add(
      'flags',
      short === undefined ? [object.parent.name.text] : [object.parent.name.text, `-${short}`],
    );
  }
  if (object.getSourceFile().fileName.includes('/simulate/scenario/'))
    add('keywords', field('usage')?.initializer?.text?.match(/\b[a-z][\w-]*/g) ?? []);
  const name = field('name')?.initializer?.text;
  if (name === undefined || field('labels') === undefined) return;
  const labels = checker.getTypeAtLocation(field('labels')).getNumberIndexType();
  const inline = field('labels').initializer?.elements?.filter(ts.isStringLiteral) ?? [];
  add('metrics', [
    name,
    ...new Set([...inline.map(({ text }) => text), ...(labels ? stringsOf(labels) : [])]),
  ]);
}

/** Returns a map from each category to its groups of names. */
function collect(tree, releasedPaths) {
  const categories = new Map();
  const adder = (file) => (category, names) => {
    if (!categories.has(category)) categories.set(category, new Map());
    if (names.length > 0) categories.get(category).set(names.join(', '), { names, file });
  };
  collectExports(tree, releasedPaths, adder('package.json'));
  for (const [, target] of tree.read('Makefile').matchAll(/^([a-z-]+):/gm))
    adder('Makefile')('targets', [target]);
  const seen = new Set();
  function visit(node, add) {
    if (ts.isImportDeclaration(node) || ts.isTypeNode(node)) return;
    if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) {
      // Skip URL paths in template literals. They are usually client requests, which do not prove that a route exists.
      if (ts.isStringLiteral(node) && isRoute(node)) add('routes', [node.text]);
      for (const [category, pattern] of Object.entries(patterns))
        for (const name of node.text.match(pattern) ?? []) add(category, [name]);
      return;
    }
    if (ts.isObjectLiteralExpression(node)) collectDeclaration(tree.checker, node, add);
    const type = serializedType(tree.checker, node);
    if (type !== undefined) collectFields(tree.checker, type, seen, add);
    node.forEachChild((child) => visit(child, add));
  }
  for (const source of tree.sources)
    visit(source, adder(relative(tree.directory, source.fileName)));
  return categories;
}

const trees = process.argv.slice(2).map(loadTree);
const releasedPaths = new Set([...exportsOf(trees[0])].map(([path]) => path));
const [released, current] = trees.map((tree) => collect(tree, releasedPaths));
const report = {};
for (const [category, groups] of released) {
  const currentGroups = current.get(category) ?? new Map();
  const candidates = [...currentGroups.values()];
  const isKept = (names) =>
    candidates.some((group) => names.every((name) => group.names.includes(name)));
  const missing = [...groups]
    .filter(([key, { names }]) => !currentGroups.has(key) && !isKept(names))
    .map(([key, { file }]) => `${file}: ${key}`);
  report[category] = { count: groups.size, missing };
}
process.stdout.write(JSON.stringify(report, null, 2));
