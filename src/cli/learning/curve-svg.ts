import { escaped } from '../ui/svg.ts';
import type { LearningResult } from './learning-run.ts';

const [WIDTH, HEIGHT] = [720, 400];
const [LEFT, RIGHT, TOP, BOTTOM] = [50, 190, 40, 45];
/** Minimum distance between two names beside the picture. */
const LINE_HEIGHT = 15;
const [BLUE, GREY, RED] = ['#1f6feb', '#8b949e', '#cf222e'];

/** The learning curve as a picture, with the qualities of the other models. */
export function curveSvg({ curve, report }: LearningResult, title: string): string {
  const rounds = curve.at(-1)?.round ?? 1;
  const levels = [
    { name: 'the network', auc: curve.at(-1)?.auc ?? 0, colour: BLUE },
    ...report.alone.map((auc, i) => ({ name: `member ${i + 1} alone`, auc, colour: GREY })),
    ...(report.average === null ? [] : [{ name: 'by plain average', auc: report.average, colour: RED }]),
  ];
  const bottom = Math.min(0.5, ...levels.map(({ auc }) => auc), ...curve.map(({ auc }) => auc));
  const least = Math.floor(10 * bottom) / 10;
  const x = (round: number): string => (LEFT + ((WIDTH - LEFT - RIGHT) * round) / rounds).toFixed(1);
  const y = (auc: number): number => TOP + ((HEIGHT - TOP - BOTTOM) * (1 - auc)) / (1 - least);
  const ticks = Array.from({ length: Math.round((1 - least) * 10) + 1 }, (_, i) => least + i / 10);
  const grid = ticks.map((auc) => {
    const at = y(auc).toFixed(1);
    return `<path d="M${LEFT} ${at}H${WIDTH - RIGHT}" stroke="#d0d7de"/><text x="${LEFT - 8}" y="${at}" text-anchor="end" dominant-baseline="middle">${auc.toFixed(1)}</text>`;
  });
  let free = 0;
  const names = [...levels]
    .sort((a, b) => b.auc - a.auc)
    .map(({ name, auc, colour }) => {
      const at = Math.max(free, y(auc));
      free = at + LINE_HEIGHT;
      return `<text x="${WIDTH - RIGHT + 8}" y="${at.toFixed(1)}" fill="${colour}" dominant-baseline="middle">${auc.toFixed(3)} ${name}</text>`;
    });
  const lines = levels.slice(1).map(({ auc, colour }) => {
    return `<path d="M${LEFT} ${y(auc).toFixed(1)}H${WIDTH - RIGHT}" stroke="${colour}" stroke-dasharray="5 4"/>`;
  });
  const points = curve.map(({ round, auc }) => `${x(round)},${y(auc).toFixed(1)}`).join(' ');
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" font-family="sans-serif" font-size="12" fill="#57606a">
<title>${escaped(title)}</title>
<rect width="100%" height="100%" fill="white"/>
<text x="${LEFT}" y="20" font-size="14">${escaped(title)}</text>
${[...grid, ...lines, ...names].join('\n')}
<polyline points="${points}" fill="none" stroke="${BLUE}" stroke-width="2"/>
<text x="${LEFT}" y="${HEIGHT - 15}">learning rounds: 1 to ${rounds}</text>
</svg>
`;
}
