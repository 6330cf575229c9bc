/** The wall-clock time in milliseconds since 1970. It jumps when the clock is set. */
export const timeOfDayMs = (): number => Date.now();
