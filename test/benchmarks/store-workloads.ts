/** Eight typical workloads of a store like etcd. load/workloads.go runs them. */

export interface StoreWorkload {
  readonly name: string;
  /** Describes one operation, for the benchmarks page. */
  readonly operation: string;
  readonly clients: number;
  /** A fixed rate. Such a workload is compared by its 99th percentile, the others by their rate. */
  readonly perSecond?: number;
}

/** The range of the sizes of values, in bytes. Sizes are uniform on a logarithmic scale. */
export type Sizes = readonly [min: number, max: number];

/** Workloads that share their keys. The keys are written before them, and deleted after them. */
export interface Dataset {
  readonly keys: number;
  readonly sizes: Sizes;
  readonly workloads: readonly StoreWorkload[];
}

export const datasets: readonly Dataset[] = [
  {
    keys: 150_000,
    sizes: [30, 600],
    workloads: [{ name: 'config', operation: 'a get (75 %) or a put (25 %)', clients: 60 }],
  },
  {
    keys: 15_000,
    sizes: [1000, 12_000],
    workloads: [
      {
        name: 'steady',
        operation:
          'a transaction that compares a revision and puts, 400 per second in total. A watcher at each member gets each change with the previous value',
        clients: 50,
        perSecond: 400,
      },
      { name: 'update', operation: 'the same, as fast as possible', clients: 60 },
    ],
  },
  {
    keys: 70_000,
    sizes: [1000, 12_000],
    workloads: [
      {
        name: 'list',
        operation: 'a page of 500 objects starting at a random key, in one namespace or in all',
        clients: 4,
      },
      { name: 'read', operation: 'a get of a random object', clients: 60 },
    ],
  },
  {
    keys: 0,
    sizes: [100, 800],
    workloads: [
      {
        name: 'register',
        operation:
          'a service gets a lease, puts its key, renews the lease, lists its peers, and revokes the lease',
        clients: 60,
      },
      {
        name: 'lock',
        operation: 'a client takes a lock and releases it. Four clients contend for each lock',
        clients: 24,
      },
    ],
  },
  {
    keys: 0,
    sizes: [30_000, 900_000],
    workloads: [
      {
        name: 'blob',
        operation: 'a put of 30 to 900 kB, such as a Helm release, to one of 400 keys',
        clients: 6,
      },
    ],
  },
];
