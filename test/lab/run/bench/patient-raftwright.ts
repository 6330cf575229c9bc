#!/usr/bin/env node
/** `bin/raftwright` with a patient bench. */

import './patient-client.ts';
import { main } from '../../../../src/main.ts';

process.exitCode = await main(process.argv.slice(2));
