export * from '../../src/observe/metrics/index.ts';
