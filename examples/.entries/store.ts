export * from '../../src/store/embedded/index.ts';
