// Writes the results of `npm run bench` into a Markdown file.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { markdownReport } from './report.mjs';

/** A page can have a section for each number of servers. */
const RESULTS_MARKERS = {
  1: '<!-- results: written by npm run bench -- --markdown -->',
  3: '<!-- results of three servers: written by npm run bench -- --servers 3 --markdown -->',
};
export const RESULTS_END = '<!-- end of results -->';

/** Returns null if the page has no such section. */
export function withSection(page, marker, text) {
  const start = marker === undefined ? -1 : page.indexOf(marker);
  const end = page.indexOf(RESULTS_END, start);
  if (start < 0 || end < 0) return null;
  return `${page.slice(0, start)}${marker}\n\n${text.trimEnd()}\n\n${page.slice(end)}`;
}

/** A page with markers keeps the text around them. Any other file is replaced. */
export function writeMarkdown(file, result) {
  const page = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const text = markdownReport(result);
  writeFileSync(file, withSection(page, RESULTS_MARKERS[result.options.servers], text) ?? text);
}
