#!/usr/bin/env node
/** `bin/raftwright` with a longer startup timeout for nodes. */

import './long-startup-timeout.ts';
import { main } from '../../../../src/main.ts';

process.exitCode = await main(process.argv.slice(2));
