/**
 * A full garbage collection can free the hidden class of objects of which none is alive at that moment. V8 then
 * discards all compiled code that handles such objects. For short-lived objects in hot code, recompiling takes more CPU
 * time than the collection itself.
 */

const kept: object[] = [];

/** Keeps an empty instance of a class alive, and thereby its hidden class. */
export function keepHiddenClass(instance: object): void {
  kept.push(instance);
}
