/** A lock alone does not protect a resource outside the store: its holder may be paused. */

import { connect } from 'raftwright/client';

const endpoints = [process.argv[2] ?? '127.0.0.1:2379'];

/** Stands in for a database or a file server. It must check the token and write atomically. */
const database = { report: '', token: 0 };

function write(name: string, token: number): void {
  const isCurrent = token >= database.token;
  if (isCurrent) Object.assign(database, { report: `by ${name}`, token });
  console.log(`${name} writes: ${isCurrent ? 'accepted' : 'refused'}`);
}

const anna = connect({ endpoints });
const annasLock = await anna.lock('report', { ttlSeconds: 2 });
// Anna has checked that she holds the lock. Now her process is paused, and no longer renews the lease.
anna.close();

await using ben = connect({ endpoints });
await using bensLock = await ben.lock('report');
write('ben', bensLock.fencingToken);

// Anna continues where she was. Without the token, she would overwrite Ben's report.
write('anna', annasLock.fencingToken);
console.log(`the report is ${database.report}`);
