/** Mutation testing of course/raft.ts. The TypeScript parser finds the locations to mutate. Mutants run in-process. */

import * as ts from 'typescript/ast';
import { API } from 'typescript/sync';
import { stages } from '../../../../../src/lab/teach/course/stages.ts';
import { programOf } from '../short-raft.ts';
import {
  commonSubstitutions,
  comparisons,
  type LanguageSyntax,
  type MutationSite,
  mutantsOf,
} from './mutants.ts';
import { type Host, type Solution, sourceOf } from './solution.ts';

const syntax: LanguageSyntax = {
  true: 'true',
  false: 'false',
  not: '!',
  emptyStatement: ';',
  comment: / \/\/ .*/,
  substitutions: {
    ...commonSubstitutions,
    ...comparisons('===', '!=='),
    '&&': ['||'],
    '||': ['&&'],
    '--': ['++'],
    true: ['false'],
    false: ['true'],
    "'follower'": ["'candidate'", "'leader'"],
    "'candidate'": ["'follower'", "'leader'"],
    "'leader'": ["'follower'", "'candidate'"],
  },
};

export const typescript: Solution = {
  file: 'raft.ts',
  stages: stages.filter(({ isOptional }) => !isOptional),
  mutants: (source) => mutantsOf(source, sitesIn(source), syntax),
  host,
};

function host(): Host {
  let program = programOf(sourceOf(typescript));
  return {
    load(source) {
      program = programOf(withBoundedLoops(source));
    },
    check: (stage) => stage.check(program),
  };
}

/** Makes each loop throw in its 100,000th iteration. */
function withBoundedLoops(source: string): string {
  return source.replace(/^ *(for|while) \(.*\) \{$/gm, (head, _, at) => {
    return `let rounds${at} = 0; ${head} if (++rounds${at} === 1e5) throw new Error('endless loop');`;
  });
}

function sitesIn(source: string): MutationSite[] {
  using api = new API();
  using parsed = api.createSourceFile('/raft.ts', source);
  return sitesBelow(parsed.sourceFile, []);
}

function sitesBelow(node: ts.Node, outer: readonly string[]): MutationSite[] {
  if (ts.isImportDeclaration(node) || ts.isTypeNode(node)) return [];
  const path = [...outer, ...nameOf(node)];
  const scope = path.join('.') || 'top';
  const site = (kind: MutationSite['kind'], start = node.getStart()): MutationSite => ({
    kind,
    scope,
    start,
    end: node.end,
  });
  const sites = kindsOf(node).map((kind) => site(kind));
  // The operators of `-x` and `x--` have no nodes in the syntax tree.
  if (ts.isPrefixUnaryExpression(node)) sites.push({ ...site('word'), end: node.getStart() + 1 });
  if (ts.isPostfixUnaryExpression(node)) sites.push(site('word', node.operand.end));
  node.forEachChild((child) => void sites.push(...sitesBelow(child, path)));
  return sites;
}

function nameOf(node: ts.Node): string[] {
  if (ts.isConstructorDeclaration(node)) return ['constructor'];
  const isScope =
    ts.isClassDeclaration(node) || ts.isMethodDeclaration(node) || ts.isFunctionDeclaration(node);
  return isScope && node.name !== undefined ? [node.name.getText()] : [];
}

function kindsOf(node: ts.Node): MutationSite['kind'][] {
  const { parent } = node;
  if (ts.isSourceFile(node)) return [];
  if (ts.isNumericLiteral(node)) return ['number'];
  if (ts.isStringLiteral(node)) return ['string'];
  if (ts.isStatement(node)) return isDeletable(node) ? ['statement'] : [];
  if (ts.isBinaryExpression(parent)) {
    if (node === parent.operatorToken)
      return [[parent.left, parent.right].some(isUnordered) ? 'identity' : 'word'];
    if (operatorOf(parent) === '&&') return ['and-operand'];
    if (operatorOf(parent) === '||') return ['or-operand'];
  }
  return [isCondition(node) ? 'condition' : 'word'];
}

/**
 * Whether a mutant should delete this statement. Excludes declarations and the `run` call, without which the program
 * cannot start, and `if` statements, which the `if (false)` mutant already covers.
 */
function isDeletable(node: ts.Node): boolean {
  if (ts.isSourceFile(node.parent)) return false;
  return (
    ts.isExpressionStatement(node) ||
    ts.isReturnStatement(node) ||
    ts.isContinueStatement(node) ||
    ts.isBreakStatement(node)
  );
}

function isCondition(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isIfStatement(parent) || ts.isWhileStatement(parent)) return node === parent.expression;
  if (ts.isConditionalExpression(parent) || ts.isForStatement(parent))
    return node === parent.condition;
  return /^([<>]=?|[=!]==|&&|\|\|)$/.test(operatorOf(node));
}

function isUnordered(node: ts.Node): boolean {
  return ts.isStringLiteral(node) || /^(null|undefined)$/.test(node.getText());
}

function operatorOf(node: ts.Node): string {
  return ts.isBinaryExpression(node) ? node.operatorToken.getText() : '';
}
