import { join } from 'node:path';

/** The absolute path of a file of the clone or the installed package. This module is two folders deep in both. */
export const packageFile = (path: string): string => join(import.meta.dirname, '../..', path);
