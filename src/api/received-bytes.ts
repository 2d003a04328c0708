import type { IncomingMessage, ServerResponse } from 'node:http';
import { MAX_RECEIVED_BYTES, MAX_REQUEST_BYTES } from '../client/limits.ts';
import { PqError } from '../common/errors.ts';

/** Limits the memory of all request bodies that are being received. */
export class ReceivedBytes {
  #held = 0;

  /** Throws `API_BIG`, `NODE_BUSY`. Calls `refuse` once if a limit is exceeded while the body arrives. */
  watch(request: IncomingMessage, response: ServerResponse, refuse: (error: PqError) => void): void {
    const announced = Number(request.headers['content-length'] ?? 0);
    const problem = this.#problemWith(announced, announced);
    if (problem !== null) throw problem;
    let received = 0;
    const release = (): void => {
      this.#held -= received;
      received = 0;
      request.removeListener('data', count).removeListener('end', release);
      response.removeListener('close', release);
    };
    const count = ({ length }: Buffer): void => {
      received += length;
      this.#held += length;
      const problem = this.#problemWith(received, 0);
      if (problem === null) return;
      release();
      refuse(problem);
    };
    // Paused, so that nothing is lost until the body is read; the listener hears of everything that is.
    request.on('data', count).pause();
    request.once('end', release);
    // After an early answer the rest of the body is thrown away, and a request that was answered tells nothing of its end.
    response.once('close', release);
  }

  #problemWith(bytes: number, more: number): PqError | null {
    if (bytes > MAX_REQUEST_BYTES) {
      return new PqError(
        'API_BIG',
        `A request has at most ${MAX_REQUEST_BYTES} bytes: send fewer records at once, or a smaller record. Status states maxRecordBytes.`,
      );
    }
    if (this.#held + more <= MAX_RECEIVED_BYTES) return null;
    return new PqError('NODE_BUSY', 'Too many large requests arrive at once: send this one again later.');
  }
}
