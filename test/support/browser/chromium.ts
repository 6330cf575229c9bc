/**
 * Controls headless Chromium through its debugging protocol over a pipe. It
 * opens pages and reports all their errors. (https://chromedevtools.github.io/devtools-protocol/)
 */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { hangMs } from '../process.ts';

/** The timeout for waiting on a page. It is a fraction of `hangMs`, because several tests in a file may time out. */
const pageTimeoutMs = hangMs / 4;

interface Reply {
  readonly id?: number;
  readonly sessionId?: string;
  readonly method?: string;
  readonly params?: Record<string, unknown>;
  readonly result?: Record<string, unknown>;
  readonly error?: { readonly message: string };
}

export interface Viewport {
  readonly width: number;
  readonly height: number;
  readonly scheme: 'light' | 'dark';
}

/** A part of a page, in pixels from its upper left corner. */
export interface Clip {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

const flags = [
  '--headless',
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  // A hidden page gets no animation frames, so a test that waits for one would never end.
  '--disable-backgrounding-occluded-windows',
  '--disable-background-timer-throttling',
  '--disable-renderer-backgrounding',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-dev-shm-usage',
  '--hide-scrollbars',
  '--remote-debugging-pipe',
];

/** The `skip` option for browser tests: a reason if Chromium is missing, and otherwise false. */
export const withoutChromium: string | false =
  spawnSync('chromium', ['--version']).status === 0
    ? false
    : 'chromium is not installed: make tools';

export class Chromium {
  readonly #process: ChildProcess;
  readonly #profile: string;
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  readonly #pages = new Map<string, Page>();
  #nextId = 1;
  #received = '';

  private constructor(process: ChildProcess, profile: string) {
    this.#process = process;
    this.#profile = profile;
    const output = process.stdio[4] as Readable;
    output.setEncoding('utf8').on('data', (text: string) => this.#onData(text));
  }

  static launch(): Chromium {
    const profile = mkdtempSync(join(tmpdir(), 'raftwright-chromium-'));
    const child = spawn('chromium', [...flags, `--user-data-dir=${profile}`], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    });
    return new Chromium(child, profile);
  }

  /** Opens a page and waits until it is loaded. */
  async open(
    url: string,
    { width, height, scheme }: Viewport = { width: 1280, height: 900, scheme: 'light' },
  ): Promise<Page> {
    const { targetId } = await this.send('Target.createTarget', { url: 'about:blank' });
    const { sessionId } = await this.send('Target.attachToTarget', { targetId, flatten: true });
    const page = new Page(this, String(sessionId), String(targetId));
    this.#pages.set(String(sessionId), page);
    for (const domain of ['Page', 'Runtime', 'Log', 'Network']) await page.send(`${domain}.enable`);
    await page.send('Emulation.setDeviceMetricsOverride', {
      width,
      height,
      deviceScaleFactor: 1,
      mobile: width < 600,
    });
    await page.send('Emulation.setEmulatedMedia', {
      features: [{ name: 'prefers-color-scheme', value: scheme }],
    });
    const loaded = page.waitForEvent('Page.loadEventFired');
    await page.send('Page.navigate', { url });
    await loaded;
    return page;
  }

  /** Sends a command of the protocol, and resolves with its result. */
  send(
    method: string,
    params: Record<string, unknown> = {},
    sessionId?: string,
  ): Promise<Record<string, unknown>> {
    const id = this.#nextId++;
    const input = this.#process.stdio[3] as Writable;
    input.write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    return withTimeout(method, (resolve, reject) => {
      this.#waiting.set(id, ({ result, error }) => {
        if (error === undefined) resolve(result ?? {});
        else reject(new Error(`${method}: ${error.message}`));
      });
    });
  }

  #onData(text: string): void {
    const messages = (this.#received + text).split('\0');
    this.#received = messages.pop() ?? '';
    for (const message of messages) {
      const reply = JSON.parse(message) as Reply;
      if (reply.id === undefined) {
        this.#pages.get(reply.sessionId ?? '')?.handleEvent(reply.method ?? '', reply.params ?? {});
      } else {
        this.#waiting.get(reply.id)?.(reply);
        this.#waiting.delete(reply.id);
      }
    }
  }

  async close(): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once('exit', resolve));
    this.#process.kill('SIGKILL');
    await ended;
    await removeProfile(this.#profile);
  }
}

/** Adds a timeout to a wait for the browser, so that a test fails with a description of what it was waiting for. */
function withTimeout<T>(
  what: string,
  start: (resolve: (value: T) => void, reject: (error: Error) => void) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const limit = setTimeout(
      () => reject(new Error(`${what}: no response from Chromium`)),
      pageTimeoutMs,
    );
    start(
      (value) => {
        clearTimeout(limit);
        resolve(value);
      },
      (error) => {
        clearTimeout(limit);
        reject(error);
      },
    );
  });
}

