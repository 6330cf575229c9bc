/**
 * Checks the exports of each entry point with the TypeScript compiler API, and prints violations of these rules as
 * JSON:
 *
 * - A type that an exported declaration refers to is exported by an entry point, so that users can name it. A
 *   module-private type counts as part of the declaration.
 * - Every export has a doc comment, and so do its methods and accessors.
 * - A function that contains a `throw` documents it.
 * - A numeric quantity states its unit, in its name or in its doc comment.
 */

import { relative, resolve } from 'node:path';
import process from 'node:process';
import ts from 'typescript';
import { entries, root } from './entries.mjs';

/** Names of quantities that do not include a unit. */
const vagueQuantity =
  /(?:timeout|interval|delay|duration|latency|age|size|weight|length|offset|rate|elapsed|spacing|period)$/i;
const unit =
  /\b(?:ms|milliseconds?|seconds?|nanoseconds?|microseconds?|bytes?|ticks?|characters?|bits?|entries|items?|messages?|members|a second|per second)\b/i;
const tellsOfFailure = /@throws|\bthrows?\b|\brejects?\b/i;

const findings = [];

function programOf(files) {
  const { config } = ts.readConfigFile(resolve(root, 'tsconfig.json'), ts.sys.readFile);
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, root);
  return ts.createProgram(files, { ...options, noEmit: true });
}

const program = programOf(entries.map(({ file }) => file));
const checker = program.getTypeChecker();

const target = (symbol) =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

const isOurs = (declaration) => {
  const file = declaration.getSourceFile().fileName;
  return (
    !file.includes('/node_modules/') &&
    !program.isSourceFileDefaultLibrary(declaration.getSourceFile())
  );
};

const where = (node) => {
  const file = node.getSourceFile();
  const { line } = file.getLineAndCharacterOfPosition(node.getStart());
  return `${relative(root, file.fileName)}:${line + 1}`;
};

const tagsOf = (node) => ts.getJSDocTags(node).map((tag) => tag.tagName.text);
const isInternal = (node) => tagsOf(node).includes('internal');
const isHidden = (member) =>
  (member.name !== undefined && ts.isPrivateIdentifier(member.name)) ||
  (ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Private) !== 0 ||
  isInternal(member);

/** The text of a declaration's doc comment, tags included. */
function docOf(node) {
  return ts
    .getJSDocCommentsAndTags(node)
    .map((part) => part.getText())
    .join('\n');
}

/** The documentation that a member inherits from an implemented interface. */
function inheritedDoc(symbol) {
  if (symbol === undefined) return '';
  const tags = symbol.getJsDocTags(checker).map(({ name }) => `@${name}`);
  return [ts.displayPartsToString(symbol.getDocumentationComment(checker)), ...tags].join(' ');
}

/** Calls `visit` with each type name in the public signature of a declaration. */
function eachMention(node, visit) {
  if (ts.isBlock(node) || ts.isJSDoc(node)) return;
  if ((ts.isClassElement(node) || ts.isTypeElement(node)) && isHidden(node)) return;
  if (ts.isPropertyDeclaration(node) || ts.isParameter(node) || ts.isVariableDeclaration(node)) {
    if (node.type !== undefined) eachMention(node.type, visit);
    return;
  }
  if (ts.isTypeReferenceNode(node)) visit(node.typeName);
  if (ts.isExpressionWithTypeArguments(node)) visit(node.expression);
  if (ts.isTypeQueryNode(node)) visit(node.exprName);
  ts.forEachChild(node, (child) => eachMention(child, visit));
}

function checkMentions(entry, name, declarations, seen) {
  for (const declaration of declarations) {
    if (seen.has(declaration)) continue;
    seen.add(declaration);
    eachMention(declaration, (mention) => {
      const found = checker.getSymbolAtLocation(mention);
      if (found === undefined) return;
      const symbol = target(found);
      if (symbol.flags & ts.SymbolFlags.TypeParameter || exported.has(symbol)) return;
      const ours = (symbol.declarations ?? []).filter(isOurs);
      if (ours.length === 0) return;
      const isExportedByItsFile = ours.some(
        (one) => ts.getCombinedModifierFlags(one) & ts.ModifierFlags.Export,
      );
      if (isExportedByItsFile) {
        findings.push(
          `${entry}: ${name} mentions ${symbol.name} (${where(ours[0])}), which no entry exports`,
        );
      } else {
        checkMentions(entry, name, ours, seen);
      }
    });
  }
}

const isNumber = (node) => {
  const type = node.type;
  return (
    type !== undefined &&
    (type.kind === ts.SyntaxKind.NumberKeyword ||
      (ts.isUnionTypeNode(type) &&
        type.types.some((part) => part.kind === ts.SyntaxKind.NumberKeyword)))
  );
};

