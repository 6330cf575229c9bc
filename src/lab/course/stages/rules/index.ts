/** The rules of stages 1 to 11. */

export * from './clients.ts';
export * from './crashes.ts';
export * from './elections.ts';
export * from './logs.ts';
