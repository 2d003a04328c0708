const CALL_MS = 10_000;

/** Calls a JSON-RPC node. Numbers stay hex texts, because a record cannot hold a bigint. The `cause` of a refusal is its status or code. */
export async function rpc<Result>(url: string, method: string, ...params: unknown[]): Promise<Result> {
  const answer = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }),
    signal: AbortSignal.timeout(CALL_MS),
  });
  if (!answer.ok) throw new Error(`${method} got the HTTP status ${answer.status}`, { cause: answer.status });
  const { result, error } = (await answer.json()) as { result: Result; error?: { message: string; code: number } };
  if (error) throw new Error(`${method} failed: ${error.message}`, { cause: error.code });
  return result;
}
