/** The rules of stages 1 to 11, and of the extras. */

export * from './clients.ts';
export * from './crashes.ts';
export * from './elections.ts';
export * from './extras.ts';
export * from './logs.ts';
