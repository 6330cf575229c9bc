export * from '../../src/persistence/index.ts';
