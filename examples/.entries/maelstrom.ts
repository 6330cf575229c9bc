export * from '../../src/maelstrom/index.ts';