/** Returns false if a command failed because the page navigated away. Rethrows any other error. */
function falseIfNavigated(error: Error): false {
  if (/navigated|context was destroyed/.test(error.message)) return false;
  throw error;
}

/** Deletes the profile directory. Retries, because Chromium's child processes briefly keep writing there after exit. */
async function removeProfile(profile: string): Promise<void> {
  for (let tries = hangMs / 100; ; tries--) {
    try {
      return rmSync(profile, { recursive: true, force: true });
    } catch (error) {
      if (tries === 0) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}

export class Page {
  readonly #browser: Chromium;
  readonly #session: string;
  readonly #target: string;
  readonly #listeners = new Map<string, (() => void)[]>();
  /** Console errors, uncaught exceptions and failed resource loads. */
  readonly errors: string[] = [];
  /** All network requests of the page, including the one for the document. */
  readonly requests: string[] = [];

  constructor(browser: Chromium, session: string, target: string) {
    this.#browser = browser;
    this.#session = session;
    this.#target = target;
  }

  send(method: string, params: Record<string, unknown> = {}): Promise<Record<string, unknown>> {
    return this.#browser.send(method, params, this.#session);
  }

  /** Resolves at the next occurrence of a protocol event. */
  waitForEvent(method: string): Promise<void> {
    return withTimeout(method, (resolve) => {
      this.#listeners.set(method, [...(this.#listeners.get(method) ?? []), resolve]);
    });
  }

  handleEvent(method: string, params: Record<string, unknown>): void {
    if (method === 'Runtime.exceptionThrown') this.errors.push(JSON.stringify(params));
    if (method === 'Runtime.consoleAPICalled' && params['type'] === 'error') {
      this.errors.push(JSON.stringify(params['args']));
    }
    if (method === 'Log.entryAdded') {
      const entry = params['entry'] as { level: string; text: string; url?: string };
      if (entry.level === 'error') this.errors.push(`${entry.text} ${entry.url ?? ''}`);
    }
    if (method === 'Network.requestWillBeSent') {
      this.requests.push((params['request'] as { url: string }).url);
    }
    for (const resolve of this.#listeners.get(method)?.splice(0) ?? []) resolve();
  }

  /** Evaluates an expression in the page, and awaits it if it is a promise. */
  async evaluate<T>(expression: string): Promise<T> {
    const { result, exceptionDetails } = (await this.send('Runtime.evaluate', {
      expression,
      awaitPromise: true,
      returnByValue: true,
      userGesture: true,
    })) as { result: { value: T }; exceptionDetails?: { exception?: { description?: string } } };
    const thrown = exceptionDetails?.exception?.description;
    assert.equal(exceptionDetails, undefined, `${expression}: ${thrown}`);
    return result.value;
  }

  /** Polls until `expression` is true in the page. If it is a function, each poll calls it to get the expression. */
  async until(expression: string | (() => string)): Promise<void> {
    const now = typeof expression === 'string' ? () => expression : expression;
    for (let waitedMs = 0; waitedMs < pageTimeoutMs; waitedMs += 20) {
      const result = this.evaluate<boolean>(`Boolean(${now()})`);
      if (await result.catch(falseIfNavigated)) return;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    assert.fail(`timed out waiting for: ${now()}`);
  }

  /** Presses and releases the mouse in the middle of the first element that matches. */
  async click(selector: string): Promise<void> {
    const { x, y } = await this.evaluate<{ x: number; y: number }>(`(() => {
      const element = document.querySelector(${JSON.stringify(selector)});
      element.scrollIntoView({ block: 'center' });
      const { left, top, width, height } = element.getBoundingClientRect();
      return { x: left + width / 2, y: top + height / 2 };
    })()`);
    await this.mouse('mousePressed', x, y, { button: 'left', clickCount: 1 });
    await this.mouse('mouseReleased', x, y, { button: 'left', clickCount: 1 });
  }

  /** Dispatches a mouse event. `type` is mousePressed, mouseReleased, mouseMoved or mouseWheel. */
  async mouse(
    type: string,
    x: number,
    y: number,
    more: Record<string, unknown> = {},
  ): Promise<void> {
    await this.send('Input.dispatchMouseEvent', { type, x, y, ...more });
  }

  /** Saves a PNG screenshot of the viewport or of the whole page. */
  async screenshot(file: string, isWholePage = false, clip: Clip | null = null): Promise<void> {
    const { data } = await this.send('Page.captureScreenshot', {
      captureBeyondViewport: isWholePage,
      ...(clip === null ? {} : { clip: { ...clip, scale: 1 } }),
    });
    writeFileSync(file, Buffer.from(String(data), 'base64'));
  }

  /** The horizontal overflow of the page, in pixels. */
  async overflow(): Promise<number> {
    return this.evaluate(
      'document.documentElement.scrollWidth - document.documentElement.clientWidth',
    );
  }

  async close(): Promise<void> {
    await this.#browser.send('Target.closeTarget', { targetId: this.#target });
  }
}
