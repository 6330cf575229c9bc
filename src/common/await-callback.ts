/** Wraps a callback-style function in a promise, which rejects if the callback receives an error. */
export function awaitCallback(
  action: (done: (failure?: Error | null) => void) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    action((failure) => (failure ? reject(failure) : resolve()));
  });
}
