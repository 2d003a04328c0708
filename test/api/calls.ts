import { request } from 'node:http';
import { onTestFinished } from 'vitest';
import { type Api, type ApiOptions, openApi } from '../../src/api/server.ts';
import { Access } from '../../src/node/access/access.ts';
import type { LogLine } from '../../src/node/log.ts';

/** For `expect.poll`, on a machine that does other things too. */
export const SOON = { timeout: 30_000 };

/** An API on a free port of the loopback, closed with the test. */
export async function testApi(
  options: Partial<ApiOptions> & { readonly token?: string } = {},
): Promise<Api & { readonly lines: readonly LogLine[] }> {
  const lines: LogLine[] = [];
  const api = await openApi({
    port: 0,
    log: (line) => void lines.push(line),
    access: new Access({ token: options.token }),
    ...options,
  });
  onTestFinished(() => api.close());
  return { ...api, lines };
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
}

/** As curl does it: any header, any body. */
export function ask(
  url: string,
  options: { method?: string; headers?: Record<string, string>; body?: string } = {},
): Promise<Answer> {
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  const { method = 'GET', headers = {}, body } = options;
  const sent = request(url, { method, headers, agent: false }, (response) => {
    let text = '';
    response.setEncoding('utf8').on('data', (part: string) => {
      text += part;
    });
    response.once('end', () => resolve({ status: response.statusCode!, headers: response.headers, text }));
  });
  sent.once('error', reject).end(body);
  return promise;
}

/** One call of the schema in JSON. */
export async function call(
  api: Pick<Api, 'url'>,
  method: string,
  message: unknown,
  headers: Record<string, string> = {},
) {
  const body = typeof message === 'string' ? message : JSON.stringify(message);
  const url = `${api.url}/pq.v1.Decisions/${method}`;
  const answer = await ask(url, { method: 'POST', headers: { 'content-type': 'application/json', ...headers }, body });
  return { ...answer, json: answer.text.startsWith('{') ? JSON.parse(answer.text) : undefined };
}
