/** A read-only client for the JSON gateway of the member that served the page. */

export class GatewayError extends Error {
  readonly code: number;

  constructor({ code = 0, message = '' }: ErrorBody) {
    super(message);
    this.code = code;
  }

  /** Whether the user must log in first. */
  get needsLogin(): boolean {
    // 16 is the gRPC status UNAUTHENTICATED.
    return this.code === 16 || /user name is empty/.test(this.message);
  }
}

interface ErrorBody {
  readonly code?: number;
  readonly message?: string;
}

/** A human-readable reason for a failed call. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof GatewayError)) return 'The member is not responding.';
  return error.needsLogin ? 'Log in to see this.' : error.message;
}

export class Gateway {
  /** The auth token. It is kept only in memory, so reloading the page logs the user out. */
  #token: string | null = null;

  /**
   * Calls a unary RPC.
   *
   * @throws GatewayError for an error response, or another error if the member is unreachable
   */
  async call<Result>(
    method: string,
    body: object = {},
    signal: AbortSignal | null = null,
  ): Promise<Result> {
    const response = await this.#post(method, body, signal);
    const answer: unknown = await response.json();
    if (!response.ok) throw new GatewayError(answer as ErrorBody);
    return answer as Result;
  }

  /** Yields the responses of a server-streaming method. Throws like `call`. */
  async *stream<Result>(method: string, body: object, signal: AbortSignal): AsyncIterable<Result> {
    const response = await this.#post(method, body, signal);
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let isDone = false; !isDone;) {
      const part = await reader?.read();
      isDone = part?.done ?? true;
      const lines = (rest + (part?.value ?? '\n')).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines.filter((text) => text !== '')) {
        const { result, error } = JSON.parse(line) as { result: Result; error?: ErrorBody };
        if (error !== undefined) throw new GatewayError(error);
        yield result;
      }
    }
  }

  async login(name: string, password: string): Promise<void> {
    const answer = await this.call<{ token: string }>('auth/authenticate', { name, password });
    this.#token = answer.token;
  }

  #post(method: string, body: object, signal: AbortSignal | null): Promise<Response> {
    const headers = this.#token === null ? {} : { Authorization: this.#token };
    return fetch(`v3/${method}`, { method: 'POST', headers, body: JSON.stringify(body), signal });
  }
}
