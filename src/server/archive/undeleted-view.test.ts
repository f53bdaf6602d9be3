import { expect, it } from 'vitest';
import type { FirstVersions, ObjectStore } from '../../common/io/object-store.ts';
import { listNames } from './names.ts';
import { UndeletedBucketView } from './undeleted-view.ts';

const NAMES = Array.from({ length: 100 }, (_, i) => `${100 + i}.log`);
/** Each key was overwritten once, so pages of five versions often end inside a key. */
const VERSIONS = ['a', 'b'].flatMap((cluster) =>
  NAMES.flatMap((name) => ['2', '1'].map((id) => ({ key: `v1/${cluster}/${name}`, id }))),
);

/** Delete markers whose versions have expired. They sort before the versions of their directory. */
const MARKERS = NAMES.map((name) => ({ key: `v1/a/0${name}`, id: 'marker' }));

/** As on Amazon S3, markers count towards the size of a page. */
async function open(entries = VERSIONS) {
  const counts = { pages: 0 };
  const firstVersions: FirstVersions = {
    get: async (_, id) => Uint8Array.of(Number(id)),
    list: async (directory, from) => {
      counts.pages++;
      const page = entries
        .filter(({ key }) => key.startsWith(`${directory}/`))
        .filter(
          ({ key, id }) => !from || key > from.key || (key === from.key && id < (from.id ?? '')),
        )
        .slice(0, 5);
      const versions = page.filter(({ id }) => id !== 'marker');
      return { versions, hasMarkers: true, next: page[4] ?? null };
    },
  };
  const store = await UndeletedBucketView.open({ firstVersions } as ObjectStore);
  return { store: store as UndeletedBucketView, counts };
}

it('lists subdirectories without reading all their versions', async () => {
  const { store, counts } = await open();
  expect([await listNames(store, 'v1'), counts.pages]).toEqual([['a/', 'b/'], 4]);
  expect(await listNames(store, 'v1/b')).toEqual(NAMES);
});

it('skips the pages of a subdirectory that have only delete markers', async () => {
  const { store, counts } = await open([...MARKERS, ...VERSIONS]);
  expect([await listNames(store, 'v1'), counts.pages]).toEqual([['a/', 'b/'], 4]);
  expect(await listNames(store, 'v1/a')).toEqual(NAMES);
});

it('reads the first version of an object that it has not listed', async () => {
  const { store } = await open();
  for (const name of NAMES) expect(await store.get(`v1/a/${name}`)).toEqual(Uint8Array.of(1));
  expect(await store.get('v1/a/150.mark')).toBeNull();
});
