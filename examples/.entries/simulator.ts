export * from '../../src/lab/simulator.ts';
