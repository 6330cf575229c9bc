export * from '../../src/machine/index.ts';
