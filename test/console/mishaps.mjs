// What the console says and keeps when something goes wrong, also on a phone and by keyboard.
import assert from 'node:assert/strict';
import { utimesSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { digestAcl } from '../../dist/client.js';
import { eventually } from '../lib/waiting.mjs';
import {
  button,
  card,
  dialog,
  ensemble,
  enter,
  page,
  screenshot,
  see,
  select,
  stored,
  submit,
  type,
  zk,
} from './fixture.mjs';

const hasFocus = () => page.evaluate(() => document.activeElement !== document.body);

async function conflictWith(path, theirs) {
  await zk.create(path, 'old');
  await select(path);
  await button('Edit data').click();
  await type('mine');
  await zk.setData(path, theirs);
  await button('Save').click();
  await see('Another client changed', dialog());
}

async function assertOnScreen(buttons) {
  for (const one of await buttons.all()) {
    const { x, width } = await one.boundingBox();
    assert.ok(x + width <= page.viewportSize().width - 16, await one.innerText());
  }
}

export function mishapTests() {
  test('mishaps: Take theirs keeps their bytes, and is not offered if a text cannot', async () => {
    await conflictWith('/crlf', 'theirs\r\n');
    await button('Take theirs').press('Enter');
    assert.ok(await hasFocus());
    await submit('Overwrite version 1');
    assert.equal(String(await stored('/crlf')), 'theirs\r\n');

    const latin1 = Buffer.from('café', 'latin1');
    await conflictWith('/latin1', latin1);
    await see('cannot be merged', dialog());
    assert.equal(await button('Take theirs').count(), 0);
    await submit('Cancel');
    assert.deepEqual(await stored('/latin1'), latin1);
  });

  test('mishaps: the buttons of a conflict and of recent changes fit a phone', async (t) => {
    const size = page.viewportSize();
    t.after(() => page.setViewportSize(size));
    await page.setViewportSize({ width: 390, height: size.height });
    await conflictWith('/narrow', `{"a": "${'theirs '.repeat(40)}"}`);
    await button('Take theirs').waitFor();
    await screenshot('phone-conflict');
    await assertOnScreen(dialog().getByRole('button'));
    await submit('Cancel');
    await button('Show changes').click();
    await button('Difference').first().click();
    await card('Recent changes').locator('.added').first().waitFor();
    await card('Recent changes').scrollIntoViewIfNeeded();
    await screenshot('phone-history');
    await assertOnScreen(card('Recent changes').getByRole('button'));
  });

  test('mishaps: a login from a dialog keeps its draft', async () => {
    const editor = digestAcl({ user: 'editor', password: 'pw' });
    const acl = [...editor, { scheme: 'world', id: 'anyone', perms: 1 }];
    await zk.create('/guarded', 'old', { acl });
    await select('/guarded');
    await button('Edit data').click();
    await type('draft');
    await button('Save').click();
    await button('Log in', dialog()).click();
    await page.getByLabel('User').fill('editor');
    await enter('Password', 'pw');
    await page.getByRole('dialog', { name: 'Log in' }).waitFor({ state: 'detached' });
    await submit('Save');
    assert.equal(String(await stored('/guarded')), 'draft');
    await button('Log out editor').click();
  });

  test('mishaps: Load asks again for a file that has changed', async () => {
    const file = `${ensemble.directory}/changing.json`;
    const dump = (text) =>
      JSON.stringify({
        format: 'quoll-subtree',
        version: 1,
        root: '/changing',
        znodes: [{ path: '/changing', text }],
      });
    writeFileSync(file, dump('first'));
    await select('/config');
    await button('Load').click();
    await page.getByLabel('File from Dump').setInputFiles(file);
    writeFileSync(file, dump('second'));
    utimesSync(file, 1, 1);
    await button('Preview').click();
    await see('Choose the file again', dialog());
    await page.getByLabel('File from Dump').setInputFiles(file);
    await button('Preview').click();
    await card('Report').waitFor();
    await submit('Cancel');
  });

  test('mishaps: the dialogs explain names and ACLs, and keep the keyboard focus', async () => {
    await zk.createRecursive('/focus/child');
    await select('/focus');
    await button('Edit ACL').click();
    await page.getByLabel('Scheme').fill('digest');
    assert.equal(await dialog().getByLabel('User').inputValue(), '');
    await see('The children keep their own ACLs', dialog());
    await submit('Cancel');

    await button('Copy').click();
    await enter('New path', '/focus-copy');
    await card('Report').waitFor();
    await eventually('the dialog has the focus', hasFocus);
    await submit('Cancel');

    await button('New child').click();
    await see(/^anyone$/, dialog());
    await dialog().getByLabel('Name').fill('..');
    await page.keyboard.press('Enter');
    await see('a name cannot be empty', dialog());
    await dialog().getByLabel('Name').fill('new');
    await dialog().getByLabel('Data').fill('x');
    await submit('Create');
    await see(/^1 byte$/, card('Stat'));
    await page.locator('.breadcrumbs :focus', { hasText: '/new' }).waitFor();
    await button('Delete').click();
    await submit('Delete');
    await page.locator('.breadcrumbs :focus', { hasText: '/focus' }).waitFor();
  });
}
