export * from '../../src/lab/checker.ts';
