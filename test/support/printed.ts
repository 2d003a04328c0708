import { vi } from 'vitest';

/** Runs a command in this process. A coded error is its result too. */
export async function printed(command) {
  const text = { stdout: '', stderr: '' };
  const spies = Object.keys(text).map((name) =>
    vi.spyOn(process[name], 'write').mockImplementation((chunk) => {
      text[name] += chunk;
      return true;
    }),
  );
  const result = await command().catch((error) => error);
  for (const spy of spies) spy.mockRestore();
  return { ...text, result };
}
