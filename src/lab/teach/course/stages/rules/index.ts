/** The rules that the grader enforces in stages 1 to 11, and in the optional stages. */

export * from './clients.ts';
export * from './crashes.ts';
export * from './elections.ts';
export * from './extras.ts';
export * from './logs.ts';
