/** A worker thread of soak.ts. */

import { serveSeeds } from '../raft/seeds.ts';
import { runStoreSeed } from './soak.ts';

serveSeeds(runStoreSeed);
