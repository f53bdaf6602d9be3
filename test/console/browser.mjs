import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, firefox } from 'playwright-core';

/** A name for loopback that Chromium takes for another host, and so for no secure context. */
export const OTHER_HOST = 'quoll.test';
export const TIMEOUT_MS = 90_000;

const FLAGS = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-proxy-server',
  // Ten tabs then need one renderer process.
  '--process-per-site',
  `--host-resolver-rules=MAP ${OTHER_HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`,
];

/** Every address but loopback goes to a proxy that does not exist. */
const FIREFOX_PREFERENCES = {
  'network.proxy.type': 1,
  'network.proxy.socks': '127.0.0.1',
  'network.proxy.socks_port': 9,
  'network.proxy.socks_remote_dns': true,
  'network.proxy.failover_direct': false,
  'network.dns.disabled': true,
};

function programOf(name, variable) {
  const candidates = process.env.PATH.split(delimiter).map((folder) => join(folder, name));
  const path = process.env[variable] ?? candidates.find(existsSync);
  if (path === undefined)
    throw new Error(`MISSING ${name}: install it, or set ${variable} to its path`);
  return path;
}

export function launchBrowser(name) {
  if (name === 'chromium')
    return chromium.launch({ executablePath: programOf('chromium', 'CHROMIUM'), args: FLAGS });
  // This channel drives an unpatched Firefox through WebDriver BiDi.
  return firefox.launch({
    channel: 'moz-firefox',
    executablePath: programOf('firefox-esr', 'FIREFOX'),
    firefoxUserPrefs: FIREFOX_PREFERENCES,
  });
}

/** Chromium with a user's own files. `hosts` has the address of each name that it may resolve. */
export function launchProfile(home, profile, hosts) {
  const rules = Object.entries(hosts).map(([name, address]) => `MAP ${name} ${address}`);
  return chromium.launchPersistentContext(profile, {
    executablePath: programOf('chromium', 'CHROMIUM'),
    args: [...FLAGS, `--host-resolver-rules=${rules.join()},MAP * ~NOTFOUND`],
    env: { PATH: process.env.PATH, HOME: home },
  });
}

/**
 * `problems` collects script errors, policy violations and requests to other origins. `visit` opens
 * the console of another server.
 */
export async function openPage(browser, url) {
  const page = await browser.newPage({ viewport: { width: 1360, height: 962 } });
  page.setDefaultTimeout(TIMEOUT_MS);
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.stack));
  page.on('console', (message) => {
    // The tests provoke failed requests.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      problems.push(message.text());
  });
  const visited = [];
  page.on('request', (request) => {
    if (!visited.some((one) => request.url().startsWith(one)))
      problems.push(`request to ${request.url()}`);
  });
  function visit(target) {
    visited.push(target);
    return page.goto(target);
  }
  return { page, problems, visit, response: await visit(url) };
}
