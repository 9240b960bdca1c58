// The console in Chromium, and what a visitor does with it.
/* global document */
const assert = require('node:assert/strict');
const fs = require('node:fs');
const { chromium } = require('playwright-core');
const { endpoints, patience, shell, sleep } = require('./dev');

const shots = process.env.CONSOLE_SHOTS;
const [wide, narrow] = [{ width: 1360, height: 860 }, { width: 360, height: 740 }];
const complaints = [];
let page;

const see = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const named = name => `[aria-label="${name}"]`;
const press = key => page.keyboard.press(key);
const primary = () => page.locator('.node.leads').getAttribute('aria-label');
const linger = seconds => shots && sleep(1000 * seconds);

// look checks that a view fits a narrow screen and shows no accident of a script.
async function look(name) {
  if (shots) fs.mkdirSync(shots, { recursive: true });
  const shoot = async (colorScheme, suffix = colorScheme) => {
    if (!shots) return;
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${shots}/${name}-${suffix}.png`, fullPage: true, caret: 'initial' });
  };
  await shoot('dark');
  await shoot('light');
  await page.setViewportSize(narrow);
  await shoot('light', 'narrow');
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), narrow.width, name + ' is too wide');
  await page.setViewportSize(wide);
  assert.doesNotMatch(await page.innerText('body'), /undefined|NaN|\bnull\b|\[object/);
}

async function search(pattern) {
  await page.getByLabel('Pattern or key name').fill(pattern);
  await press('Enter');
}

const openKey = name => page.getByRole('link', { name, exact: true }).click();
const button = name => page.getByRole('button', { name }).first().click();

// runCopiedCommand runs the restore command that the page offers in a shell, and returns it.
async function runCopiedCommand() {
  await button('Copy');
  await see('button', 'Copied');
  const command = await page.evaluate(() => navigator.clipboard.readText());
  await shell(command + ' --yes');
  return command;
}

async function typeToken(text) {
  await page.getByLabel('Token').fill(text);
  await press('Enter');
}

async function play(browser, steps, opened) {
  page = await browser.newPage({ ignoreHTTPSErrors: true, viewport: wide, permissions: ['clipboard-read', 'clipboard-write'] });
  opened(page);
  page.setDefaultTimeout(patience);
  page.on('pageerror', error => complaints.push(error.stack));
  page.on('console', m => m.type() === 'error' && !m.text().startsWith('Failed to load resource') && complaints.push(m.text()));
  page.on('request', r => (r.method() !== 'GET' || !r.url().startsWith(endpoints.api.url + '/')) && complaints.push(`${r.method()} ${r.url()}`));
  for (const [name, step] of Object.entries(steps)) {
    console.log(`${process.uptime().toFixed(1)} s: ${name}`);
    await step();
  }
}

// visit passes a new page to opened, and runs steps on it in order. meanwhile runs alongside them.
async function visit(steps, opened, meanwhile) {
  const browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update', '--disable-sync',
      '--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
  });
  try {
    await Promise.all([meanwhile?.(), play(browser, steps, opened)]);
  } catch (error) {
    console.error(complaints, await page?.innerText('body'));
    throw error;
  } finally {
    await browser.close();
  }
}

module.exports = { button, complaints, linger, look, named, openKey, press, primary, runCopiedCommand, search, see, typeToken, visit };
