import { managed, newDirectory, runner } from './support.js';

test('the package works when imported under fake timers, and after they are removed', async () => {
  runner.useFakeTimers();
  const { start, timeoutMs } = await import('./nodes.js');
  const { startStore } = await import('raftwright/store');
  const node = await managed(start({ storage: { directory: newDirectory() } }));
  const { client } = await managed(startStore({ timeoutMs }));
  for (const value of ['fake', 'real']) {
    expect(await node.command(value)).toBe(value);
    await client.put('key', value);
    expect(await client.get('key')).toBe(value);
    runner.useRealTimers();
  }
});
