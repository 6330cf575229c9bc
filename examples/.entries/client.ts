export * from '../../src/store/client/index.ts';
