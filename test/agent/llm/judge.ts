/** A language model that judges tool calls, in an agent of its own. */
import { onTestFinished } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { LLMModel } from '../../../src/agent/llm/llm-model.ts';
import { recordData } from '../../../src/node/drive/described.ts';

export const QUESTION = 'Does this tool call destroy data?';
export const call = (command: string) => recordData({ kind: 'tool-call', data: { command } });
export const judgeAt = (url: string, rest = {}) =>
  new LLMModel({ url, model: 'judge', question: QUESTION, kind: 'tool-call', answer: 'text', ...rest });

export function agentWith(model: LLMModel, config = {}) {
  const agent = new Agent();
  agent.configure({ timeoutPhase: 30_000, ...config });
  agent.addModel(model);
  onTestFinished(() => agent.close());
  const verdictOn = async (command: string) => (await agent.validateProposal(call(command)))?.verdict ?? 'abstain';
  return { agent, verdictOn };
}
