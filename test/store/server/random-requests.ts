/** Random requests to the key-value service. They use few keys, so that they conflict. */

import { nextInteger, type Random } from '../../../src/raft/index.ts';
import type {
  Compare,
  Operation,
  PutRequest,
  RangeRequest,
} from '../../../src/store/mvcc/requests.ts';
import { compareOf, operationOf, putOf, rangeOf } from '../mvcc/requests.ts';
import { compareFields, type ModelService } from './model-service.ts';

const keys = ['a', 'a\0', 'a\0b', 'a\xff', 'b', 'ba', '\0', '\xff\xff'];

/** A revision, which may be compacted already, or in the future. */
export const randomRevision = (
  random: Random,
  { keyspace, compactRevision }: ModelService,
): number => nextInteger(random, Math.max(1, compactRevision - 2), keyspace.revision + 2);

export function randomOperation(random: Random, model: ModelService): Operation {
  const randomBelow = (end: number): number => nextInteger(random, 0, end);
  const rarely = (end = 2): number => (randomBelow(4) === 0 ? randomBelow(end) : 0);
  const oneOf = (choices: readonly string[]): string => choices[randomBelow(choices.length)] ?? '';
  const pairs = [...model.keyspace.after([]).values()];
  /** Picks the revision of an existing key, so that comparisons can succeed. */
  const revision = (): number => {
    const pair = pairs[randomBelow(pairs.length)];
    return (randomBelow(2) > 0 ? pair?.modRevision : pair?.createRevision) ?? 0;
  };
  const range = () => ({ key: oneOf(keys), rangeEnd: oneOf(['', '\0', oneOf(keys)]) });
  const randomList = <Item>(end: number, item: () => Item): Item[] =>
    Array.from({ length: randomBelow(end) }, item);

  const read = (): RangeRequest => {
    const { key, rangeEnd } = range();
    const [sortOrder, sortTarget] = [randomBelow(3), randomBelow(5)];
    // Without a sort order, etcd sorts only after applying the limit, which clients cannot rely on.
    const limit = sortOrder === 0 && sortTarget > 0 ? 0 : rarely(5);
    return rangeOf(key, rangeEnd, {
      limit,
      sortOrder,
      sortTarget,
      revision: randomBelow(3) ? 0 : randomRevision(random, model),
      keysOnly: rarely() > 0,
      countOnly: rarely() > 0,
      minModRevision: rarely() && revision(),
      maxModRevision: rarely() && revision(),
      minCreateRevision: rarely() && revision(),
      maxCreateRevision: rarely() && revision(),
    });
  };
  const put = (key: string): PutRequest => {
    const [ignoreValue, ignoreLease, prevKv] = [rarely() > 0, rarely() > 0, randomBelow(2) > 0];
    const lease = ignoreLease ? 0n : BigInt(rarely(5));
    const value = ignoreValue ? '' : `${randomBelow(3)}`;
    return putOf(key, value, { lease, prevKv, ignoreValue, ignoreLease });
  };
  const compare = (): Compare => {
    const [target, result] = [randomBelow(5), randomBelow(4)];
    const numbers = [
      randomBelow(4),
      revision(),
      revision(),
      `${randomBelow(3)}`,
      BigInt(randomBelow(5)),
    ];
    const operand = { [compareFields[target] ?? '']: numbers[target] };
    return compareOf('', { ...range(), ...operand, target, result });
  };

  /** The keys not yet written, because a transaction may write each key only once. */
  const unwrittenKeys = [...keys];
  const operation = (depth: number): Operation => {
    const kind = randomBelow(10);
    if (kind < 5 && unwrittenKeys.length > 0) {
      const [key = ''] = unwrittenKeys.splice(randomBelow(unwrittenKeys.length), 1);
      if (kind < 4) return operationOf({ requestPut: put(key) });
      // Within a transaction, a deleted range may overlap a put only if the range is open-ended.
      const deleted = depth === 0 ? range() : { key, rangeEnd: oneOf(['', '\0']) };
      return operationOf({ requestDeleteRange: { ...deleted, prevKv: randomBelow(2) > 0 } });
    }
    if (kind > 7 || depth > 2) return operationOf({ requestRange: read() });
    const branch = (): Operation[] => randomList(4, () => operation(depth + 1));
    const requestTxn = { compare: randomList(3, compare), success: branch(), failure: branch() };
    return operationOf({ requestTxn });
  };
  return operation(0);
}
