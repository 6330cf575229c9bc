import { LocalNetwork, startNode, TcpNetwork } from 'raftwright';

export const timeoutMs = Number(process.env.TIMEOUT_MS);

/** A machine that stores its last command. */
export function register() {
  let value = null;
  const store = (next) => {
    value = next;
    return value;
  };
  return { apply: store, restore: store, query: () => value, snapshot: () => value };
}

export const start = (options) =>
  startNode({ id: 'a', nodes: ['a'], machine: register, storage: 'memory', timeoutMs, ...options });

const ids = ['a', 'b', 'c'];

export function startLocalNodes() {
  const network = new LocalNetwork();
  return Promise.all(ids.map((id) => start({ id, nodes: ids, network })));
}

export function startTcpNodes() {
  const ports = process.env.PORTS.split(',');
  const addresses = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));
  return Promise.all(
    ids.map((id) => start({ id, nodes: ids, network: new TcpNetwork({ addresses }) })),
  );
}
