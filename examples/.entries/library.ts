export * from '../../src/library/index.ts';
