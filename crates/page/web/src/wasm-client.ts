// A client for the WebAssembly build of the simulator and checker. The module runs in a worker so that long
// runs do not block the UI. Requests and responses are JSON.

/** The bundled source of worker.ts, injected by build.mjs. */
declare const WORKER: string;

const DEFAULT_TIMEOUT_MS = 8000;

export class WasmError extends Error {}

export const errorMessage = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** The WebAssembly module as base64-encoded gzip. */
export type CompressedModule = string;

interface Job {
  request: string;
  /** Groups requests so that they can be dropped together when a newer one supersedes them. */
  tag: string;
  timeoutMs: number;
  resolve: (response: unknown) => void;
  reject: (error: WasmError) => void;
}

/** A message from the worker: first the compiled module, then one response or error per request. */
export type WorkerMessage = { module: WebAssembly.Module } | { response: string } | { error: string };

/** A handle to a shared `WasmClient`, with its own namespace of tags. */
export type WasmChannel = Pick<WasmClient, "request" | "dropQueued" | "cancel">;

export class WasmClient {
  private channelCount = 0;
  private worker: Worker | undefined;
  private queue: Job[] = [];
  private running: Job | undefined;
  private timer = 0;
  /** The compiled module, cached so that a replacement worker need not compile it again. */
  private module: WebAssembly.Module | undefined;

  constructor(private readonly load: () => Promise<CompressedModule>) {}

  /** Creates a channel. Dropping or cancelling its requests does not affect other channels. */
  channel(): WasmChannel {
    const id = ++this.channelCount;
    const scoped = (tag: string): string => `${tag} of ${id}`;
    return {
      request: (tag, ...rest) => this.request(scoped(tag), ...rest),
      dropQueued: (tag) => this.dropQueued(scoped(tag)),
      cancel: (tag) => this.cancel(scoped(tag)),
    };
  }

  /** Creates a client with a worker of its own, for a request that would keep this one busy for long. */
  fork(): WasmClient {
    const client = new WasmClient(this.load);
    client.module = this.module;
    return client;
  }

  /**
   * Queues a request, at the front if it is `urgent`. Resolves to `undefined` if the request is dropped or
   * cancelled, and rejects with a `WasmError` if it fails or times out.
   */
  async request<T>(
    tag: string,
    request: object,
    urgent = false,
    timeoutMs = DEFAULT_TIMEOUT_MS,
  ): Promise<T | undefined> {
    const response = new Promise<unknown>((resolve, reject) => {
      const job = { request: JSON.stringify(request), tag, timeoutMs, resolve, reject };
      if (urgent) this.queue.unshift(job);
      else this.queue.push(job);
    });
    void this.runNext();
    return (await response) as T | undefined;
  }

  /** Drops the queued requests with this tag. */
  dropQueued(tag: string): void {
    const dropped = this.queue.filter((job) => job.tag === tag);
    this.queue = this.queue.filter((job) => job.tag !== tag);
    for (const job of dropped) job.resolve(undefined);
  }

  /** Drops the queued requests with this tag and aborts the running request if it has the tag. */
  cancel(tag: string): void {
    this.dropQueued(tag);
    const job = this.running;
    if (job?.tag !== tag) return;
    this.terminateWorker();
    this.finishJob(() => job.resolve(undefined));
  }

  /** Frees the memory of the worker. The next request starts another one. */
  terminateWorker(): void {
    this.worker?.terminate();
    this.worker = undefined;
  }

  private isIdle(): boolean {
    return this.running === undefined;
  }

  private async runNext(): Promise<void> {
    if (!this.isIdle()) return;
    const job = this.queue.shift();
    if (job === undefined) return;
    this.running = job;
    try {
      const worker = this.worker ?? (await this.startWorker());
      // If the job was cancelled in the meantime, the next one may have started a worker too.
      this.worker ??= worker;
      if (this.worker !== worker) worker.terminate();
    } catch (error) {
      if (this.running !== job) return;
      this.finishJob(() => job.reject(new WasmError(`The simulator failed to start: ${String(error)}`)));
      return;
    }
    // A job that was cancelled while its worker started must not leave that behind.
    if (this.isIdle()) this.terminateWorker();
    if (this.running !== job) return;
    this.timer = setTimeout(() => {
      this.terminateWorker();
      this.finishJob(() =>
        job.reject(
          new WasmError(
            `Too large for the browser: timed out after ${job.timeoutMs / 1000} seconds. Use the command line instead.`,
          ),
        ),
      );
    }, job.timeoutMs);
    this.worker.postMessage(job.request);
  }

  /**
   * Starts a worker and waits until it is ready. Unless the compiled module is cached, the worker decompresses
   * and compiles it, which keeps that work off the main thread.
   */
  private async startWorker(): Promise<Worker> {
    const module = this.module ?? (await this.load());
    const url = URL.createObjectURL(new Blob([WORKER], { type: "text/javascript" }));
    const worker = new Worker(url);
    URL.revokeObjectURL(url);
    await new Promise<void>((resolve, reject) => {
      worker.onerror = (event) => reject(new Error(event.message));
      worker.onmessage = ({ data }: MessageEvent<WorkerMessage>) => {
        if ("error" in data) reject(new Error(data.error));
        else if ("module" in data) this.module = data.module;
        resolve();
      };
      worker.postMessage(module);
    });
    worker.onmessage = ({ data }: MessageEvent<WorkerMessage>) => {
      const job = this.running;
      this.finishJob(() => {
        if ("response" in data) job?.resolve(JSON.parse(data.response));
        else if ("error" in data) job?.reject(new WasmError(data.error));
      });
    };
    return worker;
  }

  private finishJob(settle: () => void): void {
    clearTimeout(this.timer);
    this.running = undefined;
    settle();
    void this.runNext();
  }
}

/** Resolves shortly after the next paint. */
export function afterPaint(): Promise<void> {
  return new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve, 50)));
}
