import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../support/process.ts';

const reader = new URL('../../src/store/rpc/protobuf/reader.ts', import.meta.url);

test('compiled code for a short-lived object survives a forced garbage collection', async () => {
  const script = `
    const { Reader } = await import('${reader}');
    const positionOf = (reader) => reader.at;
    const use = () => void positionOf(new Reader(Buffer.alloc(1)));
    %PrepareFunctionForOptimization(positionOf);
    use();
    %OptimizeFunctionOnNextCall(positionOf);
    use();
    const status = %GetOptimizationStatus(positionOf);
    gc();
    process.stdout.write(String(%GetOptimizationStatus(positionOf) === status));`;
  const flags = ['--allow-natives-syntax', '--expose-gc', '--input-type=module'];
  assert.equal((await run(process.execPath, [...flags, '--eval', script])).stdout, 'true');
});
