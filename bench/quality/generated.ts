/** A table whose labels follow rules over three fields each. No field says much alone, and five of the fourteen say nothing. */
import { generator } from '../../src/agent/training/random.ts';
import type { TrainingItem } from '../../src/member/learning/private-labels.ts';

const CHANNELS = ['shop', 'web', 'app', 'phone'];
const REGIONS = ['north', 'east', 'south', 'west', 'abroad'];
/** Shares of the records whose label contradicts the rules. */
const [UNNOTICED, BLAMED] = [0.1, 0.005];

export function generatedRecords(count: number, seed: number): TrainingItem[] {
  const random = generator(seed);
  const below = (limit: number): number => Math.floor(limit * random());
  return Array.from({ length: count }, () => {
    const data = {
      amount: Math.round(Math.exp(8 * random())),
      hour: below(24),
      accountDays: below(2000),
      distance: below(500),
      attempts: below(10),
      balance: below(10_000),
      items: 1 + below(20),
      age: 18 + below(60),
      seconds: below(600),
      visits: below(50),
      rating: below(100),
      weekday: below(7),
      channel: CHANNELS[below(CHANNELS.length)]!,
      region: REGIONS[below(REGIONS.length)]!,
    };
    const isBad =
      (data.amount > 300 && data.hour < 7 && data.accountDays < 800) ||
      (data.distance > 320 && data.attempts >= 6 && data.channel === 'web') ||
      (data.balance < 3000 && data.items > 13 && data.age > 40 && data.age < 60);
    return { kind: 'payment', data, reject: isBad ? random() >= UNNOTICED : random() < BLAMED };
  });
}
