/** `node:os`, for code that must also load in a browser, where this is undefined. */
export const os: typeof import('node:os') | undefined =
  globalThis.process?.getBuiltinModule?.('os');
