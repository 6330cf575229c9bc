/** A worker thread of soak.ts. */

import { serveSeeds } from '../simulation/seeds.ts';
import { runStoreSeed } from './soak.ts';

serveSeeds(runStoreSeed);
