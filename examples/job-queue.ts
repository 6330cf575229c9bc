/**
 * A replicated job queue in one module: its state machine, its requests, and a generator of operations. A worker leases
 * the oldest job that nobody holds, and finishes it with the token of its lease.
 *
 *     bin/raftwright test --workload examples/job-queue.ts --bin bin/raft-node --nemesis partition,kill \
 *       -- --machine examples/job-queue.ts --metrics-port 9500
 */

import type { StateMachine } from 'raftwright';
import { type CustomWorkload, integerField, textField } from 'raftwright/maelstrom';

interface Job {
  readonly task: string;
  /** Null until a worker leases the job. */
  token: number | null;
}
type Command = { add: string } | { lease: true } | { finish: number };
type Result = Job | boolean | number | null;
type State = { jobs: Job[]; leases: number };

export class JobQueue implements StateMachine<Command, null, Result, State> {
  state: State = { jobs: [], leases: 0 };

  apply(command: Command): Result {
    const { jobs } = this.state;
    if ('add' in command) return jobs.push({ task: command.add, token: null });
    if ('lease' in command) {
      const job = jobs.find(({ token }) => token === null);
      if (job !== undefined) job.token = ++this.state.leases;
      return job ?? null;
    }
    this.state.jobs = jobs.filter(({ token }) => token !== command.finish);
    return this.state.jobs.length < jobs.length;
  }

  query(): number {
    return this.state.jobs.length;
  }

  snapshot(): State {
    return structuredClone(this.state);
  }

  restore(state: State): void {
    this.state = state;
  }
}

const workload: CustomWorkload<Command, null, Result, State, JobQueue> = {
  name: 'job-queue',
  machine: () => new JobQueue(),
  requests: {
    add: {
      toOperation: (body) => ({ kind: 'command', command: { add: textField(body, 'task') } }),
      toReply: (size) => ({ type: 'add_ok', size }),
    },
    lease: {
      toOperation: () => ({ kind: 'command', command: { lease: true } }),
      toReply: (job) => ({ type: 'lease_ok', job }),
    },
    finish: {
      toOperation: (body) => ({
        kind: 'command',
        command: { finish: integerField(body, 'token') },
      }),
      toReply: (wasHeld) => ({ type: 'finish_ok', wasHeld }),
    },
    size: {
      toOperation: () => ({ kind: 'query', query: null }),
      toReply: (size) => ({ type: 'size_ok', size }),
    },
  },
  gauges: [
    {
      definition: { name: 'queue_jobs', help: 'Jobs that are not finished.' },
      valueOf: (queue) => queue.query(),
    },
  ],
  generate(random, client, earlier) {
    const job = earlier.at(-1)?.reply?.['job'] as Job | null | undefined;
    if (job) return { type: 'finish', token: job.token };
    if (random() < 0.3) return { type: 'add', task: `${client}-${earlier.length}` };
    return { type: random() < 0.5 ? 'lease' : 'size' };
  },
};

export default workload;
