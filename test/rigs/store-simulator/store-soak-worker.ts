/** A worker thread of soak.ts. */

import { serveSeeds } from '../../../src/lab/simulate/raft/seeds.ts';
import { runStoreSeed } from './soak.ts';

serveSeeds(runStoreSeed);
