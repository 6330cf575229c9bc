export * from '../../src/raft/public.ts';