/** Whether a function body contains a `throw`, excluding nested functions. */
function throws(body) {
  let found = false;
  const visit = (node) => {
    if (found || ts.isFunctionLike(node) || ts.isClassLike(node)) return;
    if (ts.isTryStatement(node) && node.catchClause !== undefined) {
      // Ignore `throw` statements in the try block, because they are caught and do not reach the caller.
      ts.forEachChild(node.catchClause, visit);
      if (node.finallyBlock !== undefined) visit(node.finallyBlock);
      return;
    }
    if (ts.isThrowStatement(node)) found = true;
    else ts.forEachChild(node, visit);
  };
  ts.forEachChild(body, visit);
  return found;
}

const hasDoc = (symbol, node) =>
  docOf(node) !== '' || symbol?.getDocumentationComment(checker).length > 0;

function checkFailure(name, node, doc) {
  if (node.body !== undefined && throws(node.body) && !tellsOfFailure.test(doc)) {
    findings.push(`${name} (${where(node)}) throws, and its doc comment does not say when`);
  }
}

function checkUnits(name, node, doc) {
  for (const parameter of node.parameters ?? []) {
    const text = parameter.name.getText();
    if (isNumber(parameter) && vagueQuantity.test(text) && !unit.test(doc)) {
      findings.push(`${name} (${where(parameter)}): ${text} has no unit`);
    }
  }
}

/** Checks that numeric fields state their unit, at any depth in a type, including each variant of a union. */
function checkFields(name, node) {
  if (ts.isBlock(node)) return;
  if (ts.isClassElement(node) && isHidden(node)) return;
  if ((ts.isPropertySignature(node) || ts.isPropertyDeclaration(node)) && node.name !== undefined) {
    const text = node.name.getText();
    if (isNumber(node) && vagueQuantity.test(text) && !unit.test(docOf(node))) {
      findings.push(`${name}.${text} (${where(node)}) has no unit`);
    }
  }
  ts.forEachChild(node, (child) => checkFields(name, child));
}

function checkMembers(name, declaration) {
  const seen = new Set();
  for (const member of declaration.members) {
    if (isHidden(member)) continue;
    const isCallable =
      ts.isMethodDeclaration(member) ||
      ts.isMethodSignature(member) ||
      ts.isAccessor(member) ||
      ts.isConstructorDeclaration(member);
    if (!isCallable) continue;
    const label = ts.isConstructorDeclaration(member)
      ? `new ${name}`
      : `${name}.${member.name.getText()}`;
    const symbol = member.name === undefined ? undefined : checker.getSymbolAtLocation(member.name);
    const doc = docOf(member) || inheritedDoc(symbol);
    const isFirst = !seen.has(label);
    seen.add(label);
    // The class's doc comment covers its constructor.
    const needsDoc = isFirst && !ts.isConstructorDeclaration(member);
    if (needsDoc && !hasDoc(symbol, member)) {
      findings.push(`${label} (${where(member)}) has no doc comment`);
    }
    checkFailure(label, member, doc);
    checkUnits(label, member, doc);
  }
}

const checked = new Set();
function checkWords(entry, name, symbol) {
  if (checked.has(symbol)) return;
  checked.add(symbol);
  const [first] = symbol.declarations ?? [];
  if (first === undefined) return;
  const label = `${entry}: ${name}`;
  if (!hasDoc(symbol, first)) findings.push(`${label} (${where(first)}) has no doc comment`);
  for (const declaration of symbol.declarations) {
    checkFields(label, declaration);
    if (ts.isClassDeclaration(declaration) || ts.isInterfaceDeclaration(declaration)) {
      checkMembers(label, declaration);
    }
    if (ts.isFunctionDeclaration(declaration)) {
      checkFailure(label, declaration, docOf(declaration));
      checkUnits(label, declaration, docOf(declaration));
    }
    const value = declaration.initializer;
    if (value !== undefined && ts.isArrowFunction(value)) {
      checkFailure(label, value, docOf(declaration));
      checkUnits(label, value, docOf(declaration));
    }
  }
}

/** The symbols that some entry exports. */
const exported = new Set(
  entries.flatMap(({ file }) =>
    checker
      .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
      .map(target),
  ),
);

const names = {};
for (const { path, file, head } of entries) {
  const source = program.getSourceFile(file);
  const module = source === undefined ? undefined : checker.getSymbolAtLocation(source);
  if (module === undefined) {
    findings.push(`${path}: ${relative(root, file)} is no module`);
    continue;
  }
  if (head === '') findings.push(`${path} has no comment at its head`);
  const symbols = checker.getExportsOfModule(module);
  names[path] = symbols.map(({ name }) => name).sort();
  const seen = new Set();
  for (const symbol of symbols) {
    const whole = target(symbol);
    checkMentions(path, symbol.name, (whole.declarations ?? []).filter(isOurs), seen);
    checkWords(path, symbol.name, whole);
  }
}
process.stdout.write(`${JSON.stringify({ names, findings }, null, 1)}\n`);
