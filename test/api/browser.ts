/** Opens the node's page in a real browser, and reads it. */
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { findChromium } from '../verify/chromium.ts';

const CHROMIUM = findChromium();
const ARGS = process.getuid?.() === 0 ? ['--no-sandbox'] : [];
export const SOON = { timeout: 60_000 };
/** A folder for screenshots. */
export const SHOTS = process.env.PQ_SCREENSHOTS;

export const hasChromium = CHROMIUM !== undefined;
export const launch = () => chromium.launch({ executablePath: CHROMIUM, args: ARGS });

export async function browse(skip) {
  if (CHROMIUM === undefined) skip('No Chromium was found: set CHROMIUM to its path.');
  const browser = await launch();
  onTestFinished(() => browser.close());
  return browser.newPage({ viewport: { width: 1280, height: 900 } });
}

export async function signIn(page, token) {
  await page.fill('#token', token);
  await page.press('#token', 'Enter');
  await page.waitForSelector('#door', { state: 'hidden' });
}

export const reads = (page, selector, text) =>
  expect.poll(() => page.locator(selector).allInnerTexts().then(String), SOON).toContain(text);

export async function fits(page, name) {
  for (const width of [320, 390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
    if (SHOTS) await page.screenshot({ path: join(SHOTS, `${name}-${width}.png`), fullPage: true });
  }
}
