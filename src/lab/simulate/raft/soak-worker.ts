/** A worker thread of soak.ts. */

import { runSeed } from './run-seed.ts';
import { serveSeeds } from './seeds.ts';

serveSeeds(runSeed);
