/** `node:http`. An import would evaluate its lazy `WebSocket` export, and so load undici, which takes 50 ms. */
export const http: typeof import('node:http') = process.getBuiltinModule('node:http');
